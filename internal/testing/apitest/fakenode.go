package apitest

import (
	"context"
	"io"
	"iter"
	"slices"
	"sync"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/follow"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
)

// Consume remembers uses as revocations, as a node does, and fails as the test has arranged.
func (n *FakeNode) Consume(_ context.Context, t rescind.Token, _ rescind.Mode) error {
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: t.Issuer, ID: t.ID}
	n.Mu.Lock()
	held := n.Records[key]
	n.Mu.Unlock()
	_, used := held.Use()
	switch {
	case n.Err != nil:
		return n.Err
	case used:
		return rescind.ErrConsumed
	case n.Check(t) == rescind.Revoked:
		return rescind.ErrRevoked
	}
	use := rescind.Use{At: rescind.MillisOf(time.Now()), Node: 1}
	n.Mu.Lock()
	defer n.Mu.Unlock()
	n.Records[key] = rescind.Record{
		Digest: recordfmt.MakeDigest(key.Scope, 1, 2), IssuedBefore: use.IssuedBefore(), ExpiresAt: t.ExpiresAt,
	}
	return nil
}

// Explain makes the fake node a nodeapi.Explainer.
func (n *FakeNode) Explain(t rescind.Token) (out []rescind.Finding) {
	n.Mu.Lock()
	defer n.Mu.Unlock()
	for _, scope := range rescind.Scopes() {
		f := rescind.Finding{Scope: scope}
		if id := t.Value(scope); id != "" {
			f.Digest = recordfmt.MakeDigest(scope, 1, 2)
			f.Record, f.Held = n.Records[rescind.Key{Scope: scope, Issuer: t.Issuer, ID: id}]
			f.Covers = f.Held && f.Record.Covers(t.IssuedAt)
		}
		out = append(out, f)
	}
	return out
}

// FakeNode is a node in memory. Its checks reflect its revocations, and its exported fields inject failures.
type FakeNode struct {
	nodeapi.StandIn

	Mu      sync.Mutex
	Records map[rescind.Key]rescind.Record
	calls   []Call

	Verdict rescind.Verdict // what a check answers for a token nobody revoked
	Err     error           // what Revoke fails with
	Hang    bool            // Revoke waits for acknowledgements that never come
	Acks    []rescind.NodeAck
	Missing []string
	State   cluster.Status
	Events  chan cluster.Event
	Watches map[*watch]bool
}

// watch is a call of WatchToken.
type watch struct {
	t       rescind.Token
	revoked func()
}

// PanicID is an identifier that makes FakeNode.Revoke panic.
const PanicID = "panic"

// Call is one call of Revoke.
type Call struct {
	Rev     rescind.Revocation
	Ack     rescind.Ack
	Timeout time.Duration
}

// NewFakeNode returns a ready node with two peers that acknowledge every revocation.
func NewFakeNode() *FakeNode {
	n := &FakeNode{
		Records: make(map[rescind.Key]rescind.Record),
		Watches: make(map[*watch]bool),
		Verdict: rescind.Valid,
		Events:  make(chan cluster.Event),
		Acks: []rescind.NodeAck{{Node: "b", After: 1500 * time.Microsecond},
			{Node: "c", After: 2250 * time.Microsecond}},
		State: cluster.Status{
			Cluster: "test", Name: "a", Ready: true, Staleness: cluster.Staleness{Known: true}, Max: 1000,
		},
	}
	n.StandIn = nodeapi.StandInFor(n)
	return n
}

func (n *FakeNode) Check(t rescind.Token) rescind.Verdict {
	n.Mu.Lock()
	defer n.Mu.Unlock()
	return n.checkLocked(t)
}

func (n *FakeNode) WatchToken(t rescind.Token, revoked func()) (stop func()) {
	n.Mu.Lock()
	defer n.Mu.Unlock()
	w := &watch{t, revoked}
	n.Watches[w] = true
	n.notifyLocked()
	return func() {
		n.Mu.Lock()
		defer n.Mu.Unlock()
		delete(n.Watches, w)
	}
}

