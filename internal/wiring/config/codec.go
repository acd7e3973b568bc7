package config

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"rescind/internal/base/defaults"
	"rescind/internal/wiring/settingtext"
)

// value is a setting as given.
type value struct {
	text   string
	source string
	read   func(string) ([]byte, error)

	list *yaml.Node // tokens.issuers, where the list stands in the settings file
	file string     // the path of the settings file, if the value comes from there
}

// codec stores a value in one field of a Config, and shows it again.
type codec struct {
	// store parses and stores. Its error says what would be right, or is an
	// *Error where several things are wrong. It leaves the field as it was on error.
	store func(v value) error

	// show returns what store reads back as the same: a string, a []string or
	// a *yaml.Node.
	show func() any

	// elements says what a list is a list of, and is empty for a single value. A list may be a list in the settings file
	// or a repeated flag. Otherwise commas separate its elements.
	elements string
}

// single is one value of any type. The error of parse completes the sentence "use ...".
func single[T any](field *T, show func(T) string, parse func(string) (T, error)) codec {
	return codec{
		store: func(v value) error {
			x, err := parse(v.text)
			if err == nil {
				*field = x
			}
			return err
		},
		show: func() any { return show(*field) },
	}
}

// text is a string that check accepts, perhaps completed.
func text(field *string, check func(string) (string, error)) codec {
	return single(field, verbatim, check)
}

func verbatim(s string) string { return s }

// choice is one of the given words.
func choice(field *string, words ...string) codec { return text(field, settingtext.OneOf(words...)) }

func anyText(s string) (string, error) { return s, nil }

func optional(check func(string) (string, error)) func(string) (string, error) {
	return func(s string) (string, error) {
		if s == "" {
			return "", nil
		}
		return check(s)
	}
}

var tokenNames = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// tokenName names a cookie or a parameter.
func tokenName(s string) (string, error) {
	if !tokenNames.MatchString(s) {
		return "", errors.New("1 to 64 letters, digits, -, _ and dots")
	}
	return s, nil
}

// onOff is true or false.
func onOff(field *bool) codec {
	return single(field, strconv.FormatBool, func(s string) (bool, error) {
		on, ok := parseBool(s)
		if !ok {
			return false, errors.New("true or false")
		}
		return on, nil
	})
}

// parseBool reads true or false in any letter case.
func parseBool(text string) (on, ok bool) {
	on = strings.EqualFold(text, "true")
	return on, on || strings.EqualFold(text, "false")
}

const (
	positive  = settingtext.Positive
	unbounded = settingtext.Unbounded
)

// duration is a time from least to most, both allowed.
func duration(field *time.Duration, least, most time.Duration) codec {
	return single(field, settingtext.Short, settingtext.Duration(least, most))
}

// number is a whole number from least to most, both allowed.
func number(field *int, least, most int) codec {
	return single(field, strconv.Itoa, settingtext.Number(least, most))
}

// numberWhere is a whole number that ok accepts.
func numberWhere(field *int, want string, ok func(int) bool) codec {
	return single(field, strconv.Itoa, settingtext.NumberWhere(want, ok))
}

// replicas is a number of servers on which JetStream can store something.
func replicas(field *int) codec { return numberWhere(field, "1, 3 or 5", defaults.ValidReplicas) }

// listOf is a list that parse accepts. One comma may stand at its end.
func listOf[T any](field *[]T, elements string, parse func([]string) ([]T, error)) codec {
	c := single(field, nil, func(list string) ([]T, error) { return parse(settingtext.Split(list)) })
	c.elements = elements
	c.show = func() any {
		var all []string
		for _, element := range *field {
			all = append(all, fmt.Sprint(element))
		}
		return all
	}
	return c
}

// each applies check to every element of a list.
func each[T any](check func(string) (T, error)) func([]string) ([]T, error) {
	return func(elements []string) (all []T, _ error) {
		for _, s := range elements {
			x, err := check(s)
			if err != nil {
				return nil, err
			}
			all = append(all, x)
		}
		return all, nil
	}
}
