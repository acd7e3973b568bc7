// Package extauthz lets Envoy ask about tokens by gRPC: the external authorization filter
// (envoy.service.auth.v3.Authorization/Check). It gives the same answers as /v1/check,
// and they are counted together. It is a separate package so that programs that embed
// only httpapi do not compile Envoy's API.
package extauthz

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	envoytype "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	rpc "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"rescind/httpapi/forwardauth"
	"rescind/internal/problem"
)

// ClaimsKey is the key of the claims in the dynamic metadata of an accepted
// request, which Envoy keeps under "envoy.filters.http.ext_authz".
const ClaimsKey = "claims"

// Source returns what judges requests now; *httpapi.API is one.
type Source interface {
	ForwardAuth() *forwardauth.Authorizer
}

// Server answers Envoy.
type Server struct {
	auth.UnimplementedAuthorizationServer
	source Source
}

// NewServer returns a server that answers as /v1/check of the source does.
func NewServer(source Source) *Server { return &Server{source: source} }

// Check judges the token of one request. It never returns an error: what Envoy
// can't get an answer to, it may be configured to let pass.
func (s *Server) Check(ctx context.Context, req *auth.CheckRequest) (*auth.CheckResponse, error) {
	wire, denial := s.authorize(ctx, attributesOf(req))
	if denial != nil {
		return denial, nil
	}
	answer := new(auth.CheckResponse)
	if err := proto.Unmarshal(wire, answer); err != nil { // only Go code can name a header with invalid UTF-8
		return denied(ctx, s.source.ForwardAuth(), fmt.Errorf("decode the response for Envoy: %w", err)), nil
	}
	return answer, nil
}

// service is Envoy's, with a handler of our own.
var service = grpc.ServiceDesc{
	ServiceName: auth.Authorization_ServiceDesc.ServiceName,
	HandlerType: auth.Authorization_ServiceDesc.HandlerType,
	Metadata:    auth.Authorization_ServiceDesc.Metadata,
	Methods:     []grpc.MethodDesc{{MethodName: "Check", Handler: handleCheck}},
}

// handleCheck leaves the request and the answer encoded, unless there are interceptors to read them.
func handleCheck(srv any, ctx context.Context, read func(any) error, chain grpc.UnaryServerInterceptor) (any, error) {
	if chain != nil {
		return auth.Authorization_ServiceDesc.Methods[0].Handler(srv, ctx, read, chain)
	}
	request := new(encoded)
	if err := read(request); err != nil {
		return nil, err
	}
	a, err := readAttributes(request.ProtoReflect().GetUnknown())
	if err != nil {
		return nil, status.Errorf(codes.Internal, "read the request: %v", err) // the code that grpc-go gives
	}
	wire, denial := srv.(*Server).authorize(ctx, a)
	if denial != nil {
		return denial, nil
	}
	answer := new(encoded)
	answer.ProtoReflect().SetUnknown(wire)
	return answer, nil
}

// authorize returns either the encoded answer that lets a request pass, or a denial.
func (s *Server) authorize(ctx context.Context, a attributes) (wire []byte, denial *auth.CheckResponse) {
	authorizer := s.source.ForwardAuth()
	verified, err := authorizer.Authorize(ctx, forwardauth.Request{
		Header:      askedOf(a),
		Certificate: a.certificate,
		Terms:       func() (forwardauth.Terms, error) { return forwardauth.TermsIn(a.extensions) },
	})
	if err != nil {
		return nil, denied(ctx, authorizer, err)
	}
	identity := http.Header{}
	authorizer.Identify(identity, verified)
	var claims []byte
	if verified != nil {
		claims = verified.Claims()
	}
	return accepted(identity, forged(authorizer, a), claims), nil
}

// asked are the headers that are looked at, by their names in lower case.
var asked = func() map[string]string {
	all := make(map[string]string)
	for _, name := range forwardauth.AskedHeaders() {
		all[strings.ToLower(name)] = name
	}
	return all
}()

// askedOf returns what is looked at, with the method and path that Envoy tells.
func askedOf(a attributes) http.Header {
	all := http.Header{}
	for name, value := range a.headers {
		if name, ok := asked[name]; ok {
			all[name] = append(all[name], value)
		}
	}
	forwardauth.SetOriginal(all, a.method, a.host, a.path)
	return all
}

// forged returns the headers of a request that some backend would take for those of an
// identity.
func forged(authorizer *forwardauth.Authorizer, a attributes) (names []string) {
	control := func(c rune) bool { return c <= ' ' }
	for name := range a.headers {
		if authorizer.Forges(name) && !strings.ContainsFunc(name, control) {
			names = append(names, name)
		}
	}
	return names
}

// overwrite is what Envoy is to do with each header of an answer.
const overwrite = core.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD

// denied passes on the answer that /v1/check gives.
func denied(ctx context.Context, authorizer *forwardauth.Authorizer, err error) *auth.CheckResponse {
	refusal := authorizer.DenialOf(ctx, err)
	out := &auth.DeniedHttpResponse{
		Status: &envoytype.HttpStatus{Code: envoytype.StatusCode(refusal.Status)},
		Body:   string(refusal.Body),
	}
	for name, values := range refusal.Header {
		if name != "Content-Length" { // Envoy counts for itself
			h := &core.HeaderValue{Key: name, Value: values[0]}
			out.Headers = append(out.Headers, &core.HeaderValueOption{Header: h, AppendAction: overwrite})
		}
	}
	return &auth.CheckResponse{
		Status:       &rpc.Status{Code: int32(problem.Of(err).GRPC)},
		HttpResponse: &auth.CheckResponse_DeniedResponse{DeniedResponse: out},
	}
}
