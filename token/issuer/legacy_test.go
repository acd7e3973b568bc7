package issuer

import (
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
	"rescind/token"
)

// upgraded is a node whose revocations by jti were all stored by release 0.1.
type upgraded struct{ *node }

func (u upgraded) Explain(t rescind.Token) []rescind.Finding {
	findings := u.node.Explain(t)
	findings[0].Record.Digest = recordfmt.ToLegacy(findings[0].Record.Digest)
	return findings
}

func TestReplayOfATokenThatTheFirstReleaseConsumed(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.Checker = upgraded{c.Checker.(*node)} })
	p := w.login(t, LoginOptions{})
	use := must(w.verifier.VerifyToRevoke(p.RefreshToken, token.Inspection{Types: []string{token.TypeRefresh}})).This()
	use.IssuedBefore = w.now
	w.node.MustRevoke(t, use)

	_, err := w.issuer.Refresh(t.Context(), p.RefreshToken)
	wantError(t, err, token.ErrRevoked)
	_, err = w.verifier.Verify(p.AccessToken)
	wantError(t, err, nil)

	w.now = w.now.Add(DefaultRetryGrace + time.Second)
	_, err = w.issuer.Refresh(t.Context(), p.RefreshToken)
	wantError(t, err, token.ErrReused)
	_, err = w.verifier.Verify(p.AccessToken)
	wantError(t, err, token.ErrRevoked)
}
