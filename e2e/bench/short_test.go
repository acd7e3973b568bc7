package bench

import (
	"strings"
	"testing"
)

// expectShort checks that a run has printed at most 40 lines, with its progress, and what the last one says.
func expectShort(t *testing.T, r result, lastLine string) {
	t.Helper()
	if strings.Count(r.output, "\n") > 40 || !strings.Contains(r.lastLine(), lastLine) {
		t.Errorf("want at most 40 lines with %q in the last:\n%s", lastLine, r.output)
	}
}

func TestTheFirstAnswerIsShort(t *testing.T) {
	t.Parallel()
	r := measure(t, "propagation", "--quick")
	expectShort(t, r, " (median of ")

	for _, transport := range []string{"gossip", "nats", "both"} {
		if figure := "window." + transport + ".n5.p50_ms"; r.Figures[figure] <= 0 {
			t.Errorf("%s is missing from %v", figure, r.Figures)
		}
	}
	if lost, isCounted := r.Figures["window.lost"]; !isCounted || lost != 0 {
		t.Errorf("window.lost is missing, or above 0, in %v", r.Figures)
	}
	if !strings.Contains(r.page, "<svg") {
		t.Error("the page has no plot")
	}
}

func TestALogoutThatEndsNothingFailsTheRun(t *testing.T) {
	t.Parallel()
	args := []string{
		"propagation", "--duration", "100ms", "--rounds", "1", "--time-out", "100ms",
		"--login-body", "password=hunter2", "--header", "X-Key: hunter2", "--check", "GET /me?key=hunter2",
	}
	r := run(t, append(args, startCookieAPI(t)...)...)

	expectShort(t, r, "failed: the logout does not end this token")
	if r.code != 1 || r.Figures["api.never"] != 1 {
		t.Errorf("the exit code is %d, with the figures %v", r.code, r.Figures)
	}
	if all := r.output + r.page; strings.Contains(all, "hunter2") || strings.Contains(all, "eyJhbG") {
		t.Error("the output or the page has a secret")
	}
}
