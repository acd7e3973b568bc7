package guard_test

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

var inCookieToo = guard.Config{TokenFrom: []token.Extractor{token.Bearer, token.FromCookie("jwt")}}

func callWith(handler http.HandlerFunc, header http.Header) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(http.MethodPost, "http://localhost/", nil), httptest.NewRecorder()
	r.Header = header
	handler(w, r)
	return w
}

func TestGuardLogoutByCookies(t *testing.T) {
	withGuard(t, inCookieToo, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		whole, split, other := mint(claims{"sid": "a"}), mint(claims{"sid": "b"}), mint(claims{"sid": "c"})
		chunks := "jwt.0=" + split[:50] + "; jwt.1=" + split[50:]
		both := []string{"jwt=" + whole + "; " + chunks}

		refused := callWith(g.Logout, http.Header{"Cookie": both, "Sec-Fetch-Site": {"cross-site"}})
		want(t, refused, 403, "another site")
		want(t, callWith(me(g), http.Header{"Cookie": {chunks}}), 200, "")

		done := callWith(g.Logout, http.Header{"Cookie": both})
		want(t, done, 200, "")
		if len(refused.Result().Cookies()) != 0 || len(done.Result().Cookies()) != 2*3 { // also as partitioned
			t.Errorf("the refusal sets %v, and the logout %v", refused.Header(), done.Header())
		}
		for _, raw := range []string{whole, split} {
			want(t, callWith(me(g), http.Header{"Authorization": {"Bearer " + other}, "Cookie": {"jwt=" + raw}}), 401, "revoked")
		}
		want(t, call(me(g), "/", other), 200, "")
	})
}

// unconfirming is a node whose peers never confirm a revocation.
type unconfirming struct{ *cluster.Node }

func (n unconfirming) Revoke(ctx context.Context, r rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	receipt, err := n.Node.Revoke(ctx, r, ack)
	return receipt, cmp.Or(err, rescind.ErrUnconfirmed)
}

func TestUnconfirmedLogoutKeepsTheCookieForARetry(t *testing.T) {
	captureLog(t)
	g := newGuard(t, unconfirming{openMember(t, cluster.Config{DataDir: t.TempDir()})}, inCookieToo)
	got := callWith(g.Logout, http.Header{"Cookie": {"jwt=" + mint(claims{"sid": "a"})}})
	if got.Code != http.StatusAccepted || len(got.Result().Cookies()) > 0 {
		t.Errorf("%d with %v", got.Code, got.Header())
	}
}

func TestLargestToken(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		largest, tooLarge := fixtures.LargestToken(func(filler string) string { return mint(claims{"groups": filler}) })
		want(t, call(me(g), "/", tooLarge), 401, "too large")
		want(t, call(g.Logout, "/", tooLarge), 400, "too large")
		want(t, call(me(g), "/", largest), 200, "")
		want(t, call(g.Logout, "/", largest), 200, "")
		want(t, call(me(g), "/", largest), 401, "revoked")
	})
}
