package config

import (
	"errors"
	"slices"
	"strings"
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

// tokenHeaders is the codec of checks.token-headers.
func tokenHeaders() codec {
	return codec{
		store: func(c *Config, v value) error {
			names := listOf(v)
			for _, name := range names {
				switch {
				case !tokenNames.MatchString(name):
					return errors.New("header names with commas between them, such as X-Forwarded-Access-Token")
				case strings.EqualFold(name, "Cookie"):
					return errors.New("headers other than Cookie; name the cookie in checks.token-cookie")
				}
			}
			c.Checks.TokenHeaders = names
			return nil
		},
		show: func(c *Config) any { return c.Checks.TokenHeaders },
	}
}
