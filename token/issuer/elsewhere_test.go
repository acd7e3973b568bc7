package issuer

import (
	"testing"

	"rescind"
	"rescind/internal/base/problem"
)

func TestRefusalSaysWhetherALaterLoginEndedTheSession(t *testing.T) {
	for _, only := range []Only{OnePerSubject, OnePerClient} {
		w := newWorld(t, nil)
		want := func(p Pair, reason string) {
			t.Helper()
			_, byCheck := w.verifier.Verify(p.AccessToken)
			if got := problem.ReasonOf(byCheck); got != reason {
				t.Errorf("%v: the reason is %q; want %q", only, got, reason)
			}
		}
		o := LoginOptions{ClientID: "tv", Only: only}
		loggedOut := w.login(t, o)
		must(w.issuer.Logout(t.Context(), must(w.verifier.Verify(loggedOut.AccessToken)), rescind.AckLocal))
		displaced := w.login(t, o)
		current := w.login(t, o)
		want(loggedOut, "revoked")
		want(displaced, "signed_in_elsewhere")
		want(current, "")

		must(w.issuer.LogoutAll(t.Context(), "alice", rescind.AckLocal))
		w.login(t, o)
		want(current, "revoked")
	}
}
