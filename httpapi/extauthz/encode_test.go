package extauthz

import (
	"context"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"github.com/go-json-experiment/json/jsontext"
	rpc "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"
)

// FuzzMetadata asserts that claims are read and encoded as the protobuf library does it.
func FuzzMetadata(f *testing.F) {
	for _, seed := range []string{
		`{}`, `[]`, `null`, `{"a":`, `{"a":[1,}`, `{1:2}`, `{"a":1,"a":2}`, `{"a":"\ud800"}`, `{"a":1e999}`,
		` { "" : "" , "n" : [ 0, -0, 1.5e3, 1e-999, 18446744073709551617 ] } `,
		`{"\"a\u00e4\"":"\ud83d\ude00\n\\","b":[true,false,null,[],{},[{"c":"NaN"}]]}`,
		`{"long":["` + strings.Repeat("ä", 100) + `"` + strings.Repeat(",1", 30) + `]}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, claims []byte) {
		answer := accepted(nil, nil, claims)
		if !jsontext.Value(claims).IsValid() || len(claims) > 4<<10 {
			return // the verifier refuses what is not JSON, or nests as deep as the library's limit
		}
		want := passing(&auth.OkHttpResponse{})
		if s := new(structpb.Struct); protojson.Unmarshal(claims, s) == nil {
			fields := map[string]*structpb.Value{ClaimsKey: structpb.NewStructValue(s)}
			want.DynamicMetadata = &structpb.Struct{Fields: fields}
		}
		assertSent(t, answer, want)
	})
}

// TestAcceptedHeaders asserts that headers of any length are encoded as the protobuf library does it.
func TestAcceptedHeaders(t *testing.T) {
	for _, length := range []int{1, 100, 110, 120, 127, 128, 16370, 16383, 16384} {
		value := strings.Repeat("v", length)
		identity := http.Header{"X-Auth-Subject": {value}, "X-Auth-Session": {""}}
		answer := accepted(identity, []string{"x_auth_subject", "x-auth-subject", "x-auth-session"}, nil)
		assertSent(t, answer, passing(&auth.OkHttpResponse{
			Headers: []*core.HeaderValueOption{{
				Header:       &core.HeaderValue{Key: "X-Auth-Subject", Value: value},
				AppendAction: core.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD,
			}},
			HeadersToRemove: []string{"X-Auth-Session", "x_auth_subject"},
		}))
	}
}

func passing(ok *auth.OkHttpResponse) *auth.CheckResponse {
	return &auth.CheckResponse{Status: &rpc.Status{}, HttpResponse: &auth.CheckResponse_OkResponse{OkResponse: ok}}
}

func assertSent(t *testing.T, wire []byte, want *auth.CheckResponse) {
	t.Helper()
	got := new(auth.CheckResponse)
	if err := proto.Unmarshal(wire, got); err != nil || !proto.Equal(got, want) || len(wire) != proto.Size(want) {
		t.Fatalf("sent %v, want %v: %v", got, want, err)
	}
}

func TestAnswerThatCannotBeDecodedDenies(t *testing.T) {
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

// TestCheckAllocations pins what it takes to read a request, accept its known token and encode the answer. It leaves
// out what grpc-go allocates, and the context and the timer of a call.
func TestCheckAllocations(t *testing.T) {
	race := debug.BuildSetting{Key: "-race", Value: "true"}
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, race) {
		t.Skip("pools drop items under the race detector")
	}
	server, req := NewServer(newRig(t).api), requestWith(bearer(mint(t)))
	wire := mem.BufferSlice{mem.SliceBuffer(must(proto.Marshal(req)))}
	read := func(message any) error { return codec{}.Unmarshal(wire, message) }
	got := testing.AllocsPerRun(200, func() {
		must(codec{}.Marshal(must(handleCheck(server, t.Context(), read, nil)).(*encoded)))
	})
	const most = 20
	if got > most {
		t.Errorf("a check takes %v allocations; at most %d are allowed", got, most)
	}
}
