package sessions

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"rescind/internal/network/crosssite"
	"rescind/internal/storage/sessionstore"
	"rescind/token"
)

// maxCookies limits how many refresh tokens are looked up for a request with several cookies named Config.Cookie.
const maxCookies = 4

var errNoCookieName = errors.New("set Config.Cookie to the name of a cookie")

// SetCookie puts the refresh token into Config.Cookie, and writes nothing else. Use it in place of Respond in a login
// route that redirects. The next page then refreshes to get its access token.
//
// SetCookie sets no cookie for a login that has failed, or that had Options.NoCookie.
func (m *Manager) SetCookie(w http.ResponseWriter, tokens Tokens) {
	if m.config.Cookie == "" {
		m.logFailure("SetCookie has set no cookie, so the browser cannot refresh", errNoCookieName)
		return
	}
	if tokens.wantsCookie() {
		http.SetCookie(w, m.cookieOf(tokens.host, tokens.RefreshToken))
	}
}

// cookieOf returns the cookie for an answer of host, which is "" if the request is unknown.
func (m *Manager) cookieOf(host, refreshToken string) *http.Cookie {
	return m.adjustedCookie(host, refreshToken, int(m.host.Lifetime.Seconds()))
}

func (m *Manager) adjustedCookie(host, value string, maxAge int) *http.Cookie {
	cookie := &http.Cookie{ // #nosec G124 -- SameSite is None only for TrustedOrigins, and other sites get 403
		Name:     m.config.Cookie,
		Value:    value,
		Path:     "/",
		MaxAge:   maxAge,
		HttpOnly: true,
		Secure:   true,
		SameSite: sameSiteAt(host, m.host.TrustedOrigins),
	}
	if m.config.AdjustCookie != nil {
		m.config.AdjustCookie(cookie)
	}

	if cookie.SameSite == http.SameSiteNoneMode && !cookie.Secure {
		cookie.SameSite = http.SameSiteLaxMode // A browser would drop the cookie.
	}
	return cookie
}

// clearCookie deletes the cookie at the domain and the path that Config.AdjustCookie gives it. The guard's logouts
// delete it at the usual ones.
func (m *Manager) clearCookie(w http.ResponseWriter, r *http.Request) {
	isRead := len(r.CookiesNamed(m.config.Cookie)) > 0 && m.mayUseCookie(w, r)
	if m.config.AdjustCookie == nil || !isRead {
		return
	}

	cookie := m.adjustedCookie(crosssite.Host(r), "", -1) // #nosec G124 -- the cookie has no value

	cookie.MaxAge = -1 // The application may have set an age.
	cookie.Expires = time.Unix(0, 0)
	http.SetCookie(w, cookie)
}

// mayUseCookie reports whether there is a cookie, and r comes from a site that may read and set it.
func (m *Manager) mayUseCookie(w http.ResponseWriter, r *http.Request) bool {
	return m.config.Cookie != "" && !m.isFromOtherSite(w, r)
}

// checkCookie returns an error if a browser would drop the cookie, or if the guard would misread it.
func (m *Manager) checkCookie() error {
	name := m.config.Cookie
	if name == "" && m.config.AdjustCookie != nil {
		return fmt.Errorf("%w, or remove Config.AdjustCookie", errNoCookieName)
	}
	if name == "" {
		return nil
	}

	if err := (&http.Cookie{Name: name}).Valid(); err != nil { // #nosec G124 -- this cookie is never sent
		return fmt.Errorf("%w: %w", errNoCookieName, err)
	}
	request := &http.Request{URL: new(url.URL), Header: http.Header{"Cookie": {name + "=value"}}}
	if _, err := m.host.Places.Read(request); err == nil {
		return errors.New("the guard's TokenFrom reads access tokens from Config.Cookie; give the refresh token a " +
			"cookie of its own")
	}
	if err := m.checkAdjustment(); err != nil {
		return fmt.Errorf("correct Config.AdjustCookie: %w", err)
	}
	return nil
}

func (m *Manager) checkAdjustment() error {
	const value = "trial"
	cookie := m.cookieOf("", value)
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(strings.ToLower(cookie.Name), prefix) }
	needsSecure := hasPrefix("__host-") || hasPrefix("__secure-") || hasPrefix("__http-")

	switch {
	case cookie.Name != m.config.Cookie || cookie.Value != value:
		return errors.New("it must not change the cookie's name or value")
	case cookie.MaxAge < 0:
		return errors.New("a negative MaxAge deletes the cookie; use 0 for a cookie that ends with the browser")
	case !strings.HasPrefix(cookie.Path, "/"):
		return errors.New(`the cookie's path must begin with "/"`)
	case needsSecure && !cookie.Secure:
		return errors.New("browsers accept a cookie with this name only if it is Secure")
	case hasPrefix("__host-") && (cookie.Domain != "" || cookie.Path != "/"):
		return errors.New(`browsers accept a cookie with this name only with the path "/" and without a domain`)
	}
	return cookie.Valid()
}

// readCookie returns the refresh token in the cookie.
func (m *Manager) readCookie(r *http.Request) (string, error) {
	raw, err := token.FromCookie(m.config.Cookie)(r)
	if errors.Is(err, token.ErrNoToken) {
		return "", errNoRefreshToken
	}
	if err != nil {
		return m.chooseCookie(r, err)
	}
	return raw, nil
}

// chooseCookie chooses among several cookies with the name Config.Cookie. It returns refusal if none holds a refresh
// token, or if they can refresh different sessions, because a sibling domain may have planted one of them.
//
// A browser repeats the name after the cookie's path or domain has changed. No answer replaces the old cookie, so its
// token grows old, and must neither lock the browser out nor count as stolen.
func (m *Manager) chooseCookie(r *http.Request, refusal error) (string, error) {
	var own []refreshToken
	for _, cookie := range r.CookiesNamed(m.config.Cookie) {
		if presented, err := parseRefreshToken(cookie.Value); err == nil {
			own = append(own, presented)
		}
	}
	if len(own) == 0 || len(own) > maxCookies {
		return "", refusal
	}
	if len(own) == 1 {
		return own[0].encode(), nil
	}

	ranked, usable, err := m.rank(sessionstore.AsCall(r.Context()), own)
	if err != nil {
		return "", err
	}
	isOtherSession := func(t refreshToken) bool { return t.family != ranked[0].family }
	if slices.ContainsFunc(ranked[:usable], isOtherSession) {
		return "", refusal
	}
	return ranked[0].encode(), nil
}

// rank orders tokens from the newest of a live session to those of ended sessions. The first usable ones can refresh.
func (m *Manager) rank(ctx context.Context, tokens []refreshToken) (_ []refreshToken, usable int, _ error) {
	var newest, retries, overtaken, retired, ended []refreshToken
	for _, t := range tokens {
		row, err := m.rowOf(ctx, t.sessionID())
		if err == nil {
			err = m.checkLive(row)
		}

		switch {
		case token.Status(err) == http.StatusUnauthorized:
			ended = append(ended, t)
		case err != nil:
			return nil, 0, err
		case t.hasHash(row.TokenHash):
			newest = append(newest, t)
		case t.mayRefresh(row):
			retries = append(retries, t)
		case rotationOf(row).hasJustOvertaken(t):
			overtaken = append(overtaken, t)
		default:
			retired = append(retired, t)
		}
	}
	return slices.Concat(newest, retries, overtaken, retired, ended), len(newest) + len(retries), nil
}
