package sessions

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"rescind/internal/network/crosssite"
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
		return crosssite.SiteOf(origin.Hostname()) != crosssite.SiteOf(strings.ToLower(host))
	}

	if slices.ContainsFunc(trusted, isOtherSite) {
		return http.SameSiteNoneMode
	}
	return http.SameSiteLaxMode
}
