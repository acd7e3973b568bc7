package sessions

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"
)

// sameSiteAt returns the strictest mode in which a browser sends the cookie of host with the requests of all trusted
// origins. host is "" if the request is unknown. A wildcard is then taken to name siblings, and any other entry to name
// another site.
func sameSiteAt(host string, trusted []string) http.SameSite {
	isOtherSite := func(entry string) bool {
		origin, err := url.Parse(entry)
		switch {
		case err != nil || origin.Scheme != "https": // The scheme is a part of a site.
			return true
		case host == "":
			return !strings.HasPrefix(origin.Host, "*.")
		}
		return siteOf(origin.Hostname()) != siteOf(strings.ToLower(host))
	}

	if slices.ContainsFunc(trusted, isOtherSite) {
		return http.SameSiteNoneMode
	}
	return http.SameSiteLaxMode
}

// siteOf returns the domain by which browsers compare sites. A common parent is not enough: a.example.com and
// b.example.com are one site, but a.github.io and b.github.io are two.
func siteOf(host string) string {
	site, err := publicsuffix.EffectiveTLDPlusOne(host)
	if err != nil {
		return host // It is an address, or has only one label.
	}
	return site
}
