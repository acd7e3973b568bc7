package followers_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"rescind"
	"rescind/cluster"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/natstest"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

type issuingNode interface {
	token.Checker
	token.Revoker
	token.Consumer
}

var signingKeys = sync.OnceValue(func() *signing.KeySet { return must(signing.Generate()) })

// onlyClaimant consumes tokens that nobody else uses, so it may repeat a claim that has timed out. A real issuer must
// take the repeat for a theft, and would end the session.
type onlyClaimant struct{ token.Consumer }

func (c onlyClaimant) Consume(ctx context.Context, t rescind.Token, mode rescind.Mode) error {
	return natstest.DecideAlone(func() error { return c.Consumer.Consume(ctx, t, mode) })
}

// issuerAt returns an issuer on n. strict may be nil.
func issuerAt(t *testing.T, n issuingNode, strict token.Consumer) *issuer.Issuer {
	t.Helper()
	return must(issuer.New(issuer.Config{
		Issuer: "https://auth.example", Keys: signingKeys(), Checker: n, Revoker: n, StrictRefresh: strict, Logger: quiet,
	}))
}

// refreshed logs a user in, refreshes the session n times, and returns all its tokens.
func refreshed(t *testing.T, i *issuer.Issuer, user string, n int) []issuer.Pair {
	t.Helper()
	chain := []issuer.Pair{must(i.Login(patient(t), user, issuer.LoginOptions{}))}
	for k := range n {
		var next issuer.Pair
		_, err := natstest.Decide(func() (err error) {
			next, err = i.Refresh(patient(t), chain[k].RefreshToken)
			return err
		})
		if err != nil {
			t.Fatalf("refresh %d: %v", k+1, err)
		}
		chain = append(chain, next)
	}
	return chain
}

// wantRetryAndReuse checks that the last used token of chain gets its successor again, and that the one before it ends
// the session.
func wantRetryAndReuse(t *testing.T, i *issuer.Issuer, chain []issuer.Pair) {
	t.Helper()
	last := len(chain) - 1
	again, err := i.Refresh(patient(t), chain[last-1].RefreshToken)
	if err != nil || again.RefreshToken != chain[last].RefreshToken {
		t.Errorf("a retry got another successor, or %v", err)
	}
	if _, err := i.Refresh(patient(t), chain[last-2].RefreshToken); !errors.Is(err, token.ErrReused) {
		t.Errorf("an older token: %v", err)
	}
	if _, err := i.Refresh(patient(t), chain[last].RefreshToken); !errors.Is(err, token.ErrRevoked) {
		t.Errorf("the newest token, after a reuse: %v", err)
	}
}

func jetStream(t *testing.T) *cluster.NATS {
	s := must(server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir(), NoSigs: true,
	}))
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(patience) {
		t.Fatal("the NATS server does not start")
	}
	return &cluster.NATS{URL: s.ClientURL()}
}

func TestRefreshLoopLeavesCapacityForLogouts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		store              string
		atFollower, strict bool
		limit              int
	}{
		{"memory", false, false, 2000},
		{"disk", false, false, 20},
		{"disk", true, false, 20},
		{"jetstream", false, true, 20},
		{"jetstream", true, true, 20},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			t.Parallel()
			dir, nats := t.TempDir(), (*cluster.NATS)(nil)
			if c.store == "jetstream" {
				nats = jetStream(t)
			}
			start := func() (*cluster.Node, *issuer.Issuer) {
				member := loneMember(t, func(cfg *cluster.Config) {
					cfg.DataDir, cfg.MaxRevocations, cfg.NATS = dir, c.limit, nats
					switch c.store {
					case "memory":
						cfg.DataDir, cfg.Followers, cfg.Memory = "", nil, &cluster.Memory{}
					case "jetstream":
						cfg.DataDir, cfg.JoinTimeout = "", 50*time.Millisecond
						cfg.SharedLog = &cluster.SharedLog{MaxBytes: 16 << 20, DangerouslyAssumeSync: true}
						cfg.OneTime = &cluster.OneTime{DangerouslyAssumeSync: true}
					}
				})
				var n issuingNode = member
				if c.atFollower {
					n = open(t, nil, member.FollowAddr())
				}
				if c.strict {
					return member, issuerAt(t, n, onlyClaimant{n})
				}
				return member, issuerAt(t, n, nil)
			}
			member, i := start()
			chain := refreshed(t, i, "mallory", c.limit+100)
			before := member.Status()
			if before.Total != 0 || before.Records > 2 {
				t.Errorf("the list has %d revocations and %d records; want the session's counter, and at most the name of "+
					"the buckets", before.Total, before.Records)
			}
			if _, err := i.LogoutAll(patient(t), "alice", rescind.AckDefault); err != nil {
				t.Errorf("another user cannot log out: %v", err)
			}
			if c.store != "memory" {
				member.Close()
				member, i = start()
			}
			wantRetryAndReuse(t, i, chain)
			const ofUser, ofSession = 2, 1
			if added := member.Status().Records - before.Records; added != ofUser+ofSession {
				t.Errorf("the ends of a user and of a session have added %d records", added)
			}
		})
	}
}

func TestSessionIsRefreshedWhileTheListIsFull(t *testing.T) {
	t.Parallel()
	member := loneMember(t, func(c *cluster.Config) { c.MaxRevocations = 1 })
	p := refreshed(t, issuerAt(t, member, nil), "alice", 1)[1]
	if _, err := member.Revoke(patient(t), revocation("one more"), rescind.AckLocal); !errors.Is(err, rescind.ErrFull) {
		t.Fatalf("the list is not full: %v", err)
	}
	for _, n := range []issuingNode{member, open(t, nil, member.FollowAddr())} {
		p = must(issuerAt(t, n, nil).Refresh(patient(t), p.RefreshToken))
	}
}

