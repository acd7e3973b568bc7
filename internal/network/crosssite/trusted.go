package crosssite

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// EntryForm describes the entries that IsEntry accepts, for error messages.
const EntryForm = "https://app.example or https://*.example.com, in lower case and without a path or default port"

// wildcard follows the scheme of an entry that covers all hosts below a domain.
const wildcard = "://*."

// IsEntry reports whether s is an origin as browsers send it, or such an origin with "*." before a domain of at least
// two labels. Any scheme counts, because web views and browser extensions have their own.
func IsEntry(s string) bool {
	origin := strings.Replace(s, wildcard, "://", 1)
	u, err := url.Parse(origin)
	if err != nil || u.Hostname() == "" || strings.Contains(origin, "*") {
		return false
	}

	isBare := origin == strings.ToLower(u.Scheme+"://"+u.Host)
	hasDefaultPort := u.Scheme == "https" && u.Port() == "443" || u.Scheme == "http" && u.Port() == "80"
	isTooWide := origin != s && !strings.Contains(strings.Trim(u.Hostname(), "."), ".")
	return isBare && !hasDefaultPort && !isTooWide
}

// CheckEntries returns an error if an entry does not satisfy IsEntry. name is what the program calls the list.
func CheckEntries(name string, entries []string) error {
	for i, entry := range entries {
		if !IsEntry(entry) {
			return fmt.Errorf("entry %d of %s is not an origin as browsers send it; write it like %s", i, name, EntryForm)
		}
	}
	return nil
}

// trusts reports whether one of the entries covers origin. A wildcard stands for one or more labels.
func trusts(entries []string, origin string) bool {
	return origin != "" && slices.ContainsFunc(entries, func(entry string) bool {
		scheme, domain, hasWildcard := strings.Cut(entry, wildcard)
		if !hasWildcard {
			return entry == origin
		}
		host, hasScheme := strings.CutPrefix(origin, scheme+"://")
		return hasScheme && strings.HasSuffix(host, "."+domain)
	})
}
