package extauthz

import (
	"cmp"
	"errors"
	"unicode/utf8"

	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"google.golang.org/protobuf/encoding/protowire"
)

// attributes are all that is looked at of a CheckRequest.
type attributes struct {
	method, host, path string
	certificate        string // of the client, with include_peer_certificate
	extensions         map[string]string

	// By default Envoy joins several headers of one name by commas, so that two tokens are refused as one that has a
	// comma. With encode_raw_headers it lists them. Either way, it sends their names in lower case.
	joined map[string]string
	listed []header
}

type header struct{ name, value string }

// headers yields the name and the value of each header.
func (a *attributes) headers(yield func(name, value string) bool) {
	for name, value := range a.joined {
		if !yield(name, value) {
			return
		}
	}
	for _, h := range a.listed {
		if !yield(h.name, h.value) {
			return
		}
	}
}

// attributesOf returns the attributes of a decoded request.
func attributesOf(req *auth.CheckRequest) attributes {
	all := req.GetAttributes()
	http := all.GetRequest().GetHttp()
	a := attributes{
		method: http.GetMethod(), host: http.GetHost(), path: http.GetPath(), joined: http.GetHeaders(),
		certificate: all.GetSource().GetCertificate(), extensions: all.GetContextExtensions(),
	}
	for _, h := range http.GetHeaderMap().GetHeaders() {
		a.listed = append(a.listed, header{h.GetKey(), cmp.Or(string(h.GetRawValue()), h.GetValue())})
	}
	return a
}

// readAttributes returns the attributes of an encoded request, as the protobuf library would read them. It passes over
// all other fields, and so does not notice faults or excess within those. The library would also build addresses and
// metadata, and fill the maps by reflection.
func readAttributes(wire []byte) (attributes, error) {
	var r reader
	r.only(fieldAttributes, wire, func(all []byte) { r.each(all, r.attribute) })
	return r.attributes, r.err
}

// The numbers of fields in Envoy's external_auth.proto, attribute_context.proto and base.proto.
const (
	fieldAttributes = 1 // of a CheckRequest

	fieldSource, fieldRequest, fieldExtensions = 1, 4, 10 // of an AttributeContext

	fieldCertificate = 5 // of a Peer
	fieldHTTP        = 2 // of a Request

	fieldMethod, fieldHeaders, fieldPath, fieldHost, fieldHeaderMap = 2, 3, 4, 5, 13 // of an HttpRequest

	fieldListed = 1 // of a HeaderMap

	fieldKey, fieldValue, fieldRawValue = 1, 2, 3 // of a HeaderValue; an entry of a map has the first two
)

// reader collects attributes. As in protobuf, the last of a repeated string or key counts.
type reader struct {
	attributes
	entries int   // headers and extensions so far
	err     error // the first; nothing is read after it
}

// attribute reads a field of an AttributeContext.
func (r *reader) attribute(number protowire.Number, content []byte) {
	switch number {
	case fieldSource:
		r.only(fieldCertificate, content, func(certificate []byte) { r.certificate = r.text(certificate) })
	case fieldRequest:
		r.only(fieldHTTP, content, func(http []byte) { r.each(http, r.http) })
	case fieldExtensions:
		r.put(&r.extensions, content)
	}
}

// http reads a field of an HttpRequest.
func (r *reader) http(number protowire.Number, content []byte) {
	switch number {
	case fieldMethod:
		r.method = r.text(content)
	case fieldPath:
		r.path = r.text(content)
	case fieldHost:
		r.host = r.text(content)
	case fieldHeaders:
		r.put(&r.joined, content)
	case fieldHeaderMap:
		r.only(fieldListed, content, func(listed []byte) {
			name, value, raw := r.entry(listed)
			r.listed = append(r.listed, header{name, cmp.Or(string(raw), value)})
		})
	}
}

// put reads an entry into a map, which it makes if need be.
func (r *reader) put(into *map[string]string, entry []byte) {
	if *into == nil {
		*into = map[string]string{}
	}
	key, value, _ := r.entry(entry)
	(*into)[key] = value
}

// entry reads an entry of a map, or a HeaderValue.
func (r *reader) entry(wire []byte) (key, value string, raw []byte) {
	if r.entries++; r.entries > maxElements {
		r.fail(errElements)
	}
	r.each(wire, func(number protowire.Number, content []byte) {
		switch number {
		case fieldKey:
			key = r.text(content)
		case fieldValue:
			value = r.text(content)
		case fieldRawValue:
			raw = content
		}
	})
	return key, value, raw
}

var errText = errors.New(
	"the request contains a string that is not UTF-8; set encode_raw_headers so that Envoy sends headers as bytes")

func (r *reader) text(content []byte) string {
	if !utf8.Valid(content) {
		r.fail(errText)
	}
	return string(content)
}

// each calls read with those fields of a message that hold strings, bytes or messages.
func (r *reader) each(message []byte, read func(protowire.Number, []byte)) {
	for len(message) > 0 && r.err == nil {
		var f field
		f, message, r.err = nextField(message)
		if f.delimited {
			read(f.number, f.content)
		}
	}
}

// only calls read with each occurrence of one field.
func (r *reader) only(wanted protowire.Number, message []byte, read func([]byte)) {
	r.each(message, func(number protowire.Number, content []byte) {
		if number == wanted {
			read(content)
		}
	})
}

func (r *reader) fail(err error) { r.err = cmp.Or(r.err, err) }
