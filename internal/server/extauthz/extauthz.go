// Package extauthz serves Envoy's external authorization API over gRPC (envoy.service.auth.v3.Authorization/Check).
// It gives the same answers as /v1/check, and the same metrics count them.
//
// [NewGRPCServer] returns a complete server with limits for unauthenticated clients. [NewServer] returns only the
// service, for registration on another gRPC server. The package is a module of its own, so that the library requires
// neither gRPC nor Envoy's API.
package extauthz

import (
	"context"
	"net/http"

	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"

	"rescind/internal/server/forwardauth"
)

// ClaimsKey is the key of the token's claims in the dynamic metadata of an accepted request. Envoy stores that
// metadata under "envoy.filters.http.ext_authz".
const ClaimsKey = "claims"

// Source provides the current Authorizer, which changes when settings are reloaded. *httpapi.API implements it.
type Source interface {
	ForwardAuth() *forwardauth.Authorizer
}

// Server implements Envoy's Authorization service.
type Server struct {
	auth.UnimplementedAuthorizationServer
	source Source
}

// NewServer returns a service that gives the same answers as the source's /v1/check.
func NewServer(source Source) *Server { return &Server{source: source} }

// Check verifies the token of one request. It reports every failure as a denial and never as an error, because Envoy
// can be configured to let a request pass after an error.
func (s *Server) Check(ctx context.Context, req *auth.CheckRequest) (*auth.CheckResponse, error) {
	authorizer := s.source.ForwardAuth()
	response, err := authorize(ctx, authorizer, req.GetAttributes())
	if err != nil {
		return denied(ctx, authorizer, err), nil
	}
	return response, nil
}

// authorize returns the response that lets a request pass, or the reason to deny the request.
func authorize(
	ctx context.Context, authorizer *forwardauth.Authorizer, attributes *auth.AttributeContext,
) (*auth.CheckResponse, error) {
	request := attributes.GetRequest().GetHttp()
	verified, err := authorizer.Authorize(ctx, forwardauth.Request{
		Header:      checkedHeaders(request, authorizer.TokenHeaders...),
		Certificate: attributes.GetSource().GetCertificate(), // Envoy sends it with include_peer_certificate.
		Terms:       func() (forwardauth.Terms, error) { return forwardauth.TermsIn(attributes.GetContextExtensions()) },
	})
	if err != nil {
		return nil, err
	}
	identity := http.Header{}
	authorizer.Identify(identity, verified)
	var claims []byte
	if verified != nil {
		claims = verified.Claims()
	}
	return accepted(identity, forgedHeaders(authorizer, request), claims)
}
