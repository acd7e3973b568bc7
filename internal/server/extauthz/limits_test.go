package extauthz

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"rescind/internal/server/forwardauth"
)

// decode decodes a request as the server does.
func decode(wire []byte, into *auth.CheckRequest) error {
	return codec{refused: new(forwardauth.LimitStats)}.Unmarshal(mem.BufferSlice{mem.SliceBuffer(wire)}, into)
}

// wantRefused asserts the metric of refused requests. A limit that is missing from want must be 0.
func (r *rig) wantRefused(t *testing.T, want map[string]int) {
	t.Helper()
	page := httptest.NewRecorder()
	r.api.Handler().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	for _, limit := range []string{"size", "elements", "depth", "headers"} {
		line := fmt.Sprintf("rescind_grpc_requests_refused_total{limit=%q} %d\n", limit, want[limit])
		if !strings.Contains(page.Body.String(), line) {
			t.Errorf("/metrics lacks the line %s", line)
		}
	}
}

func TestOversizedRequestsAreCounted(t *testing.T) {
	r := newRig(t)
	r.ask(t, bearer(mint(t)), nil)
	r.wantRefused(t, nil)

	_, err := r.auth.Check(t.Context(), requestWith(bearer(strings.Repeat("x", maxMessage))))
	if status.Code(err) != codes.ResourceExhausted {
		t.Errorf("a large message: %v", err)
	}
	ctx := t.Context()
	for range maxHeaderFields {
		ctx = metadata.AppendToOutgoingContext(ctx, "x", "y")
	}
	if _, err := r.auth.Check(ctx, requestWith(nil)); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("many headers: %v", err)
	}
	r.wantRefused(t, map[string]int{"size": 1, "headers": 1})
}

func TestCallLimiterOfAnEmbedder(t *testing.T) {
	limiter := NewCallLimiter(1, slog.New(slog.DiscardHandler))
	server := NewGRPCServer(newRig(t).api, limiter)
	conn := must(grpc.NewClient(listen(t, server.Serve, server.Stop),
		grpc.WithTransportCredentials(insecure.NewCredentials())))
	defer conn.Close()
	client := auth.NewAuthorizationClient(conn)

	limiter.TryAcquire(netip.Addr{}, 1)
	if _, err := client.Check(t.Context(), requestWith(nil)); status.Code(err) != codes.Unavailable {
		t.Errorf("at the limit: %v", err)
	}
	limiter.Release(netip.Addr{}, 1)
	if _, err := client.Check(t.Context(), requestWith(nil)); err != nil {
		t.Errorf("below the limit: %v", err)
	}
}

func TestMalformedRequestsAreRefused(t *testing.T) {
	good := string(must(proto.Marshal(requestWith(map[string]string{"name": "value"}))))
	for name, c := range map[string]struct {
		wire string
		want error // nil means any error
	}{
		"cut short":            {good[:len(good)-1], nil},
		"a name is not UTF-8":  {strings.Replace(good, "name", "nam\xff", 1), errText},
		"a path is not UTF-8":  {strings.Replace(good, "/orders", "/order\xff", 1), errText},
		"an entry is too long": {strings.Replace(good, "\x05value", "\x06value", 1), nil},
		"a group in an entry":  {strings.Replace(good, "\x12\x05value", "\x7b\x7c\x12\x03val", 1), errDepth},
	} {
		if err := decode([]byte(c.wire), new(auth.CheckRequest)); err == nil || c.want != nil && !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
