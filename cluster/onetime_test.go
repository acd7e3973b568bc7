package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/internal/network/embedded"
	"rescind/internal/testing/fixtures"
)

func oneTimeToken(id string) rescind.Token {
	return rescind.Token{
		Issuer: iss, ID: id, Session: "session of " + id, Subject: "alice",
		IssuedAt: rescind.MillisOf(time.Now()), ExpiresAt: rescind.MillisOf(time.Now().Add(time.Hour)),
	}
}

func mustConsume(t *testing.T, n *Node, token rescind.Token, mode rescind.Mode) {
	t.Helper()
	if err := n.Consume(t.Context(), token, mode); err != nil {
		t.Fatalf("first use: %v", err)
	}
}

func refuses(t *testing.T, n *Node, token rescind.Token, mode rescind.Mode, want error) {
	t.Helper()
	if err := n.Consume(t.Context(), token, mode); !errors.Is(err, want) {
		t.Fatalf("%v, want %v", err, want)
	}
}

// A used token is a revoked token: on this node at once, on others when the use
// arrives, and after a restart.
func TestUsedTokenIsRefused(t *testing.T) { inVirtualTime(t, testUsedTokenIsRefused) }

func testUsedTokenIsRefused(t *testing.T) {
	r := newRig(t, 2, true, false)
	token := oneTimeToken("link")
	mustConsume(t, r.nodes[0], token, rescind.Available)
	refuses(t, r.nodes[0], token, rescind.Available, rescind.ErrConsumed)
	if v := r.nodes[0].Check(token); v != rescind.Revoked {
		t.Errorf("a used token is %v", v)
	}
	fixtures.Eventually(t, "the use at the other node", func() bool { return r.nodes[1].Check(token) == rescind.Revoked })
	refuses(t, r.nodes[1], token, rescind.Available, rescind.ErrConsumed)
	r.stop(0)
	again := r.start(0)
	fixtures.Eventually(t, "ready", again.life.isReady)
	refuses(t, again, token, rescind.Available, rescind.ErrConsumed)
	for _, n := range r.nodes {
		if d := n.Status().Counters.DoubleUses; d != 0 {
			t.Errorf("%d double uses where there was none", d)
		}
	}
}

func TestConsumeRefuses(t *testing.T) { inVirtualTime(t, testConsumeRefuses) }

func testConsumeRefuses(t *testing.T) {
	r := newRig(t, 1, false, false)
	n := r.nodes[0]
	revoked := oneTimeToken("revoked")
	for _, key := range []rescind.Key{
		{Scope: rescind.ScopeJTI, Issuer: iss, ID: "revoked"},
		{Scope: rescind.ScopeSID, Issuer: iss, ID: "session of logged out"},
	} {
		if _, err := n.Revoke(t.Context(), rescind.Revocation{Key: key}, rescind.AckLocal); err != nil {
			t.Fatal(err)
		}
	}
	refuses(t, n, revoked, rescind.Available, rescind.ErrRevoked)
	refuses(t, n, oneTimeToken("logged out"), rescind.Available, rescind.ErrRevoked)
	refuses(t, n, oneTimeToken("x"), rescind.Strict, rescind.ErrStrictOff)
	for name, change := range map[string]func(*rescind.Token){
		"no name":       func(t *rescind.Token) { t.ID = "" },
		"no issuer":     func(t *rescind.Token) { t.Issuer = "" },
		"expired":       func(t *rescind.Token) { t.ExpiresAt = rescind.MillisOf(time.Now().Add(-time.Hour)) },
		"beyond limits": func(t *rescind.Token) { t.ExpiresAt = rescind.MillisOf(time.Now().Add(1000 * time.Hour)) },
	} {
		token := oneTimeToken(name)
		change(&token)
		err := n.Consume(t.Context(), token, rescind.Available)
		if _, invalid := errors.AsType[*rescind.InvalidError](err); !invalid {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := n.Consume(t.Context(), oneTimeToken("y"), 0); err == nil {
		t.Error("the zero Mode is accepted")
	}
}

// Of many callers on one node, one wins.
func TestOneWinnerOnOneNode(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, false, false)
	token := oneTimeToken("race")
	var wg sync.WaitGroup
	errs := make(chan error, 50)
	for range cap(errs) {
		wg.Go(func() { errs <- r.nodes[0].Consume(t.Context(), token, rescind.Available) })
	}
	wg.Wait()
	close(errs)
	won := 0
	for err := range errs {
		if err == nil {
			won++
		} else if !errors.Is(err, rescind.ErrConsumed) {
			t.Error(err)
		}
	}
	if won != 1 {
		t.Errorf("%d winners", won)
	}
}

// doubles collects what nodes report.
type doubles struct {
	mu     sync.Mutex
	events []DoubleUse
}

func (d *doubles) add(e DoubleUse) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.events = append(d.events, e)
}

