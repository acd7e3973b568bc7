package token

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"rescind"
)

type lookupCounter struct {
	*node
	lookups int
}

func (c *lookupCounter) Check(t rescind.Token) rescind.Verdict {
	c.lookups++
	return c.node.Check(t)
}

func TestSuccessorsSessionCostsNoFurtherLookup(t *testing.T) {
	list := &lookupCounter{node: newNode(atEpoch)}
	v := newVerifier(t, nil, func(c *VerifierConfig) { c.Checker = list }, hsIssuer())
	raw := signHS(hsHeader, payload(""))
	must(v.Verify(raw))

	list.lookups = 0
	if got := must(v.Verify(raw)); list.lookups != 1 || got.Token.Session != "" {
		t.Errorf("got %d lookups and the session %q, want 1 and none", list.lookups, got.Token.Session)
	}

	session := fmt.Sprintf("%x", sha256.Sum256([]byte(raw)))
	key := rescind.Key{Scope: rescind.ScopeSID, Issuer: testIssuer, ID: session}
	must(list.Revoke(t.Context(), rescind.Revocation{Key: key}, rescind.AckLocal))
	_, err := v.Verify(raw)
	wantError(t, err, ErrRevoked)
}
