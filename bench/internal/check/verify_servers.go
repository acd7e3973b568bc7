package check

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/internal/server/extauthz"
	"rescind/internal/server/httpapi"
)

// maxRepeats bounds how often each token is sent in a round: a request takes a hundred times a verification.
const maxRepeats = 20

// servers compares /v1/check and ext_authz with handlers that do nothing, each over one connection.
func (s verifyBench) servers(ctx context.Context, f *fixture.Fixture, r *report.Result) error {
	pool, tokens, err := fixture.NewTokens("ES256", s.tokens)
	if err != nil {
		return err
	}
	node, err := f.OpenNode(ctx, nil)
	if err != nil {
		return err
	}
	api, _, err := f.API(node, pool.Trust, nil)
	if err := cmp.Or(err, fixture.RevokeMany(ctx, node, s.revoked)); err != nil {
		return err
	}
	var steps report.Steps
	add := func(name string, ours, empty client) {
		steps.Add(name, func() error {
			return sampleServers(r, name, slices.Repeat(tokens, min(s.repeats, maxRepeats)), ours, empty)
		})
	}
	nothing := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	oursHTTP, err1 := serveHTTP(f, httpapi.NewServer("", api.Handler(), fixture.Quiet))
	emptyHTTP, err2 := serveHTTP(f, &http.Server{Handler: nothing}) // #nosec G112 -- the floor sets no deadlines
	bare := grpc.NewServer()
	auth.RegisterAuthorizationServer(bare, allowAll{})
	oursGRPC, err3 := serveGRPC(ctx, f, pacedServer{extauthz.NewGRPCServer(api, nil)})
	emptyGRPC, err4 := serveGRPC(ctx, f, bare)
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return err
	}
	add("check.http", oursHTTP, emptyHTTP)
	add("check.grpc", oursGRPC, emptyGRPC)
	err = r.Interleave(ctx, s.rounds, steps)
	r.Grid(report.Grid{
		Title:   "One request about a known token, over one connection",
		Caption: "Client and server share this process. The HTTP client allocates nothing; the gRPC client does.",
		Prefix:  "check.*.",
		Rows: []report.Label{
			{"Rescind /v1/check", "http"}, {"an empty net/http handler", "http.empty"},
			{"Rescind ext_authz", "grpc"}, {"an empty gRPC handler", "grpc.empty"},
		},
		Columns: []report.Label{{"ns", "ns"}, {"times empty", "ratio.empty"}, {"allocations", "allocs"}},
	})
	return err
}

// client asks about a token, and fails unless it is accepted.
type client func(raw string) error

// sampleServers records one round of both.
func sampleServers(r *report.Result, name string, tokens []string, ours, empty client) error {
	a, b := &cost{verify: ours}, &cost{verify: empty}
	if err := alternate(tokens, a, b); err != nil {
		return err
	}
	r.Sample(name+".ratio.empty", a.sample(r, name)/b.sample(r, name+".empty"))
	return nil
}

func serveHTTP(f *fixture.Fixture, s *http.Server) (client, error) {
	addr, err := f.Listen("127.0.0.1:0", s.Serve, func() { s.Close() })
	if err != nil {
		return nil, err
	}
	conn, err := fixture.DialCheck(addr, time.Hour)
	if err != nil {
		return nil, err
	}
	f.DeferErr(conn.Close)
	return conn.Check, nil
}

type grpcServer interface {
	Serve(net.Listener) error
	Stop()
}

// pacedServer accepts connections through extauthz.Paced, as a node does.
type pacedServer struct{ *grpc.Server }

func (s pacedServer) Serve(l net.Listener) error { return s.Server.Serve(extauthz.Paced(l)) }

func serveGRPC(ctx context.Context, f *fixture.Fixture, s grpcServer) (client, error) {
	addr, err := f.Listen("127.0.0.1:0", s.Serve, s.Stop)
	if err != nil {
		return nil, err
	}
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	f.DeferErr(conn.Close)
	envoy, headers := auth.NewAuthorizationClient(conn), map[string]string{}
	request := &auth.CheckRequest{Attributes: &auth.AttributeContext{Request: &auth.AttributeContext_Request{
		Http: &auth.AttributeContext_HttpRequest{Method: http.MethodGet, Path: "/orders", Headers: headers},
	}}}
	return func(raw string) error {
		headers["authorization"] = "Bearer " + raw
		answer, err := envoy.Check(ctx, request)
		if answer.GetStatus().GetCode() != 0 {
			return fmt.Errorf("ext_authz denies a valid token: %v", answer.GetStatus())
		}
		return err
	}, nil
}

// allowAll is the empty gRPC handler.
type allowAll struct{}

func (allowAll) Check(context.Context, *auth.CheckRequest) (*auth.CheckResponse, error) {
	return &auth.CheckResponse{}, nil
}