func (d *doubles) all() []DoubleUse {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append([]DoubleUse(nil), d.events...)
}

// Two concurrent uses are detected when their records meet. Both nodes report that once, however often the records
// arrive again, and the session ends.
func TestDoubleUseIsDetected(t *testing.T) { inVirtualTime(t, testDoubleUseIsDetected) }

func testDoubleUseIsDetected(t *testing.T) {
	var reported doubles
	r := newRigWith(t, 3, false, true, func(c *Config) {
		c.RevokeDoubleUsed, c.OnDoubleUse = true, reported.add
	})
	r.nats.Shutdown()
	token := oneTimeToken("double")
	mustConsume(t, r.nodes[0], token, rescind.Available)
	fixtures.Eventually(t, "a later millisecond", func() bool { return rescind.MillisOf(time.Now()) > token.IssuedAt+2 })
	mustConsume(t, r.nodes[1], token, rescind.Available)
	mustConsume(t, r.nodes[1], oneTimeToken("single"), rescind.Available)
	r.restartNATS()

	sibling := oneTimeToken("sibling")
	sibling.Session = token.Session
	for i, n := range r.nodes {
		fixtures.Eventually(t, "the session's end", func() bool { return n.Check(sibling) == rescind.Revoked })
		fixtures.Eventually(t, "both uses", func() bool {
			return n.Check(oneTimeToken("single")) == rescind.Revoked || i == 1
		})
	}
	fixtures.Eventually(t, "both reports", func() bool { return len(reported.all()) >= 2 })
	for _, e := range reported.all() {
		if e.First.Node != "n0" || e.Second.Node != "n1" || !e.First.At.Before(e.Second.At) || !e.SessionEnded {
			t.Errorf("reported %+v", e)
		}
	}
	// Deliver the same uses again, as a repair or a snapshot would.
	for _, n := range r.nodes {
		for _, m := range r.nodes[:2] {
			record, use, err := useOf(m, &token, reported.all()[0].First.At)
			if err != nil {
				t.Fatal(err)
			}
			if m == r.nodes[1] {
				use.At = rescind.MillisOf(reported.all()[0].Second.At)
				record.IssuedBefore = use.IssuedBefore()
			}
			n.records.merge(record)
		}
	}
	for i, n := range r.nodes {
		n.records.uses.mu.Lock()
		own, _ := n.records.uses.own.Get(must(digestOf(n, &token)))
		if i < 2 && len(own.conflicts) != 1 || i == 2 && own != nil {
			t.Errorf("node %d has met %+v", i, own)
		}
		n.records.uses.mu.Unlock()
	}
	var total uint64
	for _, n := range r.nodes {
		total += n.Status().Counters.DoubleUses
	}
	if total != 1 {
		t.Errorf("%d uses too many were counted, want 1", total)
	}
}

// useOf returns a use of token on n at the given time, and the record of that use.
func useOf(n *Node, token *rescind.Token, at time.Time) (rescind.Record, rescind.Use, error) {
	use := n.oneTime.useAt(at)
	record, err := n.replica.UseRecord(token, use)
	return record, use, err
}

