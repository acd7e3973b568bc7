package token

import (
	"context"
	"errors"
	"net/http"
	"slices"
)

// ClearDeadCookies adds to h, the headers of a refusal of r, the deletion of each cookie whose token can never pass
// again. A page cannot delete an HttpOnly cookie, so an optional route that also serves the login would otherwise
// refuse that browser for ever.
//
// A cookie blocks a login if the route is optional and the cookie is the first place with a token.
func (v *Verifier) ClearDeadCookies(h http.Header, r *http.Request, places Places, optional bool) {
	var dead []string
	for _, place := range places {
		var read []string
		found, _, _ := Places{place}.read(r.WithContext(context.WithValue(r.Context(), cookiesKey{}, &read)))
		mayPass := func(raw string) bool { return !v.isDead(raw, optional) }
		if len(read) > 0 && found.Token != "" && !slices.ContainsFunc(found.All(), mayPass) {
			dead = append(dead, read...)
		}
		optional = optional && found.Token == ""
	}
	clearCookies(h, r, dead, true)
}

// isDead reports whether raw can never again pass a check, even at a refresh route. A token that a rotation has retired
// is dead only once Rotate refuses a repeat. Until then, the browser may have just stored the successor in that cookie.
//
// With blocksLogin, a malformed, forged or expired token is dead too. Otherwise its cookie stays, because the
// application may need that value, and a logout with an expired token still ends the session.
func (v *Verifier) isDead(raw string, blocksLogin bool) bool {
	_, err := v.verify(raw, anyUse)
	if errors.Is(err, ErrRevoked) {
		t, err := v.verify(raw, Inspection{AllowExpired: true, Types: anyUse.types, AnyAudience: true}.options())
		endsForGood := func(f Finding) bool { return f.endsForGood(t) }
		return err == nil && (t.isReplay() || slices.ContainsFunc(v.lookUps(t), endsForGood))
	}
	return errors.Is(err, ErrPredated) ||
		blocksLogin && (errors.Is(err, ErrExpired) || errors.Is(err, ErrSignature) || errors.Is(err, ErrMalformed))
}
