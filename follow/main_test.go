package follow

import (
	"testing"

	"rescind/internal/testing/fixtures"
)

func TestMain(m *testing.M) {
	fixtures.CollectLessGarbage()
	m.Run()
}