func digestOf(n *Node, token *rescind.Token) (rescind.Digest, error) {
	record, _, err := useOf(n, token, time.Now())
	return record.Digest, err
}

// Two nodes that first meet after one of them has restarted detect it too.
func TestDoubleUseFromBeforeARestart(t *testing.T) { inVirtualTime(t, testDoubleUseFromBeforeARestart) }

func testDoubleUseFromBeforeARestart(t *testing.T) {
	var reported doubles
	r := &rig{t: t, dir: t.TempDir()}
	token := oneTimeToken("apart")
	for i, name := range []string{"a", "b"} {
		r.cfgs = append(r.cfgs, Config{
			Name: name, DataDir: filepath.Join(r.dir, name), Logger: quiet, OnDoubleUse: reported.add,
			Gossip: &Gossip{Bind: "127.0.0.1:0"}, JoinTimeout: 10 * time.Millisecond, EmptyUntil: fixtures.EmptyUntil(),
		})
		r.nodes = append(r.nodes, nil)
		if i == 0 {
			r.start(0)
		}
	}
	fixtures.Eventually(t, "ready", r.nodes[0].life.isReady)
	mustConsume(t, r.nodes[0], token, rescind.Available)
	r.stop(0)
	alone := r.start(1)
	fixtures.Eventually(t, "ready", alone.life.isReady)
	mustConsume(t, alone, token, rescind.Available)
	r.start(0) // joins b
	fixtures.Eventually(t, "a report", func() bool { return len(reported.all()) > 0 })
	if e := reported.all()[0]; e.First.Node != "a" || e.Second.Node != "b" {
		t.Errorf("reported %+v", e)
	}
}

func strictRig(t *testing.T, nodes int) *rig {
	t.Helper()
	server := startJetStream(t, freeAddr(t), t.TempDir())
	return newRigWith(t, nodes, true, false, func(c *Config) {
		c.NATS, c.OneTime = &NATS{URL: server.ClientURL()}, &OneTime{Buckets: 2}
	})
}

// All requests arrive at once, so most of them pass the limit while the others still wait for JetStream.
func TestStrictUsesLeaveCapacityForLogouts(t *testing.T) {
	inVirtualTimeWithNATS(t, testStrictUsesLeaveCapacityForLogouts)
}

func testStrictUsesLeaveCapacityForLogouts(t *testing.T) {
	r := strictRig(t, 2)
	n := r.nodes[0]
	firstUse := func(id string) error { return n.Consume(t.Context(), oneTimeToken(id), rescind.Strict) }
	n.set.SetLimits(20, 0)
	if err := firstUse("first"); err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	errs := make([]error, 40)
	for i := range errs {
		wg.Go(func() { errs[i] = firstUse(fmt.Sprint(i)) })
	}
	wg.Wait()
	if _, err := n.Revoke(t.Context(), logoutOf("t"), rescind.AckLocal); err != nil {
		t.Fatalf("a logout with %d records in the list: %v", n.set.Len(), err)
	}
	refuses(t, n, oneTimeToken("first"), rescind.Strict, rescind.ErrConsumed)
	n.set.SetLimits(100, 0)
	for i, err := range errs {
		if errors.Is(err, rescind.ErrFull) { // The refusal has not consumed the token.
			err = firstUse(fmt.Sprint(i))
		}
		if err != nil {
			t.Error(err)
		}
	}
	r.stop(1) // An anti-entropy round would bring the swept records back.
	if sweepIn(n, 2*time.Hour); n.set.Len() != 1 {
		t.Fatalf("%d records remain, want the logout", n.set.Len())
	}
	n.set.SetLimits(3, 0) // Expired uses give their share back.
	mustConsume(t, n, oneTimeToken("last"), rescind.Available)
}

func TestStrictHasOneWinner(t *testing.T) { inVirtualTimeWithNATS(t, testStrictHasOneWinner) }

