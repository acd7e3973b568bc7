package guard_test

import (
	"testing"

	"rescind/internal/testing/fixtures"
)

func TestMain(m *testing.M) {
	fixtures.RunInParallel(4) // The parallel tests mostly wait for the next second, or for a follower.
	m.Run()
}
