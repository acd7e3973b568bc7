package extauthz

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"google.golang.org/protobuf/proto"
)

// FuzzAttributes asserts that readAttributes finds in a request what the protobuf library does.
func FuzzAttributes(f *testing.F) {
	all := requestWith(map[string]string{"authorization": "Bearer a.b.c", "empty": "", "": "ä"})
	all.Attributes.Source = &auth.AttributeContext_Peer{Principal: "principal", Certificate: "certificate"}
	all.Attributes.Destination = &auth.AttributeContext_Peer{Certificate: "not the client's"}
	all.Attributes.ContextExtensions = map[string]string{"require_scope": "read", "optional": ""}
	http := all.Attributes.Request.Http
	http.Id, http.Host, http.Scheme, http.Size, http.Body = "id", "host", "https", 4, "body"
	http.HeaderMap = &core.HeaderMap{Headers: []*core.HeaderValue{
		{Key: "a", Value: "text"}, {Key: "a", RawValue: []byte("\xff")}, {Key: "b", Value: "text", RawValue: []byte("raw")},
	}}
	f.Add(must(proto.Marshal(all)))
	later := requestWith(map[string]string{"authorization": "Bearer d.e.f"})
	later.Attributes.ContextExtensions = map[string]string{"require_scope": "write"}
	f.Add(slices.Concat(must(proto.Marshal(all)), must(proto.Marshal(later)))) // merged
	http.ProtoReflect().SetUnknown([]byte{fieldPath << 3, 1})                  // the path, with a wrong wire type
	f.Add(must(proto.Marshal(all)))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, wire []byte) {
		got, err := readAttributes(wire)
		request := new(auth.CheckRequest)
		if proto.Unmarshal(wire, request) != nil || errors.Is(err, errDepth) || errors.Is(err, errElements) {
			return // the library also refuses faults in fields that readAttributes passes over
		}
		if want := attributesOf(request); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("read %q (%v), want %q", got, err, want)
		}
	})
}

func TestServiceHasAllOfEnvoysMethods(t *testing.T) {
	if theirs := auth.Authorization_ServiceDesc; len(theirs.Methods)+len(theirs.Streams) != len(service.Methods) {
		t.Errorf("Envoy's service is now %+v; add to ours, and see that handleCheck takes the right method", theirs)
	}
}

func TestMalformedAttributesAreRefused(t *testing.T) {
	good := string(must(proto.Marshal(requestWith(map[string]string{"name": "value"}))))
	for name, wire := range map[string]string{
		"cut short":            good[:len(good)-1],
		"a name is not UTF-8":  strings.Replace(good, "name", "nam\xff", 1),
		"a path is not UTF-8":  strings.Replace(good, "/orders", "/order\xff", 1),
		"an entry is too long": strings.Replace(good, "\x05value", "\x06value", 1),
		"a group in an entry":  strings.Replace(good, "\x12\x05value", "\x7b\x7c\x12\x03val", 1),
	} {
		if a, err := readAttributes([]byte(wire)); err == nil {
			t.Errorf("%s: %q", name, a)
		}
	}
}