func testStrictHasOneWinner(t *testing.T) {
	r := strictRig(t, 3)
	const tokens = 20
	won := make([]int, tokens)
	var mu sync.Mutex
	var wg sync.WaitGroup
	for i := range tokens {
		token := oneTimeToken(string(rune('a' + i)))
		for _, n := range r.nodes {
			wg.Go(func() {
				err := n.Consume(t.Context(), token, rescind.Strict)
				mu.Lock()
				defer mu.Unlock()
				if err == nil {
					won[i]++
				} else if !errors.Is(err, rescind.ErrConsumed) {
					t.Error(err)
				}
			})
		}
	}
	wg.Wait()
	for i, w := range won {
		if w != 1 {
			t.Errorf("token %d has %d winners", i, w)
		}
	}
	for _, n := range r.nodes {
		fixtures.Eventually(t, "all uses", func() bool { return n.Status().Revocations[rescind.ScopeJTI] == tokens })
		refuses(t, n, oneTimeToken("a"), rescind.Strict, rescind.ErrConsumed)
		if d := n.Status().Counters.DoubleUses; d != 0 {
			t.Errorf("%d double uses", d)
		}
	}
}

// Nodes that use two separate stores let no token be used twice, and report why.
func TestTwoServersThatAreNoCluster(t *testing.T) {
	inVirtualTimeWithNATS(t, testTwoServersThatAreNoCluster)
}

func testTwoServersThatAreNoCluster(t *testing.T) {
	var urls []string
	for range 2 {
		urls = append(urls, startJetStream(t, freeAddr(t), t.TempDir()).ClientURL())
	}
	r := newRigWith(t, 2, true, false, func(c *Config) {
		c.NATS, c.OneTime = &NATS{URL: urls[0]}, &OneTime{Buckets: 2}
		urls = append(urls[1:], urls[0])
		time.Sleep(time.Millisecond) // Stores differ by their time of creation, and a start takes no virtual time.
	})
	fixtures.Eventually(t, "members", func() bool {
		return len(r.nodes[0].state.ackMembers()) == 1 && len(r.nodes[1].state.ackMembers()) == 1
	})
	told := false
	for i := range 40 {
		token, won := oneTimeToken(fmt.Sprint("token", i)), 0
		for k := range r.nodes { // ask each node first in turn, because the other may already know of the use
			err := r.nodes[(i+k)%2].Consume(t.Context(), token, rescind.Strict)
			switch {
			case err == nil:
				won++
			case errors.Is(err, rescind.ErrUndecided):
				told = told || strings.Contains(err.Error(), "a different JetStream store")
			case !errors.Is(err, rescind.ErrConsumed):
				t.Error(err)
			}
		}
		if won > 1 {
			t.Errorf("token %d was used %d times", i, won)
		}
	}
	if !told {
		t.Error("nobody says that there are two stores")
	}
}

// Without the shared store nobody wins, and revocations go on.
func TestStrictFailsClosed(t *testing.T) { inVirtualTime(t, testStrictFailsClosed) }

