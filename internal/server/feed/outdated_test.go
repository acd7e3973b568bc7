package feed

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"rescind/follow"
)

func TestReadersWithoutSuspensionsAreReported(t *testing.T) {
	n := newNode(follow.ParentState{})
	n.publishPosition(0)
	requestFeed(n, "", "a wrong token")
	current := httptest.NewRequest(http.MethodGet, Path, nil)
	current.Header.Set("Authorization", "Bearer "+readerToken)
	current.Header.Set(AcceptSuspensions, "1")
	Serve(httptest.NewRecorder(), current, n, t.Context())
	if got := n.feed.Outdated(time.Now()); len(got) != 0 {
		t.Errorf("reported %q without an outdated reader", got)
	}
	asked := time.Now()
	requestFeed(n, "", readerToken)
	if got := n.feed.Outdated(asked); !slices.Equal(got, []string{"the feed reader at 192.0.2.1"}) {
		t.Errorf("reported %q", got)
	}
	if got := n.feed.Outdated(time.Now().Add(outdatedFor)); len(got) != 0 {
		t.Errorf("reported %q long after the last request", got)
	}
}
