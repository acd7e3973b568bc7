package issuer

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"rescind/token"
	"rescind/token/internal/names"
)

// refreshedByEarlierRelease reports whether a release without counters would refresh the token of p. Those releases
// decode the claim names.SessionAudience into a slice, and refuse the token if that fails.
func (w *world) refreshedByEarlierRelease(p Pair) bool {
	var claims struct {
		Audience []string `json:"urn:rescind:aud"`
	}
	return json.Unmarshal(w.refreshToken(p).Claims(), &claims) == nil
}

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

// A session begins while a node reads no counters, and goes on after the upgrade and after a downgrade. Each of its
// tokens is a retry until its successor is used, and ends the session afterwards.
func TestEveryOlderTokenEndsAnUpgradedSession(t *testing.T) {
	outdated := []bool{true, true, false, false, false, true, false}
	for stolen := range len(outdated) - 1 {
		w := newWorld(t, nil)
		w.node.Outdated = true
		chain := []Pair{w.login(t, LoginOptions{})}
		for k, old := range outdated {
			w.node.Outdated, w.now = old, w.now.Add(time.Minute)
			next := w.refresh(t, chain[k])
			w.retry(t, w.peer(t), chain[k], next)
			if got, want := w.refreshedByEarlierRelease(next), k < 2; got != want {
				t.Fatalf("an earlier release refreshes token %d: %v, want %v", k+1, got, want)
			}
			chain = append(chain, next)
		}
		// Three tokens had no generation. The fourth has a record too, for earlier releases. The rest share one.
		if len(w.node.Records) != 5 {
			t.Errorf("%d records", len(w.node.Records))
		}
		_, err := w.issuer.Refresh(t.Context(), chain[stolen].RefreshToken)
		wantError(t, err, token.ErrReused)
		w.wantEnded(t, true, chain[len(outdated)])
	}
}

// A retry during the upgrade may get a successor of the other form. Its reuse is still noticed.
func TestSuccessorsOfBothFormsAreOneToken(t *testing.T) {
	for _, userIsCounted := range []bool{false, true} {
		w := newWorld(t, nil)
		w.node.Outdated = true
		p := w.login(t, LoginOptions{})
		w.node.Outdated = !userIsCounted
		user := w.refresh(t, p)
		w.node.Outdated = userIsCounted
		thief := w.refresh(t, p)
		w.node.Outdated = !userIsCounted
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
