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

// node is a Node whose records and position the test sets.
type node struct {
	set  *filter.Set
	feed *follow.Feed
}

const readerToken = "the-readers-token"

func (n *node) Feed() (*follow.Feed, []string) {
	return n.feed, []string{"of-the-other-key", readerToken}
}

func newNode(state follow.ParentState) *node {
	n := &node{set: filter.New(filter.Options{Key: [32]byte{1}})}
	n.feed = follow.NewFeed(follow.FeedConfig{
		Set: n.set, IsForReaders: n.set.IsForReaders, State: func() follow.ParentState { return state },
	})
	return n
}

func (n *node) revoke(ids ...string) {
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

// publishPosition tells the feed that the node holds the first seq records of the cluster's only member.
func (n *node) publishPosition(seq uint64) {
	n.feed.Publish([]gossip.StreamProgress{{Origin: 7, At: gossip.Position{Epoch: 1, Seq: seq}, Based: true}}, true)
}

func requestFeed(n Node, query, token string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, Path+"?"+query, nil)
	r.Header.Set("Authorization", "Bearer "+token)
	Serve(w, r, n, context.Background())
	return w
}

// countRecords returns the number of records in a response. It fails the test unless the trailer has the same number.
func countRecords(t *testing.T, w *httptest.ResponseRecorder) int {
	t.Helper()
	b := w.Body.Bytes()
	n := len(b)/recordfmt.Size - 1
	if w.Code != http.StatusOK || len(b)%recordfmt.Size != 0 || n < 0 ||
		binary.BigEndian.Uint64(b[len(b)-16:]) != uint64(n) {
		t.Fatalf("status %d, %d bytes: % x", w.Code, len(b), b[max(0, len(b)-32):])
	}
	return n
}

// A reader with a cursor gets only the new records, from the same node or from another one.
func TestReaderResumesAtAnyNode(t *testing.T) {
	one := newNode(follow.ParentState{Known: true, Bound: 1500 * time.Microsecond, ExpiryTime: 1_000_000})
	other := newNode(follow.ParentState{})
	for _, n := range []*node{one, other} {
		n.revoke("a", "b")
		n.publishPosition(2)
	}
	w := requestFeed(one, "", readerToken)
	if got := countRecords(t, w); got != 2 || w.Header().Get(Bound) != "0.003" || w.Header().Get(Forget) != "910000" {
		t.Errorf("%d records, %v", got, w.Header())
	}
	after := w.Header().Get(After)
	for _, n := range []*node{one, other} {
		if got := countRecords(t, requestFeed(n, "after="+after, readerToken)); got != 0 {
			t.Errorf("%d records, want none, because the reader has them all", got)
		}
		n.revoke("c")
		n.publishPosition(3)
		w = requestFeed(n, "after="+after+"&wait=30s", readerToken)
		if got := countRecords(t, w); got != 1 {
			t.Errorf("%d records, want the new one", got)
		}
	}
	if w.Header().Get(Bound) != "" || w.Header().Get(Forget) != "" {
		t.Errorf("a node of unknown staleness sends the headers %v", w.Header())
	}
}

func TestCursorIsBoundToItsCluster(t *testing.T) {
	blue, green := newNode(follow.ParentState{}), newNode(follow.ParentState{})
	blue.feed.Describe(follow.Cluster{MaxLifetime: time.Hour})
	blue.publishPosition(0)
	green.feed.Publish([]gossip.StreamProgress{{Origin: 99}}, true)
	h := requestFeed(blue, "", readerToken).Header()
	if got := h.Get(MaxLifetime); got != "3600" {
		t.Errorf("the lifetime is %q", got)
	}
	w := requestFeed(green, "after="+h.Get(After), readerToken)
	if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "another cluster") {
		t.Errorf("another cluster answers %d: %s", w.Code, w.Body)
	}
	if w = requestFeed(green, "", readerToken); countRecords(t, w) != 0 || w.Header().Get(MaxLifetime) != "" {
		t.Errorf("a reader that starts again without a cursor gets %v", w.Header())
	}
}

// A request with ?wait= is answered as soon as a record arrives, or the node closes.
func TestLongPollEnds(t *testing.T) {
	n := newNode(follow.ParentState{})
	n.publishPosition(0)
	after := requestFeed(n, "", readerToken).Header().Get(After)
	for name, c := range map[string]struct {
		end  func(closing func())
		want int
	}{
		"a record arrives": {func(func()) { n.revoke("a") }, 1},
		"the node closes":  {func(closing func()) { closing() }, 0},
	} {
		closing, end := context.WithCancel(t.Context())
		w := httptest.NewRecorder()
		r := httptest.NewRequest(http.MethodGet, Path+"?wait=30s&after="+after, nil)
		r.Header.Set("Authorization", "bearer "+readerToken)
		if name == "the node closes" {
			after = requestFeed(n, "", readerToken).Header().Get(After)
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
		if got := countRecords(t, w); got != c.want {
			t.Errorf("%s: %d records, want %d", name, got, c.want)
		}
	}
}

func TestReadersAreRefused(t *testing.T) {
	ready, loading := newNode(follow.ParentState{}), newNode(follow.ParentState{})
	ready.publishPosition(0)
	for name, c := range map[string]struct {
		n            Node
		query, token string
		want         int
	}{
		"wrong token":          {ready, "", "guess", http.StatusUnauthorized},
		"no token":             {ready, "", "", http.StatusUnauthorized},
		"malformed cursor":     {ready, "after=AAAA", readerToken, http.StatusBadRequest},
		"wait above the limit": {ready, "wait=1h", readerToken, http.StatusBadRequest},
		"unknown parameter":    {ready, "from=1", readerToken, http.StatusBadRequest},
		"repeated parameter":   {ready, "wait=1s&wait=2s", readerToken, http.StatusBadRequest},
		"node still loading":   {loading, "", readerToken, http.StatusServiceUnavailable},
		"node without a feed":  {&node{}, "", "", http.StatusNotImplemented},
	} {
		if w := requestFeed(c.n, c.query, c.token); w.Code != c.want {
			t.Errorf("%s: %d, want %d: %s", name, w.Code, c.want, w.Body)
		}
	}
}

// The list's own records fill several parts of each response, so some parts are empty.
func TestBookkeepingRecordsHideNoLogout(t *testing.T) {
	n := newNode(follow.ParentState{})
	n.publishPosition(0)
	after := requestFeed(n, "", readerToken).Header().Get(After)

	for i := range 50_000 {
		key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: recordfmt.RetiredKeyIssuer, ID: strconv.Itoa(i)}
		own := rescind.Record{Digest: n.set.Digest(key), IssuedBefore: rescind.Ever, ExpiresAt: 1 << 41}
		n.set.Merge(own)
		n.feed.Append(own)
	}
	n.revoke("a", "b")

	for _, query := range []string{"", "after=" + after} {
		if got := countRecords(t, requestFeed(n, query, readerToken)); got != 2 {
			t.Errorf("the query %q brings %d records, want the two logouts", query, got)
		}
	}
}
