package netpolicy

import (
	"net/url"
	"strings"
	"unicode"
)

// IsOrigin reports whether s has the form of an Origin header: lower-case ASCII, with no path or trailing slash.
func IsOrigin(s string) bool {
	if strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII }) {
		return false
	}

	u, err := url.Parse(s)
	return err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Hostname() != "" &&
		s == strings.ToLower(u.Scheme+"://"+u.Host)
}
