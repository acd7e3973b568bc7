package natsconn

import (
	"testing"

	"rescind/internal/testing/fixtures"
)

func TestMain(m *testing.M) {
	fixtures.RunInParallel(4) // These tests mostly wait for timeouts.
	m.Run()
}
