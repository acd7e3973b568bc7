package followers_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/filter"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/internal/network/seal"
	"rescind/internal/protocol/keys"
	"rescind/internal/storage/backup"
	"rescind/internal/testing/fixtures"
)

var legacySecret = bytes.Repeat([]byte{7}, 32)

// legacyNode is what members and followers have in common.
type legacyNode interface {
	Check(rescind.Token) rescind.Verdict
	Consume(context.Context, rescind.Token, rescind.Mode) error
	WatchToken(rescind.Token, func()) func()
}

// firstReleaseBackup returns a backup in the form of release 0.1, in which used has been consumed
// and the subject of revoked has been logged out.
func firstReleaseBackup(t *testing.T, used, revoked rescind.Token) *bytes.Buffer {
	key, set, file := keys.OfLegacyDigests(legacySecret, "c"), filter.New(filter.Options{}), new(bytes.Buffer)
	set.SetLegacyKey(key)
	jti, _ := set.LegacyDigest(rescind.Key{Scope: rescind.ScopeJTI, Issuer: used.Issuer, ID: used.ID})
	sub, _ := set.LegacyDigest(rescind.Key{Scope: rescind.ScopeSub, Issuer: revoked.Issuer, ID: revoked.Subject})
	set.Merge(rescind.Record{Digest: jti, IssuedBefore: rescind.Use{At: 1}.IssuedBefore(), ExpiresAt: used.ExpiresAt})
	set.Merge(rescind.Record{Digest: sub, IssuedBefore: revoked.IssuedAt, ExpiresAt: revoked.ExpiresAt})
	sealer, err := seal.NewSealer(keys.Derive(legacySecret, "backup"), "c")
	if err != nil {
		t.Fatal(err)
	}
	w, err := backup.NewWriter(file, sealer, backup.Options{KeyCheck: keys.Check(key)})
	if err == nil {
		_, err = w.WriteSet(t.Context(), set, used.IssuedAt)
	}
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func openLegacyMember(t *testing.T) *cluster.Node {
	n, err := cluster.Open(t.Context(), cluster.Config{
		Drivers: drivers.All,
		Cluster: "c", Name: "member", Key: legacySecret, DataDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler),
		Followers:  &cluster.Followers{Listen: "127.0.0.1:0"},
		EmptyUntil: fixtures.EmptyUntil(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

func openLegacyFollower(t *testing.T, parent string) *follower.Node {
	n, err := follower.Open(t.Context(), follower.Config{
		Parents: []string{parent}, Key: stream.DeriveKeys(legacySecret, "c").RelayText(), Listen: "127.0.0.1:0",
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

// TestLegacyRecordsArriveWhileRunning restores a backup of release 0.1 under a running member,
// relay and follower, and then restores the backups that the member and the follower write.
func TestLegacyRecordsArriveWhileRunning(t *testing.T) {
	t.Parallel()
	now := rescind.MillisOf(time.Now())
	used := rescind.Token{Issuer: "i", ID: "used", IssuedAt: now, ExpiresAt: now.Add(time.Hour)}
	revoked := rescind.Token{Issuer: "i", ID: "other", Subject: "alice", IssuedAt: now, ExpiresAt: now.Add(time.Hour)}
	check := func(name string, n legacyNode) {
		t.Helper()
		if n.Check(used) != rescind.Revoked || n.Check(revoked) != rescind.Revoked {
			t.Errorf("%s: the verdicts are %v and %v", name, n.Check(used), n.Check(revoked))
		}
		if err := n.Consume(patient(t), used, rescind.Available); !errors.Is(err, rescind.ErrConsumed) {
			t.Errorf("%s: the second use gives %v", name, err)
		}
	}
	member := openLegacyMember(t)
	relay := openLegacyFollower(t, member.FollowAddr())
	leaf := openLegacyFollower(t, relay.FollowAddr())
	nodes, fired := map[string]legacyNode{"member": member, "relay": relay, "follower": leaf}, make(chan string, 6)
	for name, n := range nodes {
		defer n.WatchToken(used, func() { fired <- name })()
		defer n.WatchToken(revoked, func() { fired <- name })()
	}
	if _, err := member.Restore(patient(t), firstReleaseBackup(t, used, revoked)); err != nil {
		t.Fatal(err)
	}
	for range cap(fired) {
		select {
		case <-fired:
		case <-time.After(patience):
			t.Fatal("a watch has not fired")
		}
	}
	for name, n := range nodes {
		check(name, n)
	}

	var ofMember, ofFollower bytes.Buffer
	_, err := member.Backup(t.Context(), &ofMember)
	_, other := leaf.Backup(t.Context(), &ofFollower)
	if err := errors.Join(err, other); err != nil {
		t.Fatal(err)
	}
	for version, file := range map[byte]*bytes.Buffer{3: &ofMember, 4: &ofFollower} {
		if got := file.Bytes()[len("rescind\n")]; got != version {
			t.Errorf("the backup has version %d, want %d", got, version)
		}
		restored := openLegacyMember(t)
		if _, err := restored.Restore(patient(t), file); err != nil {
			t.Fatal(err)
		}
		check("restored member", restored)
	}
}
