package report

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
)

// busyPercent is how much of the processors' time other work may take before a run counts as busy. The limit leaves
// a margin for the kernel's threads, which count as other work even if they write the benchmark's own files.
const busyPercent = 15

// A run that exceeds one of these shares gets a note, but may still be published.
const (
	noisySteal  = 0.02 // of the processors' time taken by the hypervisor
	noisySpread = 0.25 // between the quartiles of the rounds, as a share of the median
)

// pressure is a reading of the machine's counters. The times are ticks of all processors since boot.
type pressure struct {
	// load is the load average, or -1 if it is unknown. It cannot tell whether the machine is busy: it counts the
	// benchmark's own replicas, and remembers those of the previous run for minutes.
	load float64

	total float64
	steal float64 // The hypervisor gave this time to other machines.

	// others is the time of all processes, less that of this process and of its descendants that have ended. A command
	// stops its servers and replicas before it returns, so the reading in Finish leaves them all out.
	others float64

	// hasUsersServers is set in a run's first reading if others may include the servers that the run measures.
	hasUsersServers bool
}

// MeasuresUsersServers declares that the user has started the servers under test. They may share this machine with
// their database, also in containers at other addresses, and nothing tells their processes from other work. So the
// run does not judge whether the machine is busy.
func (r *Result) MeasuresUsersServers() { r.before.hasUsersServers = true }

func readPressure() pressure {
	read := func(path string) string {
		b, _ := os.ReadFile(path) // what is missing stays unknown
		return string(b)
	}
	return pressureOf(read("/proc/loadavg"), read("/proc/stat"), read("/proc/self/stat"))
}

// pressureOf reads the files of proc(5).
func pressureOf(loadavg, stat, self string) pressure {
	p := pressure{load: -1}
	fmt.Sscan(loadavg, &p.load)
	// Skip the program's name, which may contain spaces.
	self = self[strings.LastIndex(self, ")")+1:]
	// The total sums the fields from user to steal. The field user includes the time of guests.
	p.total, p.steal = sumOfFields(stat, 1, 8), sumOfFields(stat, 8, 8)
	// Take the machine's fields from user to system, less this process's fields from utime to cstime.
	p.others = sumOfFields(stat, 1, 3) - sumOfFields(self, 11, 14)
	return p
}

func sumOfFields(text string, first, last int) (sum float64) {
	for i, word := range strings.Fields(text) {
		if n, err := strconv.ParseFloat(word, 64); err == nil && first <= i && i <= last {
			sum += n
		}
	}
	return sum
}

// disturbances records whether the machine was busy, and returns the reasons to doubt the figures as sentences.
func (r *Result) disturbances(after pressure) (why []string) {
	if total := after.total - r.before.total; total > 0 {
		stolen := (after.steal - r.before.steal) / total
		used := max(0, after.others-r.before.others) / total // The two counters are sampled differently.
		percent := 100 * (used + stolen)
		isKnown := !r.before.hasUsersServers
		if isKnown {
			r.OthersPercent = &percent
		}

		if isKnown && percent > busyPercent {
			r.Busy = true
			why = append(why, fmt.Sprintf("The machine was busy: other work took %.0f %% of the processors' time, "+
				"so the times are unreliable.", percent))
		}
		if stolen > noisySteal {
			why = append(why, fmt.Sprintf("The hypervisor gave %.0f %% of the processors' time to others meanwhile "+
				"(steal).", 100*stolen))
		}
	}
	if noisy := r.noisy(); len(noisy) > 0 {
		why = append(why, fmt.Sprintf("Half of the rounds lie more than %.0f %% apart for %d of %d figures, the "+
			"widest: %s.", 100*noisySpread, len(noisy), len(r.Samples), strings.Join(noisy[:min(3, len(noisy))], ", ")))
	}
	return why
}

// noisy returns the figures whose rounds lie far apart, the widest first.
func (r *Result) noisy() []string {
	width := map[string]float64{}
	for name, values := range r.Samples {
		middle := Median(values)
		if len(values) < 3 || middle <= 0 {
			continue
		}
		if w := (Quantile(values, 0.75) - Quantile(values, 0.25)) / middle; w > noisySpread {
			width[name] = w
		}
	}
	return slices.SortedFunc(maps.Keys(width), func(a, b string) int {
		return cmp.Or(cmp.Compare(width[b], width[a]), cmp.Compare(a, b))
	})
}
