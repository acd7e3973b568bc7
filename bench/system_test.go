package main

import (
	"strings"
	"testing"
)

func TestACommandThatNeedsLinuxSaysSo(t *testing.T) {
	for _, name := range readersOfProc {
		c, found := find([]string{name})
		if !found {
			t.Fatalf("there is no command %s", name)
		}
		if warning := c.warningOn("darwin"); !strings.Contains(warning, name+" needs Linux") {
			t.Errorf("on macOS, bench %s warns: %q", name, warning)
		}
		if warning := c.warningOn("linux"); warning != "" {
			t.Errorf("on Linux: %s", warning)
		}
	}
}

func TestMeasuringAnAPINeedsNoLinux(t *testing.T) {
	for _, name := range []string{"propagation", "load"} {
		if warning := (command{name: name}).warningOn("windows"); warning != "" {
			t.Error(warning)
		}
	}
}
