package netpolicy

import (
	"net/url"
	"strings"
)

// IsOrigin reports whether s has the form of an Origin header: lower case, with no path or trailing slash.
func IsOrigin(s string) bool {
	u, err := url.Parse(s)
	return err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Hostname() != "" &&
		s == strings.ToLower(u.Scheme+"://"+u.Host)
}
