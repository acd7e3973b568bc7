package config

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"rescind"
	userduration "rescind/internal/duration"
)

// value is a setting as given.
type value struct {
	text   string
	source string
	read   func(string) ([]byte, error)

	list *yaml.Node // tokens.issuers, where the list stands in the settings file
	file string     // the path of the settings file, if the value comes from there
}

// codec stores a value in a Config and shows it again.
type codec struct {
	// store parses and stores. Its error says what would be right, or is an
	// *Error where several things are wrong. It leaves c as it was on error.
	store func(c *Config, v value) error

	// show returns what store reads back as the same: a string, a []string or
	// a *yaml.Node.
	show func(c *Config) any
}

// text is a string that check accepts, perhaps completed.
func text(field func(*Config) *string, check func(string) (string, error)) codec {
	return codec{
		store: func(c *Config, v value) error {
			s, err := check(v.text)
			if err == nil {
				*field(c) = s
			}
			return err
		},
		show: func(c *Config) any { return *field(c) },
	}
}

func anyText(s string) (string, error) { return s, nil }

func optional(check func(string) (string, error)) func(string) (string, error) {
	return func(s string) (string, error) {
		if s == "" {
			return "", nil
		}
		return check(s)
	}
}

func oneOf(words ...string) func(string) (string, error) {
	return func(s string) (string, error) {
		if !slices.Contains(words, s) {
			return "", errors.New(strings.Join(words, " or "))
		}
		return s, nil
	}
}

var clusterNames = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

func clusterName(s string) (string, error) {
	if !clusterNames.MatchString(s) {
		return "", errors.New("1 to 64 letters, digits, - and _")
	}
	return s, nil
}

var tokenNames = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// tokenName names a cookie or a parameter.
func tokenName(s string) (string, error) {
	if !tokenNames.MatchString(s) {
		return "", errors.New("1 to 64 letters, digits, -, _ and dots")
	}
	return s, nil
}

// duration is a time from least to most, both allowed; a most of 0 means that
// there is none, and a least of 1 reads as "more than 0".
func duration(field func(*Config) *time.Duration, least, most time.Duration) codec {
	want := "a duration of at least " + short(least)
	switch {
	case most != 0:
		want = fmt.Sprintf("a duration from %s to %s", short(least), inDays(most))
	case least == 1:
		want = "a duration of more than 0s"
	}
	return codec{
		store: func(c *Config, v value) error {
			d, err := userduration.Parse(v.text)
			if err != nil {
				return errors.New(userduration.Form)
			}
			if d < least || most != 0 && d > most {
				return errors.New(want)
			}
			*field(c) = d
			return nil
		},
		show: func(c *Config) any { return short(*field(c)) },
	}
}

// short writes d as people do: 1h and not 1h0m0s.
func short(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// inDays is like short, but writes several whole days as such.
func inDays(d time.Duration) string {
	if d > userduration.Day && d%userduration.Day == 0 {
		return fmt.Sprintf("%dd", d/userduration.Day)
	}
	return short(d)
}

// count is a positive number.
func count(field func(*Config) *int) codec { return number(field, 1) }

// number is count from least.
func number(field func(*Config) *int, least int) codec { return between(field, least, math.MaxInt32) }

// amongCounts is a small number that ok accepts. Underscores may part its digits.
func amongCounts(field func(*Config) *int, want string, ok func(int) bool) codec {
	return codec{
		store: func(c *Config, v value) error {
			n, err := strconv.Atoi(strings.ReplaceAll(v.text, "_", ""))
			if err != nil || !ok(n) {
				return errors.New(want)
			}
			*field(c) = n
			return nil
		},
		show: func(c *Config) any { return strconv.Itoa(*field(c)) },
	}
}

// between is a number from least to most.
func between(field func(*Config) *int, least, most int) codec {
	return amongCounts(field, fmt.Sprintf("a number from %d to %d", least, most), func(n int) bool {
		return n >= least && n <= most
	})
}

// maxStatusListSize is that of package httpapi.
const maxStatusListSize = 1 << 24

func statusListSize() codec {
	return amongCounts(func(c *Config) *int { return &c.OAuth.StatusListSize },
		fmt.Sprintf("a multiple of 8 from 8 to %d", maxStatusListSize),
		func(n int) bool { return n >= 8 && n%8 == 0 && n <= maxStatusListSize })
}

var ackValues = fmt.Sprintf("local, majority, all, or a number of other nodes up to %d", rescind.MaxAckNodes)

// ack reads revocations.ack. An empty value is for followers only; see followerAck.
func ack() codec {
	return codec{
		store: func(c *Config, v value) error {
			a, err := rescind.ParseAck(v.text)
			if err != nil {
				return errors.New(ackValues)
			}
			c.Revocations.Ack = a
			return nil
		},
		show: func(c *Config) any { return c.Revocations.Ack.String() },
	}
}

func logLevel() codec {
	return codec{
		store: func(c *Config, v value) error {
			// Only these four: slog would also read "INFO+2", which no
			// document of ours promises.
			if !slices.Contains([]string{"debug", "info", "warn", "error"}, v.text) {
				return errors.New("debug, info, warn or error")
			}
			return c.Log.Level.UnmarshalText([]byte(v.text))
		},
		show: func(c *Config) any { return strings.ToLower(c.Log.Level.String()) },
	}
}

// listOf returns the elements of a list that is written with commas. One may stand at
// the end.
func listOf(v value) (all []string) {
	for s := range strings.SplitSeq(v.text, ",") {
		if s = strings.TrimSpace(s); s != "" {
			all = append(all, s)
		}
	}
	return all
}
