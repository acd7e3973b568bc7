package crosssite

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/publicsuffix"
)

// wildcard follows the scheme of an entry that covers the hosts below a domain.
const wildcard = "://*."

// These errors complete the sentence "the entry ...".
var (
	errNoOrigin = errors.New("is not an origin as browsers send it; write it like https://app.example or " +
		"https://*.example.com, in lower case and without a path or default port")
	errUnicode = errors.New("has a host that is not ASCII, which browsers never send; write the host in Punycode " +
		"(xn--), as location.origin shows it in a browser's console")
	errPublicSuffix = errors.New("has a wildcard over a public suffix, where anybody can get a host and then use your " +
		"users' cookies; list each of your origins, or put the wildcard below a domain of your own")
)

// CheckEntry returns an error unless s is an origin as browsers send it, or such an origin with "*." before a domain
// whose hosts are one site. Any scheme counts, because web views and browser extensions have their own.
func CheckEntry(s string) error {
	origin := strings.Replace(s, wildcard, "://", 1)
	u, err := url.Parse(origin)
	if err != nil || u.Hostname() == "" || strings.Contains(origin, "*") {
		return errNoOrigin
	}

	isBare := origin == strings.ToLower(u.Scheme+"://"+u.Host)
	hasDefaultPort := u.Scheme == "https" && u.Port() == "443" || u.Scheme == "http" && u.Port() == "80"
	hasWildcard := origin != s
	switch {
	case strings.ContainsFunc(origin, func(r rune) bool { return r > unicode.MaxASCII }):
		return errUnicode
	case !isBare || hasDefaultPort:
		return errNoOrigin
	case hasWildcard && SiteOf("any."+u.Hostname()) != SiteOf(u.Hostname()):
		return errPublicSuffix
	}
	return nil
}

// CheckEntries returns an error if an entry does not pass CheckEntry. name is what the program calls the list.
func CheckEntries(name string, entries []string) error {
	for i, entry := range entries {
		if err := CheckEntry(entry); err != nil {
			return fmt.Errorf("entry %d of %s %w", i, name, err)
		}
	}
	return nil
}

// trusts reports whether one of the entries covers origin. A wildcard stands for one or more labels, but only within
// the site of its domain, because a public suffix may lie below that domain.
func trusts(entries []string, origin string) bool {
	return origin != "" && slices.ContainsFunc(entries, func(entry string) bool {
		scheme, domain, hasWildcard := strings.Cut(entry, wildcard)
		if !hasWildcard {
			return entry == origin
		}
		host, hasScheme := strings.CutPrefix(origin, scheme+"://")
		isBelow := hasScheme && strings.HasSuffix(host, "."+domain)
		return isBelow && SiteOf(withoutPort(host)) == SiteOf(withoutPort(domain))
	})
}

func withoutPort(host string) string { return (&url.URL{Host: host}).Hostname() }

// SiteOf returns the domain by which browsers compare sites. A common parent is not enough: a.example.com and
// b.example.com are one site, but a.github.io and b.github.io are two.
func SiteOf(host string) string {
	site, err := publicsuffix.EffectiveTLDPlusOne(strings.TrimSuffix(host, "."))
	if err != nil {
		return host // It is an address, a public suffix, or has only one label.
	}
	return site
}
