package apiwindow

import (
	"slices"
	"time"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// Trial is the outcome of one logout.
type Trial struct {
	Replica      int           // This replica got the logout.
	Due, Started time.Time     // The trial's login was due, and began, at these times.
	Logout       time.Duration // The logout's answer took this long.

	// Windows has the window at each replica. It is the timeout where Never is true.
	Windows []time.Duration

	// Never is true for each replica that has accepted the token after the timeout.
	Never []bool

	// Refused is the time until the last URL's first lasting refusal. It differs from the window only at a single URL.
	Refused time.Duration

	// HasOutlivedAnswer is true if a check has passed that was sent after the logout's answer. Way is what such a check
	// has sent in place of the token, if anything.
	HasOutlivedAnswer bool
	Way               string

	// Renewed is true if --refresh has given a working token after the window.
	Renewed bool

	// Checks counts the checks since the logout's request that got a verdict.
	Checks int

	// NextChecks counts the first checks after the logout's answer that got a verdict, and NextPassed the acceptances.
	NextChecks, NextPassed int
}

// Window returns the window at the slowest replica.
func (t Trial) Window() time.Duration { return slices.Max(t.Windows) }

// IsNeverRefused reports whether some replica has accepted the token after the timeout.
func (t Trial) IsNeverRefused() bool { return slices.Contains(t.Never, true) }

func (t Trial) hasEndedSomewhere() bool { return slices.Contains(t.Never, false) }

func (t Trial) isRenewed() bool { return t.Renewed }

func (t Trial) hasOutlivedAnswer() bool { return t.HasOutlivedAnswer }

// Trials are finished trials, in the order of their ends.
type Trials []Trial

func (trials Trials) count(matches func(Trial) bool) (n int) {
	for _, t := range trials {
		if matches(t) {
			n++
		}
	}
	return n
}

func (trials Trials) longestWindow() (longest time.Duration) {
	for _, t := range trials {
		longest = max(longest, t.Window())
	}
	return longest
}

// endlessReplicas counts the replicas that have accepted some token after the timeout.
func (trials Trials) endlessReplicas() (n int) {
	for i := range trials[0].Never {
		if slices.ContainsFunc(trials, func(t Trial) bool { return t.Never[i] }) {
			n++
		}
	}
	return n
}

// otherWay returns the first [Trial.Way] that is not empty.
func (trials Trials) otherWay() string {
	for _, t := range trials {
		if t.Way != "" {
			return t.Way
		}
	}
	return ""
}

// LogoutMS returns the median time of a logout's answer.
func (trials Trials) LogoutMS() float64 {
	var times []float64
	for _, t := range trials {
		times = append(times, measure.Millis(t.Logout))
	}
	return report.Median(times)
}

// NextPassedPercent returns the share of acceptances among the first checks after a logout's answer.
func (trials Trials) NextPassedPercent() float64 {
	var checks, passed int
	for _, t := range trials {
		checks += t.NextChecks
		passed += t.NextPassed
	}
	return 100 * float64(passed) / float64(max(1, checks))
}
