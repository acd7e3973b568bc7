package sessions

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"rescind/internal/network/crosssite"
	"rescind/internal/storage/sessionstore"
	"rescind/internal/tokens/sessiontoken"
	"rescind/token"
)

// browser is what a login request shows of the sessions that its browser holds. It has no token, so that an
// application may log its Options.
type browser struct {
	host     string              // The browser has sent the login to this host.
	path     string              // The browser has sent the login to this path.
	sessions map[string][]string // This maps the name of each cookie with a refresh token to the sessions' IDs.
}

func browserOf(r *http.Request) browser {
	b := browser{host: crosssite.Host(r), sessions: map[string][]string{}}
	if target, err := url.ParseRequestURI(r.RequestURI); err == nil { // A router may have shortened r.URL.
		b.path = target.Path
	}
	for _, cookie := range r.Cookies() {
		presented, err := parseRefreshToken(cookie.Value)
		if err == nil && len(b.sessions[cookie.Name]) < maxCookies {
			b.sessions[cookie.Name] = append(b.sessions[cookie.Name], presented.sessionID())
		}
	}
	return b
}

// replacedBy returns the rows of the sessions whose cookie a login replaces. They may be another user's. The browser
// could not log those sessions out afterwards, although its other tabs still have their access tokens.
func (m *Manager) replacedBy(ctx context.Context, o Options) ([]sessionstore.Row, error) {
	if m.config.Cookie == "" || o.NoCookie {
		return nil, nil
	}
	m.warnUnlessCookieReaches(o.browser.path)

	var replaced []sessionstore.Row
	for _, id := range o.browser.sessions[m.config.Cookie] {
		row, err := m.rowOf(ctx, id)
		if err == sessiontoken.ErrEnded {
			continue
		}
		if err != nil {
			return nil, err
		}
		if isRevoked := token.Status(m.askList(row)) == http.StatusUnauthorized; !isRevoked {
			replaced = append(replaced, row)
		}
	}
	return replaced, nil
}

// warnUnlessCookieReaches warns once if browsers do not send the cookie to the path of a login.
func (m *Manager) warnUnlessCookieReaches(login string) {
	if login == "" || strings.HasPrefix(login+"/", strings.TrimSuffix(m.cookiePath, "/")+"/") {
		return
	}
	m.warnOfPath.Do(func() {
		m.host.Log.Warn("the cookie's path does not cover the login route, so a browser's second login leaves its first "+
			"session alive; let Config.AdjustCookie choose a path that covers the login, the refresh and the logouts",
			"path", m.cookiePath)
	})
}
