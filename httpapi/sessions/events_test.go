package sessions_test

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/problem"
	"rescind/internal/testing/apitest"
)

// pipes is a listener without a network, so that a server runs in virtual time.
type pipes struct {
	conns chan net.Conn
	done  context.Context
	close context.CancelFunc
}

func newPipes(t *testing.T) pipes {
	ctx, cancel := context.WithCancel(t.Context())
	return pipes{make(chan net.Conn), ctx, cancel}
}

func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }

func (p pipes) Close() error { p.close(); return nil }

func (p pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.done.Done():
		return nil, net.ErrClosed
	}
}

func (p pipes) dial(context.Context, string, string) (net.Conn, error) {
	here, there := net.Pipe()
	p.conns <- there
	return here, nil
}

// streamOf returns the events of a stream, read until the server ends it. meanwhile is
// called once the stream stands.
func streamOf(t *testing.T, r *apitest.Rig, path, raw string, meanwhile func()) (events []string) {
	t.Helper()
	p := newPipes(t)
	server := r.API.NewServer("", r.API.Handler())
	go server.Serve(p)
	defer server.Close()
	transport := &http.Transport{DialContext: p.dial}
	defer transport.CloseIdleConnections()
	req, err := http.NewRequestWithContext(t.Context(), "GET", "http://node"+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+raw)
	resp, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != 200 || resp.Header.Get("Content-Type") != "text/event-stream" {
		t.Fatalf("status %d, %v", resp.StatusCode, resp.Header)
	}
	go meanwhile()
	lines := bufio.NewScanner(resp.Body)
	for lines.Scan() {
		if s := lines.Text(); s != "" && !strings.HasPrefix(s, ":") {
			events = append(events, s)
		}
	}
	if lines.Err() != nil {
		t.Errorf("the stream breaks off: %v", lines.Err())
	}
	return events
}

// TestSessionEvents: a bearer's stream outlives the time-outs of the server and ends with
// the token, in the moment in which the node knows.
func TestSessionEvents(t *testing.T) {
	const later = 10 * time.Minute
	for name, c := range map[string]struct {
		end   func(*apitest.Rig)
		after time.Duration
		want  []string
	}{
		"session revoked": {
			func(r *apitest.Rig) {
				r.Node.RevokeForEver(rescind.Key{Scope: rescind.ScopeSID, Issuer: apitest.Issuer, ID: "session-1"})
			},
			later, []string{"event: revoked", `data: {"reason":"the token has been revoked"}`},
		},
		"another session revoked": {
			func(r *apitest.Rig) {
				r.Node.RevokeForEver(rescind.Key{Scope: rescind.ScopeSID, Issuer: apitest.Issuer, ID: "session-2"})
			},
			time.Hour + rescind.MaxLeeway/2, []string{"event: expired", `data: {"reason":"the token has expired"}`},
		},
		"node closes": {func(r *apitest.Rig) { r.API.Drain() }, later, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, begin := apitest.New(t), time.Now()
				got := streamOf(t, r, "/v1/session/events", apitest.AccessToken(t), func() {
					time.Sleep(later)
					c.end(r)
				})
				if took := time.Since(begin); !slices.Equal(got, c.want) || took != c.after {
					t.Errorf("after %v the events are %q, want %q after %v", took, got, c.want, c.after)
				}
				if len(r.Node.Watches) != 0 {
					t.Error("the token is still watched")
				}
			})
		})
	}
}

func TestSessionPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, begin := apitest.New(t), time.Now()
		poll := func() int {
			return r.Do("GET", "/v1/session/events?timeout=30", apitest.AccessToken(t), "", "").Code
		}
		if got := poll(); got != http.StatusNoContent || time.Since(begin) != 30*time.Second {
			t.Errorf("status %d after %v", got, time.Since(begin))
		}
		time.AfterFunc(10*time.Second, func() {
			r.Node.RevokeForEver(rescind.Key{Scope: rescind.ScopeSub, Issuer: apitest.Issuer, ID: "alice"})
		})
		if got := poll(); got != http.StatusUnauthorized || time.Since(begin) != 40*time.Second {
			t.Errorf("after the logout: status %d after %v", got, time.Since(begin))
		}
		if got := poll(); got != http.StatusUnauthorized || time.Since(begin) != 40*time.Second {
			t.Errorf("a token that is over already: status %d after %v", got, time.Since(begin))
		}
	})
}

func TestSessionEventsRefuse(t *testing.T) {
	r := apitest.New(t)
	apitest.WantStatus(t, r.Do("GET", "/v1/session/events", "", "", ""), http.StatusUnauthorized)
	apitest.WantStatus(t, r.Do("GET", "/v1/session/events", apitest.RefreshToken(t), "", ""), http.StatusUnauthorized)
	apitest.WantStatus(t, r.Do("HEAD", "/v1/session/events", apitest.AccessToken(t), "", ""), http.StatusOK)
	apitest.WantProblem(t, r.Do("GET", "/v1/session/events?timeout=2m", apitest.AccessToken(t), "", ""),
		problem.InvalidField, "timeout")
	apitest.WantProblem(t, r.Do("GET", "/v1/session/events?tiemout=2", apitest.AccessToken(t), "", ""),
		problem.InvalidField, "tiemout")
	r.Node.Verdict = rescind.Unknown
	apitest.WantProblem(t, r.Do("GET", "/v1/session/events", apitest.AccessToken(t), "", ""), problem.CannotKnow, "")
}
