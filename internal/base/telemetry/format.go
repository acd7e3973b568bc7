package telemetry

import (
	"fmt"
	"math"
	"time"
)

// FormatDuration writes d with two or three digits, such as "0.25 ms", "3.2 s", "2 min 5 s" or "5 days".
func FormatDuration(d time.Duration) string {
	switch ms := float64(d) / float64(time.Millisecond); {
	case d < 0:
		return "-" + FormatDuration(d.Abs())
	case ms < 10:
		return fmt.Sprintf("%g ms", math.Round(100*ms)/100)
	case ms < 1000:
		return fmt.Sprintf("%.0f ms", ms)
	case d < time.Minute:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < time.Hour:
		return fmt.Sprintf("%d min %d s", int(d.Minutes()), int(d.Seconds())%60)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h %d min", int(d.Hours()), int(d.Minutes())%60)
	default:
		return fmt.Sprintf("%d days", int(d.Hours())/24)
	}
}

// Plural writes a count with its noun, such as "1 line" or "2 lines". The noun's plural must end in an added s.
func Plural[N int | int64 | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
