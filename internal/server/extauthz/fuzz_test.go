package extauthz

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"github.com/golang-jwt/jwt/v5"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/tap"
	"google.golang.org/protobuf/proto"

	"rescind"
)

// genuine reports whether a bearer token was signed with the secret. A fuzzing process
// judges seeds that another one has made, at another time, and one may expire between the check and this.
func genuine(authorization string) bool {
	_, raw, _ := strings.Cut(authorization, " ")
	_, err := jwt.Parse(strings.TrimSpace(raw), func(*jwt.Token) (any, error) { return secret, nil },
		jwt.WithValidMethods([]string{"HS256"}), jwt.WithLeeway(rescind.MaxLeeway+time.Minute))
	return err == nil
}

// FuzzCheck asserts that every message that an unauthenticated client can send gets an answer that Envoy takes, and
// that none passes without the token.
func FuzzCheck(f *testing.F) {
	r := newRig(f)
	good := mint(f)
	ask := func(a *auth.AttributeContext) []byte {
		raw, err := proto.Marshal(&auth.CheckRequest{Attributes: a})
		if err != nil {
			f.Fatal(err)
		}
		return raw
	}
	of := func(headers, extensions map[string]string) *auth.AttributeContext {
		return &auth.AttributeContext{
			Request:           &auth.AttributeContext_Request{Http: &auth.AttributeContext_HttpRequest{Headers: headers}},
			ContextExtensions: extensions,
		}
	}
	for _, seed := range []*auth.AttributeContext{
		nil,
		{},
		of(nil, nil),
		of(bearer(good), nil),
		of(bearer(good), map[string]string{
			"require_scope": "read", "require_aud": "api", "require_iss": issuer, "require_claim": "groups:x",
		}),
		of(bearer(good), map[string]string{"require_nothing": "x"}),
		of(map[string]string{"authorization": "Basic eA==", "rescind-version": "1.2.3", "rescind-max-staleness": "1s"}, nil),
		{Request: &auth.AttributeContext_Request{Http: &auth.AttributeContext_HttpRequest{
			HeaderMap: &core.HeaderMap{
				Headers: []*core.HeaderValue{
					nil, {Key: "authorization", RawValue: []byte("Bearer " + good)},
					{Key: "authorization", RawValue: []byte("Bearer \xff")},
				},
			},
		}}},
	} {
		f.Add(ask(seed))
	}
	server := NewServer(r.api)
	f.Fuzz(func(t *testing.T, raw []byte) {
		req := new(auth.CheckRequest)
		if decode(raw, req) != nil {
			return
		}
		reply, err := server.Check(t.Context(), req)
		if err != nil {
			t.Fatalf("%v: an error, which Envoy may be configured to let pass: %v", req, err)
		}
		answer := new(auth.CheckResponse)
		if err := proto.Unmarshal(must(proto.Marshal(reply)), answer); err != nil {
			t.Fatalf("%v: Envoy could not read the answer: %v", req, err)
		}
		if err := answer.ValidateAll(); err != nil {
			t.Fatalf("%v: Envoy would refuse the answer: %v", req, err)
		}
		headers := answer.GetOkResponse().GetHeaders()
		if answer.GetStatus().GetCode() == int32(codes.OK) {
			given := checkedHeaders(req.GetAttributes().GetRequest().GetHttp())["Authorization"]
			if req.GetAttributes().GetContextExtensions()["optional"] != "true" && !slices.ContainsFunc(given, genuine) {
				t.Fatalf("%v passed without a token", req)
			}
		} else {
			status := answer.GetDeniedResponse().GetStatus().GetCode()
			if status < http.StatusBadRequest || status >= 600 || status == http.StatusInternalServerError {
				t.Fatalf("%v: status %v", req, status)
			}
			headers = answer.GetDeniedResponse().GetHeaders()
		}
		for _, h := range headers {
			if strings.ContainsAny(h.GetHeader().GetKey()+h.GetHeader().GetValue(), "\r\n\x00") {
				t.Fatalf("%v: a header of the answer is %q", req, h.GetHeader())
			}
		}
	})
}

// FuzzHeaders asserts that what a call keeps of its headers is bounded whatever they are, and
// that what anything here reads of an honest call stays.
func FuzzHeaders(f *testing.F) {
	f.Add("/a/B", "traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", uint16(1))
	f.Add("/a/B", "x-bin", strings.Repeat("A", 3000), uint16(60))
	f.Add("", "grpc-accept-encoding", strings.Repeat("gzip,", 300), uint16(1))
	f.Add(strings.Repeat("/", 2000), "", "", uint16(1000))
	f.Fuzz(func(t *testing.T, method, name, value string, times uint16) {
		const honest = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
		header := metadata.MD{"traceparent": {honest}}
		for i := range times {
			header.Append(name, value)
			header.Append(fmt.Sprint(name, i%100), value)
		}
		info := &tap.Info{FullMethodName: method, Header: header}
		if trim(info) != nil {
			return // the call ends, and nothing of it stays
		}
		size := len(info.FullMethodName)
		for name, values := range info.Header {
			for _, value := range values {
				size += len(name) + len(value)
			}
		}
		if most := max(fewHeaders, len(keptHeaders)*(maxHeaderText+16)) + maxHeaderText; size > most {
			t.Fatalf("%d bytes are kept; at most %d are allowed", size, most)
		}
		if got := info.Header["traceparent"]; !strings.EqualFold(name, "traceparent") &&
			!slices.Equal(got, []string{honest}) {
			t.Fatalf("traceparent is now %q", got)
		}
	})
}
