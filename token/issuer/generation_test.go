package issuer

import (
	"slices"
	"testing"
	"time"

	"rescind/internal/protocol/nodeapi"
	"rescind/token"
	"rescind/token/internal/names"
)

// setCounters lets the issuer see its node with or without counters.
func (w *world) setCounters(hasCounters bool) {
	w.issuer.node = nodeapi.Adapt(w.issuer.config.Checker)
	if !hasCounters {
		w.issuer.node = withoutCounters(w.issuer.config.Checker)
	}
}

// withoutCounters hides that checker is one of Rescind's own nodes. Only those are known to store counters.
func withoutCounters(checker token.Checker) *nodeapi.Adapter {
	return nodeapi.Adapt(struct{ token.PeersChecker }{checker.(token.PeersChecker)})
}

func (w *world) hasGeneration(p Pair) bool { return w.refreshToken(p).Claim(names.Generation) != nil }

func TestASessionHasOneRecord(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.Audience = []string{testAudience, "other"} })
	p := w.login(t, LoginOptions{Audience: []string{testAudience}})
	for range 50 {
		w.now = w.now.Add(time.Hour)
		p = w.refresh(t, p)
	}
	if len(w.node.Records) != 1 {
		t.Errorf("%d records", len(w.node.Records))
	}
	access := must(w.verifier.Verify(p.AccessToken))
	var claims map[string]any
	if err := access.Decode(&claims); err != nil || claims[names.Generation] != nil {
		t.Errorf("the access token has the claims %v, %v", claims, err)
	}
	if !slices.Equal(access.Audience, []string{testAudience}) {
		t.Errorf("the audience has become %q", access.Audience)
	}
}

// A session begins on a node without counters, and goes on at nodes with and without them. Each of its
// tokens is a retry until its successor is used, and ends the session afterwards.
func TestEveryOlderTokenEndsAnUpgradedSession(t *testing.T) {
	hasCounters := []bool{false, false, true, true, true, false, true}
	for stolen := range len(hasCounters) - 1 {
		w := newWorld(t, nil)
		w.setCounters(false)
		chain := []Pair{w.login(t, LoginOptions{})}
		for k, has := range hasCounters {
			w.setCounters(has)
			w.now = w.now.Add(time.Minute)
			next := w.refresh(t, chain[k])
			peer := w.peer(t)
			peer.node = w.issuer.node
			w.retry(t, peer, chain[k], next)
			if got, want := w.hasGeneration(next), k >= 2; got != want {
				t.Fatalf("token %d has a generation: %v, want %v", k+1, got, want)
			}
			chain = append(chain, next)
		}
		// Three tokens had no generation. The fourth has a record too. The rest share one.
		if len(w.node.Records) != 5 {
			t.Errorf("%d records", len(w.node.Records))
		}
		_, err := w.issuer.Refresh(t.Context(), chain[stolen].RefreshToken)
		wantError(t, err, token.ErrReused)
		w.wantEnded(t, true, chain[len(hasCounters)])
	}
}

// A retry during the upgrade may get a successor of the other form. Its reuse is still noticed.
func TestSuccessorsOfBothFormsAreOneToken(t *testing.T) {
	for _, userIsCounted := range []bool{false, true} {
		w := newWorld(t, nil)
		w.setCounters(false)
		p := w.login(t, LoginOptions{})
		w.setCounters(userIsCounted)
		user := w.refresh(t, p)
		w.setCounters(!userIsCounted)
		thief := w.refresh(t, p)
		w.setCounters(userIsCounted)
		w.refresh(t, w.refresh(t, user))
		_, err := w.issuer.Refresh(t.Context(), thief.RefreshToken)
		wantError(t, err, token.ErrReused)
	}
}

// A thief has refreshed further at a node that this one has not reached. That must not end the session which is kept.
func TestKeptSessionOutrunsUnknownRefreshes(t *testing.T) {
	w := newWorld(t, nil)
	p := w.login(t, LoginOptions{})
	c := w.config
	cutOff := newNode(c.Now)
	c.Checker, c.Revoker = cutOff, cutOff
	there, stolen := must(New(c)), p
	for range 5 {
		stolen = must(there.Refresh(t.Context(), stolen.RefreshToken))
	}
	kept := must(pairOf(w.issuer.LogoutOthers(t.Context(), p.RefreshToken, RefreshOptions{}, 0)))
	for key, r := range cutOff.Records {
		w.node.Records[key] = w.node.Records[key].Join(r)
	}
	_, err := w.issuer.Refresh(t.Context(), stolen.RefreshToken)
	wantError(t, err, token.ErrRevoked)
	w.wantEnded(t, false, w.refresh(t, w.refresh(t, kept)))
}

func TestGenerationsEnd(t *testing.T) {
	w := newWorld(t, nil)
	var claims map[string]any
	must(0, w.refreshToken(w.login(t, LoginOptions{})).Decode(&claims))
	withGeneration := func(n int) Pair {
		claims[names.Generation] = map[string]int{"n": n}
		return Pair{RefreshToken: must(w.config.Keys.Signer(0).Sign(token.TypeRefresh, claims))}
	}
	const last = 7<<22 - 2
	_, err := w.issuer.Refresh(t.Context(), w.refresh(t, withGeneration(last-1)).RefreshToken)
	wantError(t, err, token.ErrExpired)
	for _, n := range []int{-1, 0, last + 1} {
		_, err := w.issuer.Refresh(t.Context(), withGeneration(n).RefreshToken)
		wantError(t, err, token.ErrClaims)
	}
}
