package model

import (
	"flag"
	"testing"

	"rescind/internal/testing/fixtures"
)

func TestMain(m *testing.M) {
	flag.Parse()
	if *full {
		fixtures.SetFlagDefault("test.parallel", "1") // One such search takes gigabytes.
	} else {
		fixtures.CollectLessGarbage()
	}
	m.Run()
}
