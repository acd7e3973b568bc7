package feed

import (
	"context"
	"encoding/binary"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/follow"
	"rescind/gossip"
	"rescind/internal/protocol/recordfmt"
)

// node is one whose records a test makes.
type node struct {
	set  *filter.Set
	feed *follow.Feed
}

const secret = "the-readers-token"

func (n *node) Feed() (*follow.Feed, []string) { return n.feed, []string{"of-the-other-key", secret} }

func newNode(told follow.ParentState) *node {
	n := &node{set: filter.New(filter.Options{Key: [32]byte{1}})}
	n.feed = follow.NewFeed(follow.FeedConfig{
		Set: n.set, IsForReaders: n.set.IsForReaders, State: func() follow.ParentState { return told },
	})
	return n
}

func (n *node) add(ids ...string) {
	for _, id := range ids {
		r := rescind.Record{
			Digest:       n.set.Digest(rescind.Key{Scope: rescind.ScopeJTI, Issuer: "i", ID: id}),
			IssuedBefore: rescind.Ever,
			ExpiresAt:    1 << 50,
		}
		n.set.Merge(r)
		n.feed.Append(r)
	}
}

// holds states that the node holds the first so many records of the only member.
func (n *node) holds(seq uint64) {
	n.feed.Publish([]gossip.StreamProgress{{Origin: 7, At: gossip.Position{Epoch: 1, Seq: seq}, Based: true}}, true)
}

func ask(n Node, query, token string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, Path+"?"+query, nil)
	r.Header.Set("Authorization", "Bearer "+token)
	Serve(w, r, n, context.Background())
	return w
}

// records returns how many an answer brings, which must be as many as it says.
func records(t *testing.T, w *httptest.ResponseRecorder) int {
	t.Helper()
	b := w.Body.Bytes()
	n := len(b)/recordfmt.Size - 1
	if w.Code != http.StatusOK || len(b)%recordfmt.Size != 0 || n < 0 ||
		binary.BigEndian.Uint64(b[len(b)-16:]) != uint64(n) {
		t.Fatalf("status %d, %d bytes: % x", w.Code, len(b), b[max(0, len(b)-32):])
	}
	return n
}

// TestReaderGoesOnAnywhere: only what is new comes, at the same node and at another one.
func TestReaderGoesOnAnywhere(t *testing.T) {
	one := newNode(follow.ParentState{Known: true, Bound: 1500 * time.Microsecond, ExpiryTime: 1_000_000})
	other := newNode(follow.ParentState{})
	for _, n := range []*node{one, other} {
		n.add("a", "b")
		n.holds(2)
	}
	w := ask(one, "", secret)
	if got := records(t, w); got != 2 || w.Header().Get(Bound) != "0.003" || w.Header().Get(Forget) != "910000" {
		t.Errorf("%d records, %v", got, w.Header())
	}
	after := w.Header().Get(After)
	for _, n := range []*node{one, other} {
		if got := records(t, ask(n, "after="+after, secret)); got != 0 {
			t.Errorf("%d records that the reader has", got)
		}
		n.add("c")
		n.holds(3)
		w = ask(n, "after="+after+"&wait=30s", secret)
		if got := records(t, w); got != 1 {
			t.Errorf("%d records, want the new one", got)
		}
	}
	if w.Header().Get(Bound) != "" || w.Header().Get(Forget) != "" {
		t.Errorf("a node that knows nothing says %v", w.Header())
	}
}

func TestReaderLearnsOfItsCluster(t *testing.T) {
	blue, green := newNode(follow.ParentState{}), newNode(follow.ParentState{})
	blue.feed.Describe(follow.Cluster{MaxLifetime: time.Hour})
	blue.holds(0)
	green.feed.Publish([]gossip.StreamProgress{{Origin: 99}}, true)
	h := ask(blue, "", secret).Header()
	if got := h.Get(MaxLifetime); got != "3600" {
		t.Errorf("the lifetime is %q", got)
	}
	w := ask(green, "after="+h.Get(After), secret)
	if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "another cluster") {
		t.Errorf("another cluster answers %d: %s", w.Code, w.Body)
	}
	if w = ask(green, "", secret); records(t, w) != 0 || w.Header().Get(MaxLifetime) != "" {
		t.Errorf("a reader that moves on purpose gets %v", w.Header())
	}
}

// TestReaderWaits: an answer comes as soon as there is something, or the node closes.
func TestReaderWaits(t *testing.T) {
	n := newNode(follow.ParentState{})
	n.holds(0)
	after := ask(n, "", secret).Header().Get(After)
	for name, c := range map[string]struct {
		end  func(closing func())
		want int
	}{
		"something new": {func(func()) { n.add("a") }, 1},
		"closing":       {func(closing func()) { closing() }, 0},
	} {
		closing, end := context.WithCancel(t.Context())
		w := httptest.NewRecorder()
		r := httptest.NewRequest(http.MethodGet, Path+"?wait=30s&after="+after, nil)
		r.Header.Set("Authorization", "bearer "+secret)
		if name == "closing" {
			after = ask(n, "", secret).Header().Get(After)
			r.URL.RawQuery = "wait=30s&after=" + after
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			Serve(w, r, n, closing)
		}()
		c.end(end)
		<-done
		end()
		if got := records(t, w); got != c.want {
			t.Errorf("%s: %d records, want %d", name, got, c.want)
		}
	}
}

func TestReadersAreRefused(t *testing.T) {
	open, shut := newNode(follow.ParentState{}), newNode(follow.ParentState{})
	open.holds(0)
	for name, c := range map[string]struct {
		n            Node
		query, token string
		want         int
	}{
		"another token":       {open, "", "guess", http.StatusUnauthorized},
		"no token":            {open, "", "", http.StatusUnauthorized},
		"a cursor of nobody":  {open, "after=AAAA", secret, http.StatusBadRequest},
		"a wait without end":  {open, "wait=1h", secret, http.StatusBadRequest},
		"another parameter":   {open, "from=1", secret, http.StatusBadRequest},
		"a parameter twice":   {open, "wait=1s&wait=2s", secret, http.StatusBadRequest},
		"a node that loads":   {shut, "", secret, http.StatusServiceUnavailable},
		"a node without feed": {&node{}, "", "", http.StatusNotImplemented},
	} {
		if w := ask(c.n, c.query, c.token); w.Code != c.want {
			t.Errorf("%s: %d, want %d: %s", name, w.Code, c.want, w.Body)
		}
	}
}

// The list's own records fill several parts of each response, so some parts are empty.
func TestReaderGetsAllBehindBookkeeping(t *testing.T) {
	n := newNode(follow.ParentState{})
	n.holds(0)
	after := ask(n, "", secret).Header().Get(After)

	for i := range 50_000 {
		key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: recordfmt.RetiredKeyIssuer, ID: strconv.Itoa(i)}
		own := rescind.Record{Digest: n.set.Digest(key), IssuedBefore: rescind.Ever, ExpiresAt: 1 << 41}
		n.set.Merge(own)
		n.feed.Append(own)
	}
	n.add("a", "b")

	for _, query := range []string{"", "after=" + after} {
		if got := records(t, ask(n, query, secret)); got != 2 {
			t.Errorf("the query %q brings %d records, want the two logouts", query, got)
		}
	}
}
