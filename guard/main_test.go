package guard_test

import (
	"log/slog"
	"testing"

	"rescind/internal/testing/fixtures"
)

func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.DiscardHandler))
	fixtures.RunInParallel(4) // The parallel tests mostly wait for the next second, or for a follower.
	fixtures.CollectLessGarbage()
	m.Run()
}
