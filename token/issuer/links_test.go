package issuer

import (
	"errors"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/token"
	"rescind/token/internal/tokentest"
)

func (w *world) link(t *testing.T, o OneTimeOptions) string {
	t.Helper()
	return must(w.issuer.OneTime(t.Context(), "alice", o))
}

func (w *world) consume(t *testing.T, raw string) error {
	_, err := w.verifier.Consume(t.Context(), tokentest.NewConsumer(w.node), raw, rescind.Available)
	return err
}

func TestLinkIsNoAccessTokenForOtherLibraries(t *testing.T) {
	w := newWorld(t, nil)
	key := w.config.Keys.Public().Keys[0].Public
	parse := func(raw string) error {
		_, err := jwt.Parse(raw, func(*jwt.Token) (any, error) { return key, nil },
			jwt.WithIssuer(testIssuer), jwt.WithAudience(testAudience), jwt.WithTimeFunc(atEpoch))
		return err
	}
	if err := parse(w.login(t, LoginOptions{}).AccessToken); err != nil {
		t.Fatalf("an access token: %v", err)
	}
	if err := parse(w.link(t, OneTimeOptions{})); !errors.Is(err, jwt.ErrTokenInvalidAudience) {
		t.Errorf("a link: %v", err)
	}
}

func TestLinkKeepsItsAudience(t *testing.T) {
	w := newWorld(t, nil)
	withAPIAudience := must(w.config.Keys.Signer(rescind.MillisOf(w.now)).Sign(token.TypeOneTime, map[string]any{
		"iss": testIssuer, "aud": testAudience, "sub": "alice", "jti": "released",
		"iat": w.now.Unix(), "auth_time": w.now.Unix(), "exp": w.now.Unix() + 60,
	}))
	wantError(t, w.consume(t, withAPIAudience), nil)

	other := w.issuer.Trust()
	other.Audience = []string{"https://other.example"}
	_, err := newVerifier(t, w.node, nil, other).VerifyOneTime(w.link(t, OneTimeOptions{}))
	wantError(t, err, token.ErrAudience)
}

func TestLinksSurviveLoginsButNoLogout(t *testing.T) {
	only := LoginOptions{Only: OnePerSubject}
	revoke := func(key rescind.Key) func(*world, Pair) error {
		return func(w *world, _ Pair) error {
			return errorOf(w.node.Revoke(t.Context(), rescind.Revocation{Key: key}, 0))
		}
	}
	for name, c := range map[string]struct {
		between func(*world, Pair) error
		want    error
	}{
		"nothing":    {func(*world, Pair) error { return nil }, nil},
		"one device": {func(w *world, p Pair) error { return revoke(sessionKey(p))(w, p) }, nil},
		"logout everywhere": {func(w *world, _ Pair) error {
			return errorOf(w.issuer.LogoutAll(t.Context(), "alice", 0))
		}, token.ErrRevoked},
		"password changed": {func(w *world, _ Pair) error {
			return errorOf(w.issuer.PasswordChanged(t.Context(), "alice", time.Time{}, 0))
		}, token.ErrRevoked},
		"password changed, one session kept": {func(w *world, p Pair) error {
			return errorOf(w.issuer.PasswordChangedExcept(t.Context(), "alice", p.SessionID, time.Time{}, 0))
		}, token.ErrRevoked},
		"other devices": {func(w *world, p Pair) error {
			_, _, err := w.issuer.LogoutOthers(t.Context(), p.RefreshToken, RefreshOptions{}, 0)
			return err
		}, token.ErrRevoked},
		"the subject, at the node": {revoke(subjectKey(testIssuer, "alice")), token.ErrRevoked},
		"the issuer":               {revoke(rescind.Key{Scope: rescind.ScopeIss, Issuer: testIssuer}), token.ErrRevoked},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil)
			step := func() { w.now = w.now.Add(time.Second) }
			early, late := w.link(t, OneTimeOptions{}), w.link(t, OneTimeOptions{})
			step()
			first := w.login(t, only)
			step()
			if err := c.between(w, first); err != nil {
				t.Fatal(err)
			}
			wantError(t, w.consume(t, early), c.want)
			step()
			after := w.link(t, OneTimeOptions{})
			for range 2 { // no login revives a link
				step()
				w.login(t, only)
			}
			w.wantEnded(t, true, first)
			wantError(t, w.consume(t, late), c.want)
			wantError(t, w.consume(t, after), nil)
		})
	}
}

func TestLinkOfASessionEndsWhenALoginDisplacesIt(t *testing.T) {
	w := newWorld(t, nil)
	raw := w.link(t, OneTimeOptions{SessionID: w.login(t, LoginOptions{}).SessionID})
	w.login(t, LoginOptions{Only: OnePerSubject})
	wantError(t, w.consume(t, raw), token.ErrRevoked)
}

func sessionKey(p Pair) rescind.Key {
	return rescind.Key{Scope: rescind.ScopeSID, Issuer: testIssuer, ID: p.SessionID}
}