func (n *FakeNode) notifyLocked() {
	for w := range n.Watches {
		if n.checkLocked(w.t) == rescind.Revoked {
			delete(n.Watches, w)
			w.revoked()
		}
	}
}

func (n *FakeNode) checkLocked(t rescind.Token) rescind.Verdict {
	for key, rec := range n.Records {
		if key.Issuer == t.Issuer && rec.Covers(t.IssuedAt) &&
			(key.Scope == rescind.ScopeIss || t.Value(key.Scope) == key.ID) {
			return rescind.Revoked
		}
	}
	return n.Verdict
}

// RevokeForEver revokes key for every time of issue, as the revocation of a signing key does. The issuer of these tests
// has no key with a kid.
func (n *FakeNode) RevokeForEver(key rescind.Key) {
	n.Mu.Lock()
	defer n.Mu.Unlock()
	n.Records[key] = rescind.Record{IssuedBefore: rescind.Ever, ExpiresAt: rescind.MillisOf(time.Now().Add(time.Hour))}
	n.notifyLocked()
}

func (n *FakeNode) Revoke(ctx context.Context, rev rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	if rev.ID == PanicID {
		panic("a bug")
	}
	if n.Err != nil {
		return rescind.Receipt{}, n.Err
	}
	if err := rev.Validate(); err != nil {
		return rescind.Receipt{}, err
	}
	before, expires, err := rev.Times(time.Now(), 30*24*time.Hour)
	if err != nil {
		return rescind.Receipt{}, err
	}
	rec := rescind.Record{Digest: n.Digest(rev.Key), IssuedBefore: before, ExpiresAt: expires}
	receipt := rescind.Receipt{
		Digest: rec.Digest, IssuedBefore: before.Time(), ExpiresAt: expires.Time(), Version: "1-1",
		Acknowledged: n.Acks, Missing: n.Missing,
	}
	n.keep(ctx, rev, ack, rec)
	if n.Hang {
		<-ctx.Done()
		return receipt, rescind.ErrUnconfirmed
	}
	return receipt, nil
}

// Digest returns the same digest for all keys of a scope.
func (*FakeNode) Digest(key rescind.Key) rescind.Digest {
	return recordfmt.MakeDigest(key.Scope, 0x0123456789abcdef, 0xfedcba9876543210)
}

func (n *FakeNode) keep(ctx context.Context, rev rescind.Revocation, ack rescind.Ack, rec rescind.Record) {
	n.Mu.Lock()
	defer n.Mu.Unlock()
	deadline, _ := ctx.Deadline()
	n.calls = append(n.calls, Call{rev, ack, time.Until(deadline)})
	n.Records[rev.Key] = n.Records[rev.Key].Join(rec)
	n.notifyLocked()
}

func (n *FakeNode) Status() cluster.Status { return n.State }

// Suspensions returns 0, because the fake takes no suspensions.
func (*FakeNode) Suspensions() int { return 0 }

// Backup writes nothing.
func (*FakeNode) Backup(context.Context, io.Writer) (records int, err error) { return 0, nil }

// Feed returns no feed, as a node does that accepts no followers.
func (*FakeNode) Feed() (feed *follow.Feed, tokens []string) { return nil, nil }

// FreshWithin and WaitFor implement nodeapi.Own. The node holds version "1-1", and its staleness comes from its
// status.
func (n *FakeNode) FreshWithin(max time.Duration) bool {
	return n.State.Staleness.Known && n.State.Staleness.Bound <= max
}

func (n *FakeNode) WaitFor(_ context.Context, version string) error {
	switch version {
	case "1-1":
		return nil
	case "busy":
		return rescind.ErrBusy
	case "behind":
		return rescind.ErrBehind
	}
	return &rescind.InvalidError{Field: "version", Problem: "is none"}
}

