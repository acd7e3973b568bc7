package cluster

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"rescind"
	"rescind/follow"
)

// A follower may write only what Revoke allows, regardless of who made the record: nothing that outlives every token,
// and nothing that blocks later logins.
func TestFollowersWriteWithinBounds(t *testing.T) {
	n, err := testOpen(t.Context(), Config{Name: "n", DataDir: t.TempDir(), Logger: quiet, MaxLifetime: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	f := n.followerRequests()
	now := rescind.MillisOf(time.Now())
	digest := n.set.Digest(rescind.Key{Scope: rescind.ScopeSub, Issuer: iss, ID: "u"})
	good := rescind.Record{Digest: digest, IssuedBefore: now, ExpiresAt: now.Add(time.Hour)}
	for name, c := range map[string]struct {
		change func(*rescind.Record)
		field  string
	}{
		"good":             {func(*rescind.Record) {}, ""},
		"for years":        {func(r *rescind.Record) { r.ExpiresAt = now.Add(1000 * time.Hour) }, "expires_at"},
		"expired":          {func(r *rescind.Record) { r.ExpiresAt = now.Add(-time.Hour) }, "expires_at"},
		"of tomorrow":      {func(r *rescind.Record) { r.IssuedBefore = now.Add(24 * time.Hour) }, "issued_before"},
		"of no scope":      {func(r *rescind.Record) { r.Digest = rescind.Digest{} }, "scope"},
		"for any iat ever": {func(r *rescind.Record) { r.IssuedBefore = rescind.Ever }, "issued_before"},
	} {
		r := good
		c.change(&r)
		var invalid *rescind.InvalidError
		err := f.Write(t.Context(), &follow.Write{Record: r}).Err()
		if field := ""; errors.As(err, &invalid) {
			field = invalid.Field
			if field != c.field {
				t.Errorf("%s: refused for %s (%v), want %q", name, field, err, c.field)
			}
		} else if err != nil || c.field != "" {
			t.Errorf("%s: %v, want %q", name, err, c.field)
		}
	}
}

// The node publishes a record's position with the record, not at the next tick, so WaitFor returns at once after
// Revoke.
func TestPositionIsPublishedWithItsRecord(t *testing.T) {
	n := alone(t, followed)
	for i := range 50 {
		receipt := must(n.Revoke(t.Context(), revocationOf(rescind.ScopeJTI, iss, strconv.Itoa(i)), rescind.AckLocal))
		if err := n.WaitFor(t.Context(), receipt.Version); err != nil {
			t.Fatal(err)
		}
	}
	if waits := n.replica.Versions.Waits.Load(); waits > 0 {
		t.Errorf("%d calls of WaitFor had to wait for a record that was already stored", waits)
	}
}

// heartbeatToFollowers returns what n would report to followers, even if it has none.
func heartbeatToFollowers(n *Node) follow.ParentState {
	return (&followerFeed{cfg: n.cfg, state: n.state, store: n.store}).heartbeat()
}
