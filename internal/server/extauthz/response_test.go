package extauthz

import (
	"context"
	"net/http"
	"reflect"
	"testing"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	rpc "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

func TestClaimsBecomeMetadata(t *testing.T) {
	got := metadataOf([]byte(`{"\u00e4":"\n","list":[true,null,1.5e3,{}]}`)).AsMap()
	want := map[string]any{ClaimsKey: map[string]any{"ä": "\n", "list": []any{true, nil, 1500.0, map[string]any{}}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("metadata %v, want %v", got, want)
	}
	for _, claims := range []string{``, `[]`, `null`, `{"a":`, `{"a":"\ud800"}`, `{"a":1e999}`} {
		if got := metadataOf([]byte(claims)); got != nil {
			t.Errorf("claims %s, which a Struct cannot hold, become %v", claims, got)
		}
	}
}

func TestAcceptedHeaders(t *testing.T) {
	identity := http.Header{"X-Auth-Subject": {"alice"}, "X-Auth-Session": {""}}
	got := must(accepted(identity, []string{"x_auth_subject", "x-auth-subject", "x-auth-session"}, nil))
	want := &auth.CheckResponse{Status: &rpc.Status{}, HttpResponse: &auth.CheckResponse_OkResponse{
		OkResponse: &auth.OkHttpResponse{
			Headers: []*core.HeaderValueOption{{
				Header:       &core.HeaderValue{Key: "X-Auth-Subject", Value: "alice"},
				AppendAction: core.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD,
			}},
			HeadersToRemove: []string{"X-Auth-Session", "x_auth_subject"},
		},
	}}
	if !proto.Equal(got, want) {
		t.Errorf("response %v, want %v", got, want)
	}
}

func TestAnswerThatCannotBeEncodedDenies(t *testing.T) {
	headers := bearer(mint(t))
	headers["x-auth-\xff"] = "forged"
	answer, err := NewServer(newRig(t).api).Check(t.Context(), requestWith(headers))
	if err != nil || answer.GetStatus().GetCode() == 0 || answer.GetDeniedResponse() == nil {
		t.Errorf("%v, %v", answer, err)
	}
}

func requestWith(headers map[string]string) *auth.CheckRequest {
	return &auth.CheckRequest{Attributes: &auth.AttributeContext{Request: &auth.AttributeContext_Request{
		Http: &auth.AttributeContext_HttpRequest{Method: "GET", Path: "/orders", Headers: headers},
	}}}
}

func TestInterceptorsReadAndChangeMetadata(t *testing.T) {
	addUser := func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		answer, err := next(ctx, req)
		fields := answer.(*auth.CheckResponse).GetDynamicMetadata().GetFields()
		fields["user"] = fields[ClaimsKey].GetStructValue().GetFields()["sub"]
		return answer, err
	}
	answer := newRig(t, grpc.ChainUnaryInterceptor(addUser)).ask(t, bearer(mint(t)), nil)
	if got := answer.GetDynamicMetadata().AsMap(); got["user"] != "alice" {
		t.Errorf("metadata %v", got)
	}
}
