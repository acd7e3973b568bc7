package bench

// This file measures real APIs whose behaviour is known, and prints a table of what the bench finds.

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"
)

var calibrate = flag.Bool("calibrate", false, "run TestCalibration, which takes three minutes and a quiet machine")

// calibration is one API, and what the bench must show of it.
type calibration struct {
	name, api string
	start     func(t *testing.T) (flags []string)

	mustShow string
	isShown  func(r result) bool
}

func noNextRequestPasses(r result) bool { return r.code == 0 && r.Figures["api.next_passed"] == 0 }

func logoutEndsNothing(r result) bool {
	saysSo := strings.Contains(r.lastLine(), "the logout does not end this token")
	return r.code == 1 && r.Figures["api.never"] > 0 && saysSo
}

// hasWindow allows a generous margin, because the table shows the bench's error and the test does not judge it.
func hasWindow(window time.Duration) func(result) bool {
	return func(r result) bool {
		ratio := r.Figures["api.window.p50"] / float64(window.Milliseconds())
		return r.code == 0 && r.Figures["api.next_passed"] > 0 && ratio > 0.5 && ratio < 1.5
	}
}

var calibrations = []calibration{
	{
		name: "readme", api: "the README's program, three replicas with PostgreSQL", start: startREADME,
		mustShow: "that no next request passes", isShown: noNextRequestPasses,
	},
	{
		name: "haproxy", api: "the same behind HAProxy", start: startREADMEBehindHAProxy,
		mustShow: "that no next request passes", isShown: noNextRequestPasses,
	},
	{
		name: "delay", api: "three replicas that refuse a token exactly 300 ms after its logout", start: startDelayedAPI,
		mustShow: "a window of 300 ms", isShown: hasWindow(plantedDelay),
	},
	{
		name: "redis", api: "three replicas that ask Redis, and cache good tokens for 2 s", start: startCachingAPI,
		mustShow: "a window of up to 2 s", isShown: hasWindow(cacheTime),
	},
	{
		name: "cookie", api: "a logout that only clears the cookie", start: startCookieAPI,
		mustShow: "that the logout ends nothing", isShown: logoutEndsNothing,
	},
}

func TestCalibration(t *testing.T) {
	if !*calibrate {
		t.Skip("it runs with -calibrate, as in .ci/nightly calibration")
	}
	table := []string{
		"| API | window in ms: median, max | next requests that pass | exit code | round trip in ms | CPU of one core |",
		"|---|---|---|---|---|---|",
	}
	for _, c := range calibrations {
		t.Run(c.name, func(t *testing.T) {
			r := run(t, append([]string{"propagation"}, c.start(t)...)...)
			t.Log("\n" + r.output)
			if !c.isShown(r) {
				t.Errorf("the bench must show %s", c.mustShow)
			}
			table = append(table, c.row(r))
		})
	}
	fmt.Println(strings.Join(table, "\n"))
}

func (c calibration) row(r result) string {
	window := fmt.Sprintf("%.1f, %.1f", r.Figures["api.window.p50"], r.Figures["api.window.max"])
	if r.Figures["api.never"] > 0 {
		window = "never refused"
	}
	return fmt.Sprintf("| %s | %s | %.0f %% | %d | %.2f | %.0f %% |", c.api, window, r.Figures["api.next_passed"], r.code,
		r.Figures["api.check.p50"], 100*r.cpu.Seconds()/r.Seconds)
}

func TestCalibrationOfTheLoad(t *testing.T) {
	if !*calibrate {
		t.Skip("it runs with -calibrate, as in .ci/nightly calibration")
	}
	r := measure(t, append([]string{"load", "--quick"}, startREADME(t)...)...)
	t.Log("\n" + r.output)
	expectShort(t, r, "passed: ")
}
