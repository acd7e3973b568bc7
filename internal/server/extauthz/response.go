package extauthz

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"unicode/utf8"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	envoytype "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	rpc "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/structpb"

	"rescind/internal/base/problem"
	"rescind/internal/server/forwardauth"
)

var errHeaderText = errors.New("build the response for Envoy: a header is not valid UTF-8")

// accepted returns the response that lets a request pass. The response sets the identity headers that have a value,
// and removes the empty and the forged ones. The claims, if there are any, become the dynamic metadata.
//
// accepted fails if protobuf could not encode a header. The call would otherwise end in a gRPC error.
func accepted(identity http.Header, forged []string, claims []byte) (*auth.CheckResponse, error) {
	ok := new(auth.OkHttpResponse)
	for _, name := range forged {
		if !utf8.ValidString(name) {
			return nil, errHeaderText
		}
		if _, ours := identity[http.CanonicalHeaderKey(name)]; !ours { // The next loop handles identity headers.
			ok.HeadersToRemove = append(ok.HeadersToRemove, name)
		}
	}
	for name, values := range identity {
		switch value := values[0]; {
		case value == "":
			ok.HeadersToRemove = append(ok.HeadersToRemove, name)
		case utf8.ValidString(value):
			ok.Headers = append(ok.Headers, overwrite(name, value))
		default:
			return nil, errHeaderText
		}
	}
	slices.Sort(ok.HeadersToRemove)
	return &auth.CheckResponse{
		Status:          &rpc.Status{}, // The zero code is OK.
		HttpResponse:    &auth.CheckResponse_OkResponse{OkResponse: ok},
		DynamicMetadata: metadataOf(claims),
	}, nil
}

// metadataOf returns the dynamic metadata for a token's claims, given as JSON. It returns nil if there are no claims,
// or if a Struct cannot hold them, as with a number beyond the range of a float64.
func metadataOf(claims []byte) *structpb.Struct {
	fields := new(structpb.Struct)
	if len(claims) == 0 || protojson.Unmarshal(claims, fields) != nil {
		return nil
	}
	return &structpb.Struct{Fields: map[string]*structpb.Value{ClaimsKey: structpb.NewStructValue(fields)}}
}

// denied returns the response that /v1/check gives for err, in Envoy's format.
func denied(ctx context.Context, authorizer *forwardauth.Authorizer, err error) *auth.CheckResponse {
	denial := authorizer.DenialOf(ctx, err)
	out := &auth.DeniedHttpResponse{
		Status: &envoytype.HttpStatus{Code: envoytype.StatusCode(denial.Status)},
		Body:   string(denial.Body),
	}
	denial.Header.Del("Content-Length") // Envoy computes the length itself.
	for name, values := range denial.Header {
		for _, value := range values { // Envoy keeps all of a denial's values for one name, as Set-Cookie needs.
			out.Headers = append(out.Headers, overwrite(name, value))
		}
	}
	return &auth.CheckResponse{
		Status:       &rpc.Status{Code: int32(problem.Of(err).GRPC)},
		HttpResponse: &auth.CheckResponse_DeniedResponse{DeniedResponse: out},
	}
}

// overwrite instructs Envoy to set a header, replacing any existing value.
func overwrite(name, value string) *core.HeaderValueOption {
	return &core.HeaderValueOption{
		Header:       &core.HeaderValue{Key: name, Value: value},
		AppendAction: core.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD,
	}
}
