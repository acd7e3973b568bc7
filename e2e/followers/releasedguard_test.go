package followers_test

import (
	"bytes"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/guard"
	"rescind/internal/testing/recorded"
	"rescind/token"
)

// These tests read what a released guard has stored. .ci/recorder/guard.go and .ci/recorder/sessions.go describe the
// tokens.

// eachStore runs test with a member on each recorded store whose entry has the given prefix. lifetime is the
// MaxLifetime of that member. writer names the recorded member that has written the entry.
func (r *recording) eachStore(
	prefix string, lifetime time.Duration, test func(r *recording, member *cluster.Node, writer string),
) {
	for entry, writer := range map[string]string{
		"data": "disk", "backup": "disk", "memory-backup": "memory", "shared-log": "shared-log",
	} {
		r.t.Run(entry, func(t *testing.T) {
			r := &recording{Recording: r.Recording, t: t}
			var cfg cluster.Config
			switch entry {
			case "data":
				cfg.DataDir = r.Path(prefix + entry)
			case "shared-log":
				cfg = r.sharedLog(prefix + entry)
			default:
				cfg = r.firstDeployment()
			}
			cfg.MaxLifetime = lifetime
			member := r.member(cfg)
			if entry == "backup" || entry == "memory-backup" {
				r.restore(member, prefix+entry)
			}
			test(r, member, writer)
		})
	}
}

// eachGuardStore runs test with a member on each store that a released guard has written to. lifetime is the
// MaxLifetime of that member.
func eachGuardStore(t *testing.T, lifetime time.Duration, test func(*recording, *cluster.Node, recorded.GuardTokens)) {
	eachRelease(t, func(_ *testing.T, r *recording) {
		if !r.HasGuard {
			return
		}
		r.eachStore("", lifetime, func(r *recording, member *cluster.Node, writer string) {
			test(r, member, r.GuardTokens(r.t, writer))
		})
	})
}

// withCopyInBubble runs test with a copy of the member's list, on a virtual clock that a guard reads too.
func (r *recording) withCopyInBubble(member *cluster.Node, test func(*testing.T, *cluster.Node)) {
	var backup bytes.Buffer
	must(member.Backup(r.t.Context(), &backup))
	r.InBubble(r.t, func(t *testing.T, _ *recorded.Recording) {
		test(t, restoreInMemory(t, backup.Bytes()))
	})
}

// restoreInMemory returns a member in memory that holds the list of a backup.
func restoreInMemory(t *testing.T, backup []byte) *cluster.Node {
	node := must(cluster.Open(t.Context(), cluster.Config{
		Drivers: drivers.All,
		Key:     recorded.Key, Memory: &cluster.Memory{EmptyUntil: time.Now().Add(time.Hour)}, Logger: quiet,
	}))
	t.Cleanup(func() { node.Close() })
	must(node.Restore(t.Context(), bytes.NewReader(backup)))
	return node
}

func TestReleasedGuardRecords(t *testing.T) {
	eachGuardStore(t, 0, func(r *recording, member *cluster.Node, tokens recorded.GuardTokens) {
		for name, n := range r.withFollower(member) {
			r.WantGuardRecords(r.t, name, n, tokens)
		}
	})
}

func TestReleasedRotationsStayRetired(t *testing.T) {
	eachGuardStore(t, 0, func(r *recording, member *cluster.Node, tokens recorded.GuardTokens) {
		r.withCopyInBubble(member, func(t *testing.T, node *cluster.Node) { recorded.WantRetired(t, node, tokens) })
	})
}

func TestReleasedSessionsGoOn(t *testing.T) {
	eachRelease(t, func(_ *testing.T, r *recording) {
		if !r.HasSessions {
			return
		}
		r.eachStore("sessions/", 0, func(r *recording, member *cluster.Node, writer string) {
			sessions := r.Sessions(r.t, writer)
			for name, n := range r.withFollower(member) {
				r.WantSessionCounters(r.t, name, n, sessions)
			}
			r.withCopyInBubble(member, func(t *testing.T, node *cluster.Node) {
				recorded.WantSessionsToGoOn(t, node, sessions)
			})
		})
	})
}

func TestReleasedLifetimeRecord(t *testing.T) {
	eachGuardStore(t, time.Minute, func(r *recording, member *cluster.Node, _ recorded.GuardTokens) {
		if got := member.Retention(); got != recorded.Lifetime {
			r.t.Errorf("after a lower lifetime is set, logouts last for %v, want %v", got, recorded.Lifetime)
		}
	})
}

// The buckets alone keep the links that UseOnce has consumed.
func TestReleasedUsesOfGuard(t *testing.T) {
	eachRelease(t, func(t *testing.T, r *recording) {
		if !r.HasGuard {
			return
		}
		cfg := r.strict("buckets")
		cfg.EmptyUntil = r.Now().Add(time.Hour)
		member := r.member(cfg)
		r.wantStrictUses(member) // This waits until the buckets answer.
		v, admit := r.Verifier(t, member), func(*token.Verified) error { return nil }
		for i, claims := range r.GuardTokens(t, "disk").OwnUsed {
			err := v.VerifiedByApp(guard.DefaultIssuer, claims).Consume(t.Context(), member, rescind.Strict, admit)
			if !recorded.IsRefusal(err, token.ErrConsumed, claims) {
				t.Errorf("a second use of link %d returns %v", i, err)
			}
		}
	})
}
