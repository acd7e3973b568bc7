package settingtext

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"rescind/internal/base/defaults"
	"rescind/internal/base/duration"
	"rescind/internal/base/userfile"
)

// Parser reads one kind of value. Its error completes the sentence "use ...".
type Parser[T any] = func(text string) (T, error)

// errNotUTF8 keeps out what a log could not show as it is.
var errNotUTF8 = errors.New("valid UTF-8")

// Tolerantly calls store with the text as given. If store refuses that, it gets the text without the outer blanks and
// quotes that editors, shells and env files add.
func Tolerantly(text string, store func(string) error) error {
	if !utf8.ValidString(text) {
		return errNotUTF8
	}
	err := store(text)
	clean := userfile.Value(text)
	if err == nil || clean == text || clean == "" {
		return err
	}
	return store(clean)
}

// AnyText accepts every value.
func AnyText(text string) (string, error) { return text, nil }

// OneOf accepts the given words in any letter case, and returns them as they are given here.
func OneOf(words ...string) Parser[string] {
	return func(s string) (string, error) {
		if s = Spell(s, words); !slices.Contains(words, s) {
			return "", errors.New(strings.Join(words, " or "))
		}
		return s, nil
	}
}

// Spell returns the word that differs from s at most in letter case, or else s.
func Spell(s string, words []string) string {
	for _, word := range words {
		if strings.EqualFold(s, word) {
			return word
		}
	}
	return s
}

// Name accepts the name of a cluster or a stream.
func Name(s string) (string, error) {
	if !defaults.ClusterName.MatchString(s) {
		return "", errors.New("1 to 64 letters, digits, - and _")
	}
	return s, nil
}

const (
	Positive  = 1 // the least duration of a setting that takes anything above 0
	Unbounded = 0 // the most of a duration or a number that has no maximum
)

// Duration accepts a time from least to most, both allowed.
func Duration(least, most time.Duration) Parser[time.Duration] {
	want := "a duration of at least " + Short(least)
	switch {
	case most != Unbounded:
		want = fmt.Sprintf("a duration from %s to %s", Short(least), inDays(most))
	case least == Positive:
		want = "a duration of more than 0s"
	}
	return func(s string) (time.Duration, error) {
		d, err := duration.Parse(s)
		if err != nil {
			return 0, errors.New(duration.Form)
		}
		isTooLong := most != Unbounded && d > most
		if d < least || isTooLong {
			return 0, errors.New(want)
		}
		return d, nil
	}
}

// Short writes d as people do: 1h and not 1h0m0s.
func Short(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// inDays is like Short, but writes several whole days as such.
func inDays(d time.Duration) string {
	if d > duration.Day && d%duration.Day == 0 {
		return fmt.Sprintf("%dd", d/duration.Day)
	}
	return Short(d)
}

// Number accepts a whole number from least to most, both allowed.
func Number(least, most int) Parser[int] {
	most = cmp.Or(most, math.MaxInt32)
	return NumberWhere(fmt.Sprintf("a number from %d to %d", least, most), func(n int) bool {
		return n >= least && n <= most
	})
}

// asFloat matches how Helm and JSON tools write whole numbers: 1e+06 or 1000.0. It does not match 1.000, in which the
// dot may separate thousands.
var asFloat = regexp.MustCompile(`^\d+(\.0|(\.\d+)?[eE]\+?\d+)$`)

// NumberWhere accepts a whole number that ok accepts. Underscores may separate its digits.
func NumberWhere(want string, ok func(int) bool) Parser[int] {
	return func(s string) (int, error) {
		if f, err := strconv.ParseFloat(s, 64); err == nil && asFloat.MatchString(s) {
			s = strconv.FormatFloat(f, 'f', -1, 64)
		}
		n, err := strconv.Atoi(strings.ReplaceAll(s, "_", ""))
		if err != nil || !ok(n) {
			return 0, errors.New(want)
		}
		return n, nil
	}
}
