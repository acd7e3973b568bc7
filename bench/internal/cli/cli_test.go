package cli

import (
	"strings"
	"testing"
)

func TestOnlyACommandThatNeedsLinuxWarns(t *testing.T) {
	c := Command{Name: "start", ReadsProc: true}
	if warning := c.warningOn("darwin"); !strings.Contains(warning, "start needs Linux") {
		t.Errorf("on macOS: %q", warning)
	}
	if warning := c.warningOn("linux"); warning != "" {
		t.Errorf("on Linux: %s", warning)
	}
	if warning := (Command{Name: "load"}).warningOn("windows"); warning != "" {
		t.Errorf("without figures from /proc: %s", warning)
	}
}