func testStrictFailsClosed(t *testing.T) {
	n, err := testOpen(t.Context(), Config{
		Name: "a", DataDir: t.TempDir(), Logger: quiet, JoinTimeout: 10 * time.Millisecond, Bootstrap: true,
		NATS: &NATS{URL: "nats://127.0.0.1:1"}, OneTime: &OneTime{},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := n.Consume(ctx, oneTimeToken("x"), rescind.Strict); !errors.Is(err, rescind.ErrUndecided) {
		t.Fatal(err)
	}
	mustConsume(t, n, oneTimeToken("x"), rescind.Available)
	if got := n.Status().Counters.ConsumeUndecided; got != 1 {
		t.Errorf("%d undecided", got)
	}
}

func TestOneTimeNeedsOneStore(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]Config{
		"no NATS":           {Gossip: &Gossip{Bind: "127.0.0.1:0"}},
		"each its own NATS": {Gossip: &Gossip{Bind: "127.0.0.1:0"}, NATS: &NATS{Embed: embedded.At("127.0.0.1:0")}},
		"two replicas":      {NATS: &NATS{URL: "nats://127.0.0.1:1"}, OneTime: &OneTime{Replicas: 2}},
		"too many buckets":  {NATS: &NATS{URL: "nats://127.0.0.1:1"}, OneTime: &OneTime{Buckets: 65}},
	} {
		c.DataDir, c.Logger = t.TempDir(), quiet
		if c.OneTime == nil {
			c.OneTime = &OneTime{}
		}
		if n, err := testStart(c); err == nil {
			t.Errorf("%s: started", name)
			n.Close()
		}
	}
}

// A node that embeds the server keeps the claims in its own data directory.
func TestStrictEmbedded(t *testing.T) { inVirtualTimeWithNATS(t, testStrictEmbedded) }

func testStrictEmbedded(t *testing.T) {
	dir := t.TempDir()
	token := oneTimeToken("kept")
	for i := range 2 {
		n, err := testOpen(t.Context(), Config{
			Name: "alone", DataDir: dir, Logger: quiet, JoinTimeout: 10 * time.Millisecond,
			NATS: &NATS{Embed: embeddedInProcess{t: t}}, OneTime: &OneTime{Buckets: 2},
			EmptyUntil: time.Now().Add(time.Hour),
		})
		if err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			mustConsume(t, n, token, rescind.Strict)
		} else {
			refuses(t, n, token, rescind.Strict, rescind.ErrConsumed)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// anotherUse is a use of the token on another node, as it arrives.
func anotherUse(t *testing.T, n *Node, token rescind.Token) rescind.Record {
	t.Helper()
	record, use, err := useOf(n, &token, time.Now().Add(-time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	use.Node++
	record.IssuedBefore = use.IssuedBefore()
	return record
}

func siblingOf(token rescind.Token) rescind.Token {
	sibling := oneTimeToken("sibling of " + token.ID)
	sibling.Session = token.Session
	return sibling
}

// The end of a partition reveals many double uses at once, and each of their sessions ends.
func TestDoubleUsesInABurst(t *testing.T) {
	t.Parallel()
	many := fixtures.Sample(300, 3000)
	n := alone(t, func(c *Config) { c.RevokeDoubleUsed = true })
	tokens := make([]rescind.Token, many)
	var uses sync.WaitGroup
	for worker := range 50 {
		uses.Go(func() {
			for i := worker; i < many; i += 50 {
				tokens[i] = oneTimeToken(fmt.Sprint("burst-", i))
				tokens[i].Session = fmt.Sprint("session-", i)
				if err := n.Consume(t.Context(), tokens[i], rescind.Available); err != nil {
					t.Error(err)
				}
			}
		})
	}
	uses.Wait()
	for _, token := range tokens {
		n.records.merge(anotherUse(t, n, token))
	}
	for _, token := range tokens {
		fixtures.Eventually(t, "the session's end", func() bool { return n.Check(siblingOf(token)) == rescind.Revoked })
	}
}

// A session that cannot be ended because the node is full ends once the node has capacity.
func TestDoubleUseOnAFullNode(t *testing.T) { inVirtualTime(t, testDoubleUseOnAFullNode) }

func testDoubleUseOnAFullNode(t *testing.T) {
	var reported doubles
	n := alone(t, func(c *Config) { c.RevokeDoubleUsed, c.MaxRevocations, c.OnDoubleUse = true, 1, reported.add })
	token := oneTimeToken("double")
	mustConsume(t, n, token, rescind.Available)
	n.records.merge(anotherUse(t, n, token))
	fixtures.Eventually(t, "the report", func() bool { return len(reported.all()) == 1 })
	if reported.all()[0].SessionEnded || n.Check(siblingOf(token)) == rescind.Revoked {
		t.Error("the session ended on a full node")
	}
	for turn := range uint64(256) {
		n.set.Sweep(turn, rescind.Ever)
	}
	fixtures.Eventually(t, "the session's end", func() bool { return n.Check(siblingOf(token)) == rescind.Revoked })
}
