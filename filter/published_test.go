package filter

import (
	"encoding/hex"
	"encoding/json"
	"os"
	"testing"

	"rescind"
)

// TestPublishedDigests: programs in other languages make digests by docs/server/backends.md#read-the-feed
// and hold theirs against this file. So what is in it never changes without a new label
// in internal/protocol/keys.
func TestPublishedDigests(t *testing.T) {
	b, err := os.ReadFile("../docs/reference/digests.json")
	if err != nil {
		t.Fatal(err)
	}
	var published struct {
		Key     string
		Digests []struct{ Scope, Issuer, ID, Digest string }
	}
	if err := json.Unmarshal(b, &published); err != nil {
		t.Fatal(err)
	}
	key, err := hex.DecodeString(published.Key)
	if err != nil || len(key) != 32 {
		t.Fatalf("the key has %d bytes: %v", len(key), err)
	}
	set := New(Options{Key: [32]byte(key)})
	if len(published.Digests) < 30 {
		t.Errorf("there are %d digests, want 30", len(published.Digests))
	}
	for _, p := range published.Digests {
		scope, err := rescind.ParseScope(p.Scope)
		if err != nil {
			t.Fatal(err)
		}
		if got := set.Digest(rescind.Key{Scope: scope, Issuer: p.Issuer, ID: p.ID}).String(); got != p.Digest {
			t.Errorf("%s %q of %q has the digest %s, published is %s", p.Scope, p.ID, p.Issuer, got, p.Digest)
		}
	}
}