// A full list cannot store the end of the session. The holder of the newest token must nevertheless lose the session.
func TestReuseStopsRefreshesWhileTheListIsFull(t *testing.T) {
	t.Parallel()
	for _, atFollower := range []bool{false, true} {
		member := loneMember(t, func(c *cluster.Config) { c.MaxRevocations = 1 })
		i := issuerAt(t, member, nil)
		chain, asked := refreshed(t, i, "alice", 2), i
		if atFollower {
			asked = issuerAt(t, open(t, nil, member.FollowAddr()), nil)
		}
		_, err := asked.Refresh(patient(t), chain[0].RefreshToken)
		if !errors.Is(err, token.ErrReused) || !errors.Is(err, rescind.ErrFull) {
			t.Fatalf("an older token: %v", err)
		}
		if _, err := i.Refresh(patient(t), chain[2].RefreshToken); !errors.Is(err, token.ErrReused) {
			t.Errorf("the newest token, after a reuse (at a follower: %v): %v", atFollower, err)
		}
		must(0, member.SetPolicy(cluster.Policy{MaxRevocations: 10}))
		_, err = asked.Refresh(patient(t), chain[0].RefreshToken)
		if n := member.Status().Records; n != 2 || errors.Is(err, rescind.ErrFull) {
			t.Errorf("an older token, once there is room: %v; the session has %d records", err, n)
		}
	}
}

// A watcher would take a counter for the logout of a session.
func TestRefreshesAreNoEvents(t *testing.T) {
	t.Parallel()
	member := loneMember(t, nil)
	child := open(t, nil, member.FollowAddr())
	i := issuerAt(t, child, nil)
	atMember, atChild := member.Watch(t.Context()), child.Watch(t.Context())
	refreshed(t, i, "alice", 2)
	must(i.LogoutAll(patient(t), "alice", rescind.AckDefault))
	for e := range atMember {
		if _, ok := e.Record.Counter(); ok {
			t.Error("the member reports a refresh as a revocation")
		}
		break
	}
	for e := range atChild {
		if _, ok := e.Record.Counter(); ok {
			t.Error("the follower reports a refresh as a revocation")
		}
		break
	}
	if n := member.Status().InForce[rescind.ScopeSID]; n != 0 {
		t.Errorf("the member counts %d logouts of sessions", n)
	}
}

// Two followers are asked at once. If both answer, the slower one has seen the refresh and repeats it.
func TestStrictRefreshHappensOnce(t *testing.T) {
	t.Parallel()
	member := loneMember(t, func(c *cluster.Config) {
		c.NATS, c.OneTime, c.Bootstrap = jetStream(t), &cluster.OneTime{DangerouslyAssumeSync: true}, true
		c.JoinTimeout = 50 * time.Millisecond
	})
	var issuers [2]*issuer.Issuer
	for k := range issuers {
		n := open(t, nil, member.FollowAddr())
		issuers[k] = issuerAt(t, n, n)
	}
	consumed := func() uint64 { return issuers[0].Stats().Refreshed + issuers[1].Stats().Refreshed }

	p := refreshed(t, issuers[0], "alice", 0)[0]
	for range 20 {
		fixtures.Eventually(t, "both followers answer", func() bool {
			before := consumed()
			next, isLate := refreshAtBoth(t, issuers, p)
			if n := consumed() - before; n > 1 || (n == 0 && !isLate) {
				t.Fatalf("one token was consumed %d times", n)
			}
			if isLate { // A claim that has timed out may have won, and then nobody can refresh the session.
				p = refreshed(t, issuers[0], "alice", 0)[0]
				return false
			}
			if next[0].RefreshToken != next[1].RefreshToken {
				t.Fatal("one token has two successors")
			}
			p = next[0]
			return true
		})
	}
}

// refreshAtBoth refreshes p at two issuers at once. Each tries again while the other is using the token. If a node
// misses a deadline, both give up, and isLate is true.
func refreshAtBoth(t *testing.T, issuers [2]*issuer.Issuer, p issuer.Pair) (next [2]issuer.Pair, isLate bool) {
	var hasTimedOut atomic.Bool
	var both sync.WaitGroup
	for k, i := range issuers {
		both.Go(func() {
			var err error
			fixtures.Poll(func() bool {
				next[k], err = i.Refresh(patient(t), p.RefreshToken)
				isContested := err != nil && strings.Contains(err.Error(), "being used on another node")
				if !isContested && isTimeout(err) {
					hasTimedOut.Store(true)
				}
				return !isContested || hasTimedOut.Load()
			})
			if err != nil && !isTimeout(err) {
				t.Error(err)
			}
		})
	}
	both.Wait()
	return next, hasTimedOut.Load()
}

func isTimeout(err error) bool {
	return errors.Is(err, token.ErrUndecided) || errors.Is(err, rescind.ErrUnavailable) ||
		errors.Is(err, rescind.ErrUnconfirmed) || errors.Is(err, context.DeadlineExceeded)
}

// A backup brings a session's counter, and an older backup does not move it back.
func TestReuseIsNoticedAfterARestore(t *testing.T) {
	t.Parallel()
	source, target := loneMember(t, nil), loneMember(t, nil)
	i := issuerAt(t, source, nil)
	chain := refreshed(t, i, "alice", 1)
	var older, newer bytes.Buffer
	must(source.Backup(t.Context(), &older))
	for k := 1; k < 4; k++ {
		chain = append(chain, must(i.Refresh(patient(t), chain[k].RefreshToken)))
	}
	must(source.Backup(t.Context(), &newer))
	must(target.Restore(patient(t), &newer))
	must(target.Restore(patient(t), &older))
	wantRetryAndReuse(t, issuerAt(t, target, nil), chain)
}
