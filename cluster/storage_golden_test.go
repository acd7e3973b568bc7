package cluster

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// goldenDay is when the golden files are written and read, so that nothing in them expires.
var goldenDay = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)

// goldenTokens are each covered by the revocation of one scope.
var goldenTokens = map[rescind.Scope]rescind.Token{
	rescind.ScopeJTI:      {Issuer: iss, ID: "an identifier that is longer than two blocks"},
	rescind.ScopeSID:      {Issuer: iss, Session: "phone"},
	rescind.ScopeSub:      {Issuer: iss, Subject: "alice"},
	rescind.ScopeClientID: {Issuer: iss, ClientID: "app"},
	rescind.ScopeKID:      {Issuer: iss, KeyID: "k1"},
	rescind.ScopeIss:      {Issuer: "https://other.example"},
}

var goldenOneTime = rescind.Token{Issuer: iss, ID: "once", ExpiresAt: rescind.MillisOf(goldenDay.Add(time.Hour))}

// goldenRig starts the first n of three named members in dir, or with n = 1 a node that is alone.
func goldenRig(t *testing.T, dir string, n int, at time.Time, changes ...func(*Config)) *rig {
	began := time.Now()
	r := &rig{t: t, nodes: make([]*Node, n)}
	for i, name := range threeNames[:n] {
		cfg := Config{
			Name: name, DataDir: filepath.Join(dir, name), Key: bytes.Repeat([]byte{7}, 32), Logger: quiet,
			Now: func() time.Time { return at.Add(time.Since(began)) },
		}
		if n > 1 {
			cfg.Members, cfg.Gossip = threeNames, &Gossip{Bind: "127.0.0.1:0"}
		}
		for _, change := range changes {
			change(&cfg)
		}
		r.cfgs = append(r.cfgs, cfg)
		r.start(i)
	}
	for _, n := range r.nodes {
		fixtures.Eventually(t, "ready", n.life.isReady)
	}
	return r
}

// The data directories and the backup of each release are readable. Two of three members become ready only if they also
// understand the stored member configuration.
func TestGoldenFolderAndBackup(t *testing.T) {
	t.Parallel()
	fixtures.GoldenStored(t, func(t *testing.T, dir string) {
		synctest.Test(t, func(t *testing.T) { writeGolden(t, dir) })
	}, func(t *testing.T, dir string) {
		synctest.Test(t, func(t *testing.T) { readGolden(t, dir) })
	})
}

// The start time in a data directory and in a backup stays in effect, and is not replaced by a later one.
func TestGoldenStartTime(t *testing.T) {
	t.Parallel()
	fixtures.GoldenStored(t, func(t *testing.T, dir string) {
		synctest.Test(t, func(t *testing.T) {
			r := goldenRig(t, dir, 1, goldenDay)
			file, _ := backedUp(t, r.nodes[0])
			r.stop(0)
			must(0, os.WriteFile(filepath.Join(dir, "backup"), file, 0o600))
		})
	}, func(t *testing.T, dir string) {
		synctest.Test(t, func(t *testing.T) {
			n := goldenRig(t, dir, 1, goldenDay.Add(10*time.Minute)).nodes[0]
			for issued, want := range map[time.Duration]rescind.Verdict{
				-time.Second: rescind.Predated,
				time.Minute:  rescind.Valid,
			} {
				wantVerdict(t, n, rescind.Token{Issuer: iss, IssuedAt: rescind.MillisOf(goldenDay.Add(issued))}, want)
			}
			if file, _ := backedUp(t, n); listOf(file) != listOf(must(os.ReadFile(dir+"/backup"))) {
				t.Error("a new backup names another list than the stored one")
			}
		})
	})
}

func writeGolden(t *testing.T, dir string) {
	r := goldenRig(t, dir, 3, goldenDay, func(c *Config) { c.EmptyUntil = goldenDay.Add(time.Minute) })
	mustConsume(t, r.nodes[0], goldenOneTime, rescind.Available)
	for scope, token := range goldenTokens {
		key := rescind.Key{Scope: scope, Issuer: token.Issuer}
		if scope != rescind.ScopeIss {
			key.ID = token.Value(scope)
		}
		must(r.nodes[0].Revoke(t.Context(), rescind.Revocation{Key: key}, rescind.AckLocal))
	}
	file, _ := backedUp(t, r.nodes[0])
	for i := range r.nodes {
		r.stop(i)
	}
	must(0, os.WriteFile(filepath.Join(dir, "backup"), file, 0o600))
	must(0, os.RemoveAll(filepath.Join(dir, "n2")))
}

func readGolden(t *testing.T, dir string) {
	later := goldenDay.Add(10 * time.Minute)
	restored := goldenRig(t, t.TempDir(), 1, later).nodes[0]
	if _, err := restored.Restore(t.Context(), bytes.NewReader(must(os.ReadFile(dir+"/backup")))); err != nil {
		t.Fatal(err)
	}
	for from, n := range map[string]*Node{"backup": restored, "data directory": goldenRig(t, dir, 2, later).nodes[0]} {
		for scope, token := range goldenTokens {
			if token.IssuedAt = rescind.MillisOf(goldenDay); n.Check(token) != rescind.Revoked {
				t.Errorf("from the %s, the revocation of scope %v is missing", from, scope)
			}
		}
		unrevoked := rescind.Token{Issuer: iss, Subject: "bob", IssuedAt: rescind.MillisOf(goldenDay)}
		if v := n.Check(unrevoked); from == "data directory" && v != rescind.Valid {
			t.Errorf("after the upgrade, a token from before is %v", v)
		}
		again := rescind.Token{Issuer: iss, Subject: "alice", IssuedAt: rescind.MillisOf(later)}
		if v := n.Check(again); v != rescind.Valid {
			t.Errorf("from the %s, a later login is %v", from, v)
		}
		refuses(t, n, goldenOneTime, rescind.Available, rescind.ErrConsumed)
	}
}
