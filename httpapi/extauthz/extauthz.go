// Package extauthz lets Envoy ask about tokens by gRPC: the external authorization filter
// (envoy.service.auth.v3.Authorization/Check). It gives the same answers as /v1/check,
// and they are counted together. It is a separate package so that programs that embed
// only httpapi do not compile Envoy's API.
package extauthz

import (
	"context"
	"net/http"
	"slices"
	"strings"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	envoytype "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	rpc "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc/codes"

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
		return denied(authorizer.DenialOf(ctx, err), problem.Of(err).GRPC), nil
	}
	identity := http.Header{}
	authorizer.Identify(identity, verified)
	answer := accepted(identity, forged(authorizer, original))
	if verified != nil {
		answer.DynamicMetadata = metadataOf(verified.Claims())
	}
	return answer, nil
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

// accepted sets the identity headers. It removes those that the token has no value for,
// and whatever else the client sent that could be taken for one.
func accepted(identity http.Header, forged []string) *auth.CheckResponse {
	var all struct { // the messages of the answer, in one allocation
		answer auth.CheckResponse
		status rpc.Status
		kind   auth.CheckResponse_OkResponse
		ok     auth.OkHttpResponse
	}
	ok := &all.ok
	ok.Headers = make([]*core.HeaderValueOption, 0, len(identity))
	headers := make([]header, len(identity))
	for name, values := range identity {
		if values[0] != "" {
			ok.Headers = append(ok.Headers, headers[len(ok.Headers)].set(name, values[0]))
		} else {
			ok.HeadersToRemove = append(ok.HeadersToRemove, name)
		}
	}
	for _, name := range forged {
		if _, ours := identity[http.CanonicalHeaderKey(name)]; !ours { // else it is replaced
			ok.HeadersToRemove = append(ok.HeadersToRemove, name)
		}
	}
	slices.Sort(ok.HeadersToRemove)
	all.status.Code, all.kind.OkResponse = int32(codes.OK), ok
	all.answer.Status, all.answer.HttpResponse = &all.status, &all.kind
	return &all.answer
}

// denied passes on the answer that /v1/check gives.
func denied(refusal forwardauth.Denial, code problem.Code) *auth.CheckResponse {
	out := &auth.DeniedHttpResponse{
		Status: &envoytype.HttpStatus{Code: envoytype.StatusCode(refusal.Status)},
		Body:   string(refusal.Body),
	}
	for name, values := range refusal.Header {
		if name != "Content-Length" { // Envoy counts for itself
			out.Headers = append(out.Headers, new(header).set(name, values[0]))
		}
	}
	return &auth.CheckResponse{
		Status:       &rpc.Status{Code: int32(code)},
		HttpResponse: &auth.CheckResponse_DeniedResponse{DeniedResponse: out},
	}
}

// header holds both messages that set a header, so that all headers of an answer fit in one allocation.
type header struct {
	option core.HeaderValueOption
	field  core.HeaderValue
}

func (h *header) set(name, value string) *core.HeaderValueOption {
	h.field.Key, h.field.Value = name, value
	h.option.Header, h.option.AppendAction = &h.field, core.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD
	return &h.option
}
