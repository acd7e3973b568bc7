package feed_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"rescind"
	"rescind/filter"
	"rescind/follow"
	"rescind/follow/stream"
	"rescind/internal/server/feed"
)

type feedNode struct {
	feed   *follow.Feed
	tokens []string
}

func (n feedNode) Feed() (*follow.Feed, []string) { return n.feed, n.tokens }

// TestLegacyRecordsInPython: the reader takes the second key, uses it, and drops it with the last record.
func TestLegacyRecordsInPython(t *testing.T) {
	needPython(t)
	keys := stream.DeriveKeys(nil, "c")
	set := filter.New(filter.Options{Key: keys.Digests})
	set.SetLegacyKey([32]byte{3})
	d, _ := set.LegacyDigest(rescind.Key{Scope: rescind.ScopeSub, Issuer: "i", ID: "alice"})
	set.Merge(rescind.Record{Digest: d.OfIssuer(0x6c656733), IssuedBefore: rescind.Ever, ExpiresAt: 1 << 50})
	node := feedNode{tokens: keys.ReaderTokens(), feed: follow.NewFeed(follow.FeedConfig{
		Set: set, LegacyKey: set.LegacyKey, State: func() follow.ParentState { return follow.ParentState{Known: true} },
	})}
	node.feed.Publish(nil, true)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		feed.Serve(w, r, node, t.Context())
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "follower.key")
	if err := os.WriteFile(file, []byte(keys.FollowerText()), 0o600); err != nil {
		t.Fatal(err)
	}
	tokenOf := func(user string) string {
		return unsigned(map[string]any{}, map[string]any{"iss": "i", "jti": "a", "sub": user})
	}
	out, err := exec.CommandContext(t.Context(), python, "-B", "-c", `
import sys
from rescind_feed import Feed, connect
feed = Feed(sys.argv[2:], sys.argv[1])
feed._ask(connect(sys.argv[2]))
feed.ready.set()
assert feed.refuses_token("`+tokenOf("alice")+`")
assert not feed.refuses_token("`+tokenOf("bob")+`")
feed._forget(1 << 50)
assert feed._legacy is not None
feed._forget(1 << 51)
assert feed._legacy is None
`, file, server.URL).CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
