package extauthz

import (
	"cmp"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	core "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"google.golang.org/protobuf/proto"
)

// FuzzQuestion asserts that a request asks the same, whether readQuestion or the protobuf library reads it.
func FuzzQuestion(f *testing.F) {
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
	f.Add(slices.Concat(must(proto.Marshal(all)), must(proto.Marshal(requestWith(nil))))) // merged
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, wire []byte) {
		got, err := readQuestion(wire)
		request := new(auth.CheckRequest)
		if proto.Unmarshal(wire, request) != nil || errors.Is(err, errDepth) || errors.Is(err, errElements) {
			return // the library also refuses faults in fields that readQuestion passes over
		}
		if want := questionIn(request); err != nil || !reflect.DeepEqual(normal(got, want), normal(want, want)) {
			t.Errorf("read %q (%v), want %q", got, err, want)
		}
	})
}

// normal orders the headers. It leaves out those that a later one of their name has replaced in the library's map.
func normal(q, library question) question {
	q.headers = slices.DeleteFunc(slices.Clone(q.headers), func(h header) bool {
		named := slices.ContainsFunc(library.headers, func(other header) bool { return other.name == h.name })
		return named && !slices.Contains(library.headers, h)
	})
	slices.SortFunc(q.headers, func(a, b header) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.value, b.value))
	})
	q.headers = append([]header{}, slices.Compact(q.headers)...)
	q.extensions = maps.Collect(maps.All(q.extensions))
	return q
}

func TestMalformedQuestionsAreRefused(t *testing.T) {
	good := string(must(proto.Marshal(requestWith(map[string]string{"name": "value"}))))
	for name, wire := range map[string]string{
		"cut short":            good[:len(good)-1],
		"a name is no UTF-8":   strings.Replace(good, "name", "nam\xff", 1),
		"a path is no UTF-8":   strings.Replace(good, "/orders", "/order\xff", 1),
		"an entry is too long": strings.Replace(good, "\x05value", "\x06value", 1),
		"a group in an entry":  strings.Replace(good, "\x12\x05value", "\x7b\x7c\x12\x03val", 1),
	} {
		if q, err := readQuestion([]byte(wire)); err == nil {
			t.Errorf("%s: %q", name, q)
		}
	}
}
