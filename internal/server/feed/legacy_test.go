package feed

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind"
	"rescind/filter"
	"rescind/follow"
	"rescind/internal/protocol/recordfmt"
)

// TestLegacyRecordsNeedTheKey covers the readers and followers of earlier releases: those that
// come while the node holds legacy records, and those that were there when the first one arrived.
func TestLegacyRecordsNeedTheKey(t *testing.T) {
	key := [32]byte{3}
	n := &node{set: filter.New(filter.Options{Key: [32]byte{1}})}
	n.set.SetLegacyKey(key)
	n.feed = follow.NewFeed(follow.FeedConfig{
		Set: n.set, LegacyKey: n.set.LegacyKey, Snapshots: 4,
		State: func() follow.ParentState { return follow.ParentState{} },
	})
	n.publishPosition(0)
	askBoth := func() *httptest.ResponseRecorder {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, Path, nil)
		r.Header.Set("Authorization", "Bearer "+readerToken)
		r.Header.Set(AcceptLegacy, "1")
		Serve(w, r, n, context.Background())
		return w
	}
	if got := askBoth().Header().Get(LegacyKey); got != "" {
		t.Error("the legacy key is handed out without legacy records")
	}
	reading, err := n.feed.Read(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer reading.Close()

	d, _ := n.set.LegacyDigest(rescind.Key{Scope: rescind.ScopeJTI, Issuer: "i", ID: "a"})
	r := rescind.Record{Digest: recordfmt.ToLegacy(d), IssuedBefore: rescind.Ever, ExpiresAt: 1 << 50}
	n.set.Merge(r)
	n.feed.Append(r)

	if _, err := reading.Next(); !errors.Is(err, follow.ErrLegacy) {
		t.Errorf("a reading without the key goes on: %v", err)
	}
	w := requestFeed(n, "", readerToken)
	if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "upgrade") {
		t.Errorf("a reader without %s gets %d %s", AcceptLegacy, w.Code, w.Body)
	}
	if w := askBoth(); countRecords(t, w) != 1 || w.Header().Get(LegacyKey) != base64.StdEncoding.EncodeToString(key[:]) {
		t.Errorf("a reader with %s gets %v", AcceptLegacy, w.Header())
	}
}
