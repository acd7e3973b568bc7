package launch

import (
	"os/exec"
	"strings"
	"testing"
)

// Chromium returns the path of a browser, or skips the test where there is none.
func Chromium(t testing.TB) string {
	t.Helper()
	names := []string{"chromium", "chromium-headless-shell", "chromium-browser", "google-chrome"}
	for _, name := range names {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Skipf("there is no %s on the PATH", strings.Join(names, ", "))
	return ""
}
