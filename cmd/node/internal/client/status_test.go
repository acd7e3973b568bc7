package client

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind/internal/server/admin"
	"rescind/internal/testing/fixtures"
)

// TestStatusOfANodeInTrouble: what an operator who is paged reads first.
func TestStatusOfANodeInTrouble(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Write(
			[]byte(
				`{"cluster": "shop", "name": "n1", "version": "v9", "uptime_ms": 3723004.5, "ready": false, "staleness_ms": null,
			"members": [{"state": "silent"}, {"state": "alive"}, {"state": "alive"}],
			"revocations": {"total": 7, "records": 8, "max": 9},
			"carriers": [{"name": "gossip", "connected": true}, {"name": "nats", "connected": false, "last_error": "no\n\t* route"}],
			"followers": {"total": 6, "most": 9, "stalest": {"name": "pod", "staleness_ms": 7000}, "connected": [
				{"name": "loading", "staleness_ms": null, "stalest": null},
				{"name": "relay", "staleness_ms": 300, "followers": 4, "stalest": {"name": "pod", "staleness_ms": 7000}}]},
			"settings": {"digest": "12ab", "failing": ["certificate"], "need_restart": []},
			"problems": [{"severity": "critical", "what": "NATS is down.", "meaning": "Nobody is told.", "do": "Start it."}]}`))
	}))
	t.Cleanup(node.Close)
	dir := t.TempDir()
	fixtures.ReplaceFile(t, dir+"/admin", "the-admin-token-0123456789")
	var out strings.Builder
	if code := run(t.Context(),
		[]string{"status", "--addr", node.URL, "--admin-token-file", dir + "/admin"}, nil, &out, &out); code != 0 {
		t.Fatalf("%d: %s", code, out.String())
	}
	const want = `node         n1 of cluster shop
version      v9, up 1 h 2 min
ready        false
staleness    unknown
revocations  7 of 9
capacity     88.9 % in use
members      2 alive, 1 silent (not counting this node)
followers    2 of 9 connected, 6 including those below relays
             ├─ relay, 300 ms
             │  └─ 4 below it; stalest: pod, 7.0 s
             └─ loading, unknown
stalest      pod, 7.0 s
gossip       connected
nats         down: no * route
settings     12ab
             reload failed: certificate
critical     NATS is down.
             Nobody is told.
             What to do: Start it.
`
	if out.String() != want {
		t.Errorf("it prints\n%s", out.String())
	}
}

func TestStatusShowsTheStartOfAListInMemory(t *testing.T) {
	start := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	for want, status := range map[string]admin.ClusterStatus{
		"in memory, started 2030-01-02T03:04:05Z": {InMemory: true, ListStart: start},
		"in memory, no start time":                {InMemory: true, Ready: true},
		"in memory; the node is not ready":        {InMemory: true},
	} {
		var out strings.Builder
		if statusTable(&out, nodeStatus{ClusterStatus: status}); !strings.Contains(out.String(), want) {
			t.Errorf("the status lacks %q:\n%s", want, &out)
		}
	}
}

// The exit code reflects the worst finding, and is never a warning if the node has reported none.
func TestStatusForScripts(t *testing.T) {
	for answer, want := range map[string]int{
		`{"ready": true}`: 0,
		`{"ready": true, "problems": [{"severity": "notice"}]}`:                            0,
		`{"ready": true, "problems": [{"severity": "warning"}, {"severity": "notice"}]}`:   1,
		`{"ready": true, "problems": [{"severity": "critical"}, {"severity": "warning"}]}`: 4,
		`{"ready": false}`: 4,
		`nothing`:          3,
		``:                 3,
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if answer == "" {
				w.WriteHeader(http.StatusUnauthorized)
			}
			w.Write([]byte(answer))
		}))
		var out strings.Builder
		if code := run(t.Context(), []string{"status", "--check", "--addr", node.URL}, nil, &out, &out); code != want {
			t.Errorf("%s: exit code %d, want %d: %s", answer, code, want, out.String())
		}
		node.Close()
	}
}
