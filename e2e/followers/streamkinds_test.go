package followers_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"rescind"
	"rescind/cluster"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/server/feed"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/fixtures"
	"rescind/token"
	"rescind/token/tokengrpc"
)

// anyNode is a member or a follower.
type anyNode interface {
	token.Checker
	nodeapi.Own
	token.AliveWatcher
	token.Consumer
	token.Revoker
	feed.Node
	Suspensions() int
	Backup(context.Context, io.Writer) (records int, err error)
}

// streamHost serves every kind of stream from one node and one verifier.
type streamHost struct {
	anyNode
	role     string
	verifier *token.Verifier
	ahead    atomic.Int64 // ahead is the time.Duration by which the verifier's clock is set forward.
	watched  atomic.Int64 // watched counts the calls of WatchToken.
}

func newStreamHost(t *testing.T, role string, n anyNode, issuers ...token.TrustedIssuer) *streamHost {
	h := &streamHost{anyNode: n, role: role}
	h.verifier = must(token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers: issuers, Checker: n, Logger: quiet,
		Now: func() time.Time { return time.Now().Add(time.Duration(h.ahead.Load())) },
	}))
	t.Cleanup(h.verifier.Close)
	return h
}

func (h *streamHost) WatchToken(t rescind.Token, revoked func()) (stop func()) {
	defer h.watched.Add(1)
	return h.anyNode.WatchToken(t, revoked)
}

// Status and Watch complete httpapi.Node. No stream of a token uses them.
func (h *streamHost) Status() cluster.Status { return cluster.Status{} }
func (h *streamHost) Watch(context.Context) iter.Seq[cluster.Event] {
	return func(func(cluster.Event) bool) {}
}

// ending is how each kind of stream reports one cause.
type ending struct {
	cause  error  // the context's cause under EndWithToken and UntilRevoked
	event  string // the server-sent event, or "" for none
	status int    // the answer to the long poll
	code   string // the gRPC code
}

// openStreams opens one stream of each kind. The function that it returns waits for their end, and compares it to want.
func (h *streamHost) openStreams(t *testing.T, raw string) (wantEnd func(want ending)) {
	api := httptest.NewServer(must(httpapi.New(httpapi.Config{Node: h, Verifier: h.verifier, Logger: quiet})).Handler())
	t.Cleanup(api.Close)
	ctx, before := t.Context(), h.watched.Load()
	request := func(url string) *http.Request {
		r := must(http.NewRequestWithContext(ctx, "GET", url, nil))
		r.Header.Set("Authorization", "Bearer "+raw)
		return r
	}
	get := func(path string) (code int, body []byte, err error) {
		resp, err := api.Client().Do(request(api.URL + path))
		if err != nil {
			return 0, nil, err
		}
		defer resp.Body.Close()
		body, err = io.ReadAll(resp.Body)
		return resp.StatusCode, body, err
	}
	causeOf := func(ctx context.Context) ending { <-ctx.Done(); return ending{cause: context.Cause(ctx)} }
	client, verified := h.healthClient(t), must(h.verifier.Verify(raw))

	// Each function blocks until its stream ends, and fills in its own field of the ending.
	kinds := map[string]func() ending{
		"events": func() ending {
			code, body, err := get("/v1/session/events")
			if err != nil || code != http.StatusOK {
				return ending{event: fmt.Sprint(code, err)}
			}
			return ending{event: string(regexp.MustCompile(`(?m)^event: .*`).Find(body))}
		},
		"long poll": func() ending {
			code, _, _ := get("/v1/session/events?timeout=60s")
			return ending{status: code}
		},
		"EndWithToken": func() (e ending) {
			handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { e = causeOf(r.Context()) })
			token.Middleware(h.verifier, token.EndWithToken(h))(handler).ServeHTTP(httptest.NewRecorder(), request("/"))
			return e
		},
		"UntilRevoked": func() ending {
			ctx, stop := token.UntilRevoked(ctx, h, verified)
			defer stop()
			return causeOf(ctx)
		},
		"gRPC": func() ending {
			ctx := metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+raw)
			stream, err := client.Watch(ctx, new(grpc_health_v1.HealthCheckRequest))
			for err == nil {
				_, err = stream.Recv()
			}
			return ending{code: status.Code(err).String()}
		},
	}
	ended := make(map[string]chan ending)
	for kind, run := range kinds {
		end := make(chan ending, 1)
		ended[kind] = end
		go func() { end <- run() }()
	}
	fixtures.Eventually(t, "the streams are open", func() bool { return h.watched.Load()-before >= int64(len(kinds)) })

	return func(want ending) {
		t.Helper()
		timeout, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		for kind, end := range ended {
			select {
			case got := <-end:
				if !got.matches(kind, want) {
					t.Errorf("%s at the %s ends with %+v; want %+v", kind, h.role, got, want)
				}
			case <-timeout.Done():
				t.Errorf("%s at the %s stays open", kind, h.role)
			}
		}
	}
}

func (e ending) matches(kind string, want ending) bool {
	switch kind {
	case "events":
		return e.event == want.event
	case "long poll":
		return e.status == want.status
	case "gRPC":
		return e.code == want.code
	}
	return errors.Is(e.cause, want.cause)
}

// healthClient returns the client of a service whose streams send one message and then stay idle.
func (h *streamHost) healthClient(t *testing.T) grpc_health_v1.HealthClient {
	server := grpc.NewServer(
		grpc.StreamInterceptor(tokengrpc.StreamServerInterceptor(h.verifier, tokengrpc.EndWithToken(h))))
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	pipe := bufconn.Listen(1 << 16)
	go server.Serve(pipe)
	t.Cleanup(server.Stop)
	conn := must(grpc.NewClient("passthrough:///pipe", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return pipe.DialContext(ctx) })))
	t.Cleanup(func() { conn.Close() })
	return grpc_health_v1.NewHealthClient(conn)
}
