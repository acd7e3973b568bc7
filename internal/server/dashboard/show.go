package dashboard

import (
	"math"
	"strconv"
	"strings"
	"time"

	"rescind/internal/base/telemetry"
)

// showSeconds formats a duration in seconds. It shows NaN as a dash.
func showSeconds(s float64) string {
	if math.IsNaN(s) {
		return "-"
	}
	return telemetry.FormatDuration(time.Duration(s * float64(time.Second)))
}

// showCount groups digits by thousands.
func showCount[T ~int | ~uint64](n T) string {
	s := strconv.FormatUint(uint64(n), 10)
	var out strings.Builder
	for i, digit := range s {
		if i > 0 && (len(s)-i)%3 == 0 {
			out.WriteRune('\u00a0') // so that no line ends within a number
		}
		out.WriteRune(digit)
	}
	return out.String()
}

// showNumber writes a rate.
func showNumber(v float64) string {
	if v >= 1000 {
		return showCount(uint64(math.Round(v)))
	}
	return strconv.FormatFloat(math.Round(100*v)/100, 'g', -1, 64)
}

// showBytes writes an amount of memory.
func showBytes[T ~int | ~uint64](n T) string {
	v, unit := float64(n), "B"
	for _, next := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if v < 1024 {
			break
		}
		v, unit = v/1024, next
	}
	return strconv.FormatFloat(math.Round(10*v)/10, 'g', -1, 64) + " " + unit
}

// counted writes a number with the words that fit it.
func counted[T ~int | ~uint64](n T, one, several string) string {
	if n == 1 {
		return "1 " + one
	}
	return showCount(n) + " " + several
}

// showTraffic writes a number of messages and their size, each with its unit.
func showTraffic(messages, bytes uint64) string {
	return counted(messages, "message", "messages") + " (" + showBytes(bytes) + ")"
}

// noticeableOffset is the least offset of a clock that can matter, because most issuers date tokens in whole seconds.
const noticeableOffset = time.Second

// showOffset writes the offset of a clock. It returns "" unless the offset is noticeable even without the margin of its
// measurement.
func showOffset(offset, margin time.Duration) string {
	if offset.Abs()-margin < noticeableOffset {
		return ""
	}
	return telemetry.FormatDuration(offset) + " ± " + telemetry.FormatDuration(margin)
}

func showTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

func showClock(t time.Time) string { return t.UTC().Format("15:04:05.000") }

// short truncates a name from another node, for places with little space.
func short(s string, runes int) string {
	r := []rune(s)
	if len(r) <= runes {
		return s
	}
	return string(r[:runes-1]) + "…"
}

// quote puts an identifier in quotes, as it was typed. Only characters that nobody could see are escaped.
func quote(id string) string {
	var out strings.Builder
	for _, r := range id {
		if strconv.IsPrint(r) {
			out.WriteRune(r)
		} else {
			out.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return `"` + out.String() + `"`
}

// sentence ends text with one full stop.
func sentence(text string) string { return strings.TrimSuffix(text, ".") + "." }
