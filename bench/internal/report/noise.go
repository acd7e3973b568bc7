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

// When a run is called noisy.
const (
	noisyOthers = 0.15 // of the processors' time taken by other processes; the kernel's threads are among them
	noisySteal  = 0.02 // of the processors' time taken by the hypervisor
	noisySpread = 0.25 // between the quartiles of the rounds, as a share of the median
)

// pressure is what else happened on the machine.
type pressure struct {
	load         float64 // -1: unknown
	steal, total float64 // time of all processors since boot, in ticks
	others       float64 // of total, what neither this process nor its children that have ended have used
}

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
	self = self[strings.LastIndex(self, ")")+1:]                        // the name before may hold spaces
	p.total, p.steal = sumOfFields(stat, 1, 8), sumOfFields(stat, 8, 8) // user to steal; guests are part of user
	p.others = sumOfFields(stat, 1, 3) - sumOfFields(self, 11, 14)      // user to system, less utime to cstime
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

// disturbances returns, in sentences, why the figures are to be doubted.
func (r *Result) disturbances(after pressure) (why []string) {
	if total := after.total - r.before.total; total > 0 {
		// The load average would blame each part of bench all for the one before it.
		if share := (after.others - r.before.others) / total; share > noisyOthers {
			why = append(why, fmt.Sprintf("The machine was busy: other processes took %.0f %% of the processors' "+
				"time meanwhile.", 100*share))
		}
		if share := (after.steal - r.before.steal) / total; share > noisySteal {
			why = append(why, fmt.Sprintf("The hypervisor gave %.0f %% of the processors' time to others meanwhile "+
				"(steal).", 100*share))
		}
	}
	if noisy := r.noisy(); len(noisy) > 0 && len(r.Parts) == 0 { // the parts have already reported it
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
