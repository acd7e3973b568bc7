package sessions

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/base/retry"
	"rescind/internal/storage/sessionstore"
	"rescind/token"
)

const (
	maxDeviceBytes = 256
	maxIPBytes     = 64

	// maxLoginPause is the last and longest pause of a login that waits for the clock to pass a logout.
	maxLoginPause = 2 * time.Second
)

var errSuperseded = problem.Refuse(token.ErrSuperseded, "revocation",
	"the user was logged out during this login; log in again")

// Options describes a login. The zero value is usable.
type Options struct {
	// Device and IP are what [Manager.List] shows. They may hold any bytes. Control characters and invalid UTF-8 are
	// replaced, Device is cut to 256 bytes, and IP to 64.
	Device, IP string

	// AuthenticatedAt is when the application began to check the user's credentials. Take it before you read the password
	// hash: a login with the old password then cannot outlive the logout that follows a change of the password. The
	// session's lifetime counts from this time. [From] sets it, and the zero value means now.
	AuthenticatedAt time.Time

	// Claims stay in all access tokens of the session, as a tenant does. They are stored in the session's row. A claim
	// that the session sets itself is an error. If they have client_id, a revocation of that client ends the session.
	Claims map[string]any

	// NoCookie makes [Manager.Respond] put this login's refresh token into JSON although Config.Cookie is set, as a phone
	// needs. The login then neither sets the cookie nor ends the session in an existing cookie.
	NoCookie bool

	browser browser // Only From sets this field.
}

// From returns the Options of a login request: Device is its User-Agent, and IP is the address of its connection.
// Behind a proxy, that is the proxy's address, so set IP yourself. AuthenticatedAt is now, so call From before you
// check the password, and after a LogoutUser of your own.
//
// The result also remembers the session in the request's Config.Cookie. Login ends that session, because the new
// cookie replaces it.
func From(r *http.Request) Options {
	o := Options{Device: r.UserAgent(), IP: r.RemoteAddr, AuthenticatedAt: time.Now(), browser: browserOf(r)}
	if peer, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
		o.IP = peer.Addr().Unmap().String()
	}
	return o
}

// Login starts a session for a user whose credentials the application has checked. Pass a numeric user in decimal. If
// the user then has more than Config.MaxPerUser sessions, Login ends the oldest.
//
// The error matches token.ErrSuspended for a suspended user, and token.ErrSuperseded if the user has been logged out
// everywhere since Options.AuthenticatedAt. If the error is that of ctx, Login has started no session and ended none.
func (m *Manager) Login(ctx context.Context, user string, o Options) (Tokens, error) {
	if err := checkUser(user); err != nil {
		return Tokens{}, err
	}
	claims, err := m.encodeLoginClaims(user, o.Claims)
	if err != nil {
		return Tokens{}, err
	}

	ctx = sessionstore.AsCall(ctx)
	first := newRefreshToken()
	if o.NoCookie {
		copy(first.family[:], noCookieMark)
	}
	row := sessionstore.Row{
		ID:        first.sessionID(),
		Issuer:    m.host.IssuerName(),
		User:      user,
		Device:    asText(o.Device, maxDeviceBytes),
		IP:        asText(o.IP, maxIPBytes),
		Claims:    claims,
		TokenHash: first.hash(),
		Salt:      randomSalt(),
	}
	if row.LoggedInAt, err = m.dateLogin(ctx, row, o.AuthenticatedAt); err != nil {
		return Tokens{}, err
	}
	row.ExpiresAt = m.hardTimeout(row.LoggedInAt)

	access, err := m.mint(ctx, row)
	if isLoggedOut(err) && isLoggedOut(m.askList(row)) {
		return Tokens{}, errSuperseded
	}
	if err != nil {
		return Tokens{}, m.blameLoginClaims(row, err)
	}
	row.RefreshedAt = access.mintedAt
	row.AccessUntil = access.expiresAt

	if err := m.admit(ctx, row, o); err != nil {
		return Tokens{}, err
	}
	tokens := access.with(first)
	tokens.host = o.browser.host
	return tokens, nil
}

// dateLogin returns the time by which the list judges a new session, or the reason why the list refuses the session.
func (m *Manager) dateLogin(
	ctx context.Context, row sessionstore.Row, authenticated time.Time,
) (rescind.Millis, error) {
	now := time.Now()
	switch {
	case authenticated.IsZero():
		return m.dateAfterLogouts(ctx, row)
	case authenticated.After(now.Add(rescind.MaxClockSkew)):
		return 0, &rescind.InvalidError{Field: "AuthenticatedAt", Problem: "is in the future"}
	case now.Sub(authenticated) >= m.host.Lifetime:
		return 0, &rescind.InvalidError{Field: "AuthenticatedAt", Problem: "is longer ago than the guard's Lifetime"}
	}

	row.LoggedInAt = min(rescind.MillisOf(authenticated), rescind.MillisOf(now))
	err := m.askList(row)
	if isLoggedOut(err) {
		return 0, errSuperseded
	}
	return row.LoggedInAt, err
}

// dateAfterLogouts returns the present time, once no logout covers it. A logout covers its own millisecond, and
// reaches further if the clock of a replica is ahead.
func (m *Manager) dateAfterLogouts(ctx context.Context, row sessionstore.Row) (rescind.Millis, error) {
	for pause := time.Millisecond; ; pause *= 2 {
		row.LoggedInAt = rescind.MillisOf(time.Now())
		if err := m.askList(row); !isLoggedOut(err) {
			return row.LoggedInAt, err
		}
		if pause > maxLoginPause {
			return 0, errTooSoon
		}
		if !retry.Pause(ctx, pause) {
			return 0, ctx.Err()
		}
	}
}

// isLoggedOut reports whether err is due to a revocation, and not to a suspension that is still in effect.
func isLoggedOut(err error) bool {
	return errors.Is(err, token.ErrRevoked) && !errors.Is(err, token.ErrSuspended)
}

// checkUser refuses a user that no token or revocation could name.
func checkUser(user string) error {
	if user == "" || len(user) > rescind.MaxIDLen {
		return &rescind.InvalidError{Field: "user", Problem: fmt.Sprintf("must have 1 to %d bytes", rescind.MaxIDLen)}
	}
	if !utf8.ValidString(user) || strings.Contains(user, "\x00") {
		return &rescind.InvalidError{Field: "user", Problem: "must be valid UTF-8 without a NUL character"}
	}
	return nil
}

// asText returns at most limit bytes of s, as UTF-8 that any database can store and any terminal can show.
func asText(s string, limit int) string {
	var text strings.Builder
	for _, r := range s {
		if unicode.IsControl(r) {
			r = utf8.RuneError
		}
		if text.Len()+utf8.RuneLen(r) > limit {
			break
		}
		text.WriteRune(r)
	}
	return text.String()
}
