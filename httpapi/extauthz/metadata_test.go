package extauthz

import (
	"context"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"github.com/go-json-experiment/json/jsontext"
	"google.golang.org/grpc"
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
		got, want := &auth.CheckResponse{DynamicMetadata: metadataOf(claims)}, new(auth.CheckResponse)
		if !jsontext.Value(claims).IsValid() || len(claims) > 4<<10 {
			return // the verifier refuses what is not JSON, or nests as deep as the library's limit
		}
		if s := new(structpb.Struct); protojson.Unmarshal(claims, s) == nil {
			fields := map[string]*structpb.Value{ClaimsKey: structpb.NewStructValue(s)}
			want.DynamicMetadata = &structpb.Struct{Fields: fields}
		}
		wire, err := proto.Marshal(preEncoded(got))
		if err != nil || !proto.Equal(got, want) {
			t.Fatalf("read %v, want %v: %v", got, want, err)
		}
		if err := proto.Unmarshal(wire, got); err != nil || !proto.Equal(got, want) || len(wire) != proto.Size(want) {
			t.Fatalf("sent %v, want %v: %v", got, want, err)
		}
	})
}

func TestPreEncodedCopiesEveryField(t *testing.T) {
	message := new(auth.CheckResponse).ProtoReflect().Descriptor()
	if n := message.Fields().Len() - message.Oneofs().ByName("http_response").Fields().Len(); n != 2 {
		t.Errorf("an answer has %d fields beside http_response, and preEncoded copies 2", n)
	}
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

// TestCheckAllocations pins what it takes to accept a known token and to encode the answer.
func TestCheckAllocations(t *testing.T) {
	race := debug.BuildSetting{Key: "-race", Value: "true"}
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, race) {
		t.Skip("pools drop items under the race detector")
	}
	server := NewServer(newRig(t).api)
	req := &auth.CheckRequest{Attributes: &auth.AttributeContext{Request: &auth.AttributeContext_Request{
		Http: &auth.AttributeContext_HttpRequest{Method: "GET", Path: "/orders", Headers: bearer(mint(t))},
	}}}
	check := func(ctx context.Context, _ any) (any, error) { return server.Check(ctx, req) }
	got := testing.AllocsPerRun(200, func() {
		reply, _ := unary(t.Context(), req, nil, check)
		answer := reply.(*auth.CheckResponse)
		if _, err := proto.Marshal(answer); err != nil || answer.GetOkResponse() == nil {
			t.Fatal(answer, err)
		}
	})
	const most = 33
	if got > most {
		t.Errorf("a check takes %v allocations; at most %d are allowed", got, most)
	}
}