// Watch yields what is sent on events.
func (n *FakeNode) Watch(ctx context.Context) iter.Seq[cluster.Event] {
	return func(yield func(cluster.Event) bool) {
		for {
			select {
			case e := <-n.Events:
				if !yield(e) {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

// Forget clears the revocations and the recorded calls.
func (n *FakeNode) Forget() {
	n.Mu.Lock()
	defer n.Mu.Unlock()
	clear(n.Records)
	n.calls = nil
}

// Calls returns the calls of Revoke that were accepted.
func (n *FakeNode) Calls() []Call {
	n.Mu.Lock()
	defer n.Mu.Unlock()
	return append([]Call(nil), n.calls...)
}

// FullStatus has a value in every part, and the oddest names that the network can deliver.
func FullStatus() cluster.Status {
	st := cluster.Status{
		Cluster:   "prod",
		Identity:  "00000000000000aa",
		Name:      "a",
		Origin:    "00000000000000aa",
		Epoch:     3,
		Uptime:    90 * time.Second,
		Ready:     true,
		Reasons:   []cluster.Reason{{Text: "b is silent"}},
		Staleness: cluster.Staleness{Known: true, Bound: 120 * time.Millisecond},
		Members: []cluster.Member{
			{
				Name: "b", Origin: "00000000000000bb", Epoch: 2, State: cluster.MemberUnreachable,
				Staleness: 120 * time.Millisecond, Known: true, LastHeard: time.Second, Behind: 4, Unacked: 5,
				ClockSkew: -1500 * time.Millisecond, ClockSkewError: 120 * time.Millisecond,
			},
			{Name: "c", Origin: "00000000000000cc", State: cluster.MemberAlive, LastHeard: 10 * time.Millisecond},
			{Name: "d", Origin: "00000000000000dd", State: cluster.MemberLeft},
		},
		Revocations: map[rescind.Scope]int{rescind.ScopeJTI: 7, rescind.ScopeSub: 2}, Total: 9, Records: 12, Max: 1000,
		Counters: cluster.Counters{
			Revoked: 1, Applied: 2, Repairs: 3, StateRequests: 4, Swept: 5, Refused: 6, Malformed: 7, Dropped: 9,
			Commits: 8, Waits: 10, WaitTimeouts: 11, WaitsRefused: 12, TooStale: 13, Healed: 17, Unsound: 18,
			OtherVersion: 19, ReadsDropped: 20, CompareBytes: 21, FirstByGossip: 22,
		},
		Window: cluster.Histogram{
			Bounds: []time.Duration{time.Millisecond, 10 * time.Millisecond}, Counts: []uint64{5, 3, 2},
			Sum: 100 * time.Millisecond,
		},
	}
	st.Accepted = map[rescind.Scope]uint64{rescind.ScopeSID: 31}
	st.Refused = cluster.Refused{
		Revocations: map[string]uint64{"full": 34, "invalid": 0}, Uses: map[string]uint64{"used": 35},
	}
	seconds := func(counts ...uint64) cluster.Histogram {
		return cluster.Histogram{Bounds: []time.Duration{time.Second}, Counts: counts, Sum: 3 * time.Second}
	}
	st.StalenessSeen, st.Gaps, st.Store.Syncs = seconds(36, 1), seconds(37, 1), seconds(38, 1)
	st.Members[0].Window = seconds(39, 2)
	st.Queues = []cluster.Queue{{Name: "inbox", Length: 40, Limit: 41}}
	st.InboxBytes = 42
	st.Store.DiskBytes = 43
	st.Store.LogBytes = 44
	st.Store.SlowOperations = 45
	st.Store.BackgroundErrors = 46
	st.Comparisons.Equal, st.Comparisons.Different, st.Comparisons.Unanswered = 22, 23, 24
	// This package must not import package transport, even here.
	st.Transports = slices.Grow(st.Transports, 2)[:2]
	gossip, nats := &st.Transports[0], &st.Transports[1]
	gossip.Name, gossip.Connected, gossip.Members = "gossip", true, 2
	gossip.Sent, gossip.SentBytes, gossip.Received, gossip.ReceivedBytes = 11, 12, 13, 14
	gossip.Dropped, gossip.Errors = 15, 16
	nats.Name = "nats"
	return st
}
