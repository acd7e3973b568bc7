package config

import (
	"errors"
	"slices"
)

// tokenSchemes is the codec of checks.token-schemes.
func tokenSchemes() codec {
	return codec{
		store: func(c *Config, v value) error {
			schemes := listOf(v)
			if len(schemes) == 0 || slices.ContainsFunc(schemes, func(s string) bool { return !tokenNames.MatchString(s) }) {
				return errors.New("one or more schemes with commas between them, such as Bearer, JWT")
			}
			c.Checks.TokenSchemes = schemes
			return nil
		},
		show: func(c *Config) any { return c.Checks.TokenSchemes },
	}
}
