package extauthz

import (
	"cmp"
	"errors"
	"unicode/utf8"

	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"google.golang.org/protobuf/encoding/protowire"
)

// question is all that is looked at of a CheckRequest.
type question struct {
	method, host, path string
	certificate        string // of the client, with include_peer_certificate
	extensions         map[string]string

	// headers have their names in lower case. By default Envoy joins several of one name by commas, so that two tokens
	// are refused as one that has a comma; with encode_raw_headers it does not.
	headers []header
}

type header struct{ name, value string }

// questionIn returns the question of a decoded request.
func questionIn(req *auth.CheckRequest) question {
	all := req.GetAttributes()
	http := all.GetRequest().GetHttp()
	q := question{
		method: http.GetMethod(), host: http.GetHost(), path: http.GetPath(),
		certificate: all.GetSource().GetCertificate(), extensions: all.GetContextExtensions(),
	}
	for name, value := range http.GetHeaders() {
		q.headers = append(q.headers, header{name, value})
	}
	for _, h := range http.GetHeaderMap().GetHeaders() {
		q.headers = append(q.headers, header{h.GetKey(), cmp.Or(string(h.GetRawValue()), h.GetValue())})
	}
	return q
}

// readQuestion returns the question of an encoded request, and passes over everything else. The protobuf library would
// also build addresses, metadata and a map of the headers, which takes longer than all the rest of a check. One thing
// differs: where a map has a header twice, which no encoder writes, both count.
func readQuestion(wire []byte) (question, error) {
	var r questionReader
	r.only(1, wire, func(attributes []byte) { r.each(attributes, r.attribute) })
	return r.question, r.err
}

// questionReader knows the numbers of fields in Envoy's attribute_context.proto and base.proto.
type questionReader struct {
	question
	err error // the first; nothing is read after it
}

// attribute reads a field of an AttributeContext.
func (r *questionReader) attribute(number protowire.Number, field []byte) {
	switch number {
	case 1: // source
		r.only(5, field, func(certificate []byte) { r.certificate = r.text(certificate) })
	case 4: // request
		r.only(2, field, func(http []byte) { r.each(http, r.http) })
	case 10: // context_extensions
		if r.extensions == nil {
			r.extensions = map[string]string{}
		}
		entry, _ := r.entry(field)
		r.extensions[entry.name] = entry.value
	}
}

// http reads a field of an AttributeContext.HttpRequest.
func (r *questionReader) http(number protowire.Number, field []byte) {
	switch number {
	case 2:
		r.method = r.text(field)
	case 3: // headers
		entry, _ := r.entry(field)
		r.headers = append(r.headers, entry)
	case 4:
		r.path = r.text(field)
	case 5:
		r.host = r.text(field)
	case 13: // header_map
		r.only(1, field, func(value []byte) {
			entry, raw := r.entry(value)
			r.headers = append(r.headers, header{entry.name, cmp.Or(string(raw), entry.value)})
		})
	}
}

// entry reads an entry of a map, or a HeaderValue, which may have a raw value as well.
func (r *questionReader) entry(wire []byte) (entry header, raw []byte) {
	if len(r.headers)+len(r.extensions) >= maxElements {
		r.fail(errElements)
	}
	r.each(wire, func(number protowire.Number, field []byte) {
		switch number {
		case 1:
			entry.name = r.text(field)
		case 2:
			entry.value = r.text(field)
		case 3:
			raw = field
		}
	})
	return entry, raw
}

var errText = errors.New("a string of the request is not UTF-8; with encode_raw_headers, Envoy sends headers as bytes")

func (r *questionReader) text(field []byte) string {
	if !utf8.Valid(field) {
		r.fail(errText)
	}
	return string(field)
}

// each calls read with those fields of a message that hold strings, bytes or messages.
func (r *questionReader) each(message []byte, read func(protowire.Number, []byte)) {
	for len(message) > 0 && r.err == nil {
		var f field
		f, message, r.err = nextField(message)
		if f.delimited {
			read(f.number, f.content)
		}
	}
}

// only calls read with each occurrence of one field.
func (r *questionReader) only(wanted protowire.Number, message []byte, read func([]byte)) {
	r.each(message, func(number protowire.Number, field []byte) {
		if number == wanted {
			read(field)
		}
	})
}

func (r *questionReader) fail(err error) { r.err = cmp.Or(r.err, err) }
