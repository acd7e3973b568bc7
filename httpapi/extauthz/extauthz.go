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
	answer := s.judge(ctx, req)
	if encoded := answer.ProtoReflect().GetUnknown(); encoded != nil {
		if err := proto.Unmarshal(encoded, answer); err != nil { // only Go code can name a header with invalid UTF-8
			return denied(ctx, s.source.ForwardAuth(), fmt.Errorf("decode the answer for Envoy: %w", err)), nil
		}
	}
	return answer, nil
}

// direct is a Server whose answers go straight to the wire, so that it need not decode them.
type direct struct{ *Server }

// Check is part of auth.AuthorizationServer.
func (d direct) Check(ctx context.Context, req *auth.CheckRequest) (*auth.CheckResponse, error) {
	return d.judge(ctx, req), nil
}

// judge is Check, but leaves an accepting answer encoded: see [accepted].
func (s *Server) judge(ctx context.Context, req *auth.CheckRequest) *auth.CheckResponse {
	authorizer := s.source.ForwardAuth()
	original := req.GetAttributes().GetRequest().GetHttp()
	verified, err := authorizer.Authorize(ctx, forwardauth.Request{
		Header:      askedOf(original),
		Certificate: req.GetAttributes().GetSource().GetCertificate(), // with include_peer_certificate
		Terms: func() (forwardauth.Terms, error) {
			return forwardauth.TermsIn(req.GetAttributes().GetContextExtensions())
		},
	})
	if err != nil {
		return denied(ctx, authorizer, err)
	}
	identity := http.Header{}
	authorizer.Identify(identity, verified)
	var claims []byte
	if verified != nil {
		claims = verified.Claims()
	}
	return accepted(identity, forged(authorizer, original), claims)
}

// headersOf calls yield with each header, by its name in lower case. By default Envoy
// joins several of one name by commas, so that two tokens are refused as one that has a
// comma; with encode_raw_headers it does not.
func headersOf(r *auth.AttributeContext_HttpRequest, yield func(name, value string)) {
	for name, value := range r.GetHeaders() {
		yield(name, value)
	}
	for _, h := range r.GetHeaderMap().GetHeaders() {
		value := h.GetValue()
		if raw := h.GetRawValue(); len(raw) > 0 {
			value = string(raw)
		}
		yield(h.GetKey(), value)
	}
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
func askedOf(r *auth.AttributeContext_HttpRequest) http.Header {
	h := http.Header{}
	headersOf(r, func(name, value string) {
		if name, ok := asked[name]; ok {
			h[name] = append(h[name], value)
		}
	})
	forwardauth.SetOriginal(h, r.GetMethod(), r.GetHost(), r.GetPath())
	return h
}

// forged returns the headers of a request that some backend would take for those of an
// identity.
func forged(authorizer *forwardauth.Authorizer, r *auth.AttributeContext_HttpRequest) (names []string) {
	headersOf(r, func(name, _ string) {
		control := func(c rune) bool { return c <= ' ' }
		if authorizer.Forges(name) && !strings.ContainsFunc(name, control) {
			names = append(names, name)
		}
	})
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
			header := &core.HeaderValue{Key: name, Value: values[0]}
			out.Headers = append(out.Headers, &core.HeaderValueOption{Header: header, AppendAction: overwrite})
		}
	}
	return &auth.CheckResponse{
		Status:       &rpc.Status{Code: int32(problem.Of(err).GRPC)},
		HttpResponse: &auth.CheckResponse_DeniedResponse{DeniedResponse: out},
	}
}
