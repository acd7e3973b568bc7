// Package tokentest holds what the tests of token and of the packages below it share: a
// node that is a map, names, keys and a clock.
package tokentest

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json/v2"
	"maps"
	"sync"
	"testing"
	"time"
	"unsafe"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
	"rescind/token/jwks"
)

// These are the issuer and the audience of test tokens.
const (
	Issuer   = "https://issuer.example"
	Audience = "https://api.example"
)

// MaxLifetime is for how long a Node remembers a revocation that names no expiry.
const MaxLifetime = 30 * 24 * time.Hour

// Epoch is the time on the clock of tests that don't use synctest.
var Epoch = time.Unix(1_800_000_000, 0)

// AtEpoch is a clock that stands still.
func AtEpoch() time.Time { return Epoch }

// Advance waits for d on the clock of a synctest bubble.
func Advance(d time.Duration) { <-time.After(d) }

// Node is the simplest Checker and Revoker: a map whose records merge as package rescind defines.
type Node struct {
	nodeapi.StandIn
	now func() time.Time

	mu       sync.Mutex
	Records  map[rescind.Key]rescind.Record
	Override rescind.Verdict // answers every check that finds nothing
	Fail     error           // fails every Revoke without storing
	After    error           // fails every Revoke after storing
	Ahead    time.Duration   // how far the clock of some other node is ahead
}

// NewNode returns a node on which nothing is revoked.
func NewNode(now func() time.Time) *Node {
	n := &Node{now: now, Records: make(map[rescind.Key]rescind.Record), Override: rescind.Valid}
	n.StandIn = nodeapi.StandInFor(n)
	return n
}

// Check answers as a cluster's node would.
func (n *Node) Check(t rescind.Token) rescind.Verdict {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, scope := range rescind.Scopes() {
		id := t.Value(scope)
		if id == "" {
			continue
		}
		if scope == rescind.ScopeIss {
			id = ""
		}
		r, ok := n.Records[rescind.Key{Scope: scope, Issuer: t.Issuer, ID: id}]
		if ok && r.Covers(t.IssuedAt) {
			return rescind.Revoked
		}
	}
	return n.Override
}

// ClocksAhead makes it a token.PeersChecker.
func (n *Node) ClocksAhead() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.Ahead
}

// Revoke stores r, or fails as the test wants.
func (n *Node) Revoke(_ context.Context, r rescind.Revocation, _ rescind.Ack) (rescind.Receipt, error) {
	if err := r.Key.Validate(); err != nil {
		return rescind.Receipt{}, err
	}
	issuedBefore, expiresAt, err := r.Times(n.now(), MaxLifetime)
	if err != nil {
		return rescind.Receipt{}, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.Fail != nil {
		return rescind.Receipt{}, n.Fail
	}
	n.Records[r.Key] = n.Records[r.Key].Join(rescind.Record{IssuedBefore: issuedBefore, ExpiresAt: expiresAt})
	return rescind.Receipt{IssuedBefore: issuedBefore.Time(), ExpiresAt: expiresAt.Time()}, n.After
}

// Lapse drops the records that a cluster's node would no longer hold.
func (n *Node) Lapse() {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := rescind.MillisOf(n.now())
	maps.DeleteFunc(n.Records, func(_ rescind.Key, r rescind.Record) bool {
		return r.ExpiresAt.Add(rescind.RetentionMargin) <= now
	})
}

// MustRevoke is Revoke for tests that expect it to work.
func (n *Node) MustRevoke(t testing.TB, r rescind.Revocation) {
	t.Helper()
	if _, err := n.Revoke(t.Context(), r, rescind.AckDefault); err != nil {
		t.Fatal(err)
	}
}

// Explain makes it an Explainer.
func (n *Node) Explain(t rescind.Token) (out []rescind.Finding) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, scope := range rescind.Scopes() {
		f := rescind.Finding{Scope: scope}
		if id := t.Value(scope); id != "" {
			if scope == rescind.ScopeIss {
				id = ""
			}
			f.Digest = recordfmt.MakeDigest(scope, 1, 2)
			f.Record, f.Held = n.Records[rescind.Key{Scope: scope, Issuer: t.Issuer, ID: id}]
			f.Covers = f.Held && f.Record.Covers(t.IssuedAt)
		}
		out = append(out, f)
	}
	return out
}

// Consumer is the simplest token.Consumer. It is also a Checker that knows which tokens were consumed.
type Consumer struct {
	*Node
	mu   sync.Mutex
	Used map[string]bool
	Fail error // fails every Consume
}

// NewConsumer returns a Consumer of tokens that n judges.
func NewConsumer(n *Node) *Consumer { return &Consumer{Node: n, Used: make(map[string]bool)} }

// Consume lets each token through once, in either mode.
func (c *Consumer) Consume(_ context.Context, t rescind.Token, _ rescind.Mode) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.Fail != nil:
		return c.Fail
	case c.Used[t.ID]:
		return rescind.ErrConsumed
	case c.Check(t) == rescind.Revoked:
		return rescind.ErrRevoked
	}
	c.Used[t.ID] = true
	return nil
}

// Doubter is a node that knows whether its clock is right, and consumes any token.
type Doubter struct {
	*Node
	Knows bool
}

// KnowsTime returns d.Knows.
func (d *Doubter) KnowsTime() bool { return d.Knows }

// Consume lets everything through.
func (d *Doubter) Consume(context.Context, rescind.Token, rescind.Mode) error { return nil }

// These keys are generated only once, because that is slow.
var (
	ECKey  = sync.OnceValue(func() *ecdsa.PrivateKey { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) })
	RSAKey = sync.OnceValue(func() *rsa.PrivateKey { return must(rsa.GenerateKey(rand.Reader, 2048)) })
)

// JWK returns a key as a JWK; change may alter it.
func JWK(key any, kid string, change func(*jwks.JWK)) jwks.JWK {
	m := must(jwks.Of(key, kid))
	if change != nil {
		change(&m)
	}
	return m
}

// JWKS returns a JWK Set.
func JWKS(keys ...jwks.JWK) []byte { return must(json.Marshal(map[string]any{"keys": keys})) }

// Lend returns a string that lies in a reusable buffer, as some web frameworks do, and a function that writes the next
// request's text into that buffer.
func Lend(s string) (string, func(next string)) {
	buffer := []byte(s)
	return unsafe.String(&buffer[0], len(buffer)), func(next string) {
		if copy(buffer, next) != len(buffer) {
			panic("the texts differ in length")
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
