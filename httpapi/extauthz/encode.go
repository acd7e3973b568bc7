package extauthz

import (
	"bytes"
	"encoding/binary"
	"math"
	"net/http"
	"slices"
	"strconv"
	"sync"

	"github.com/go-json-experiment/json/jsontext"
	"google.golang.org/protobuf/encoding/protowire"
)

// accepted returns the answer that lets a request pass. It sets the identity headers. It removes those that the token
// has no value for, and the forged ones: whatever else the client sent that could be taken for one. The claims, if
// there are any, become the dynamic metadata.
//
// The answer is an encoded CheckResponse: building its messages for the protobuf library to walk would take longer than
// judging the token. Nothing is remembered between requests, so each answer belongs to its caller.
func accepted(identity http.Header, forged []string, claims []byte) []byte {
	e := encoders.Get().(*encoder)
	defer encoders.Put(e)
	e.wire = e.wire[:0]
	e.end(e.begin(tagStatus)) // an empty status is OK
	e.headers(identity, forged)
	e.metadata(claims)
	return bytes.Clone(e.wire)
}

// The tags of Envoy's external_auth.proto and base.proto: the number of a field, and its wire type.
const (
	tagStatus   = 1<<3 | byte(protowire.BytesType) // of a CheckResponse
	tagOK       = 3<<3 | byte(protowire.BytesType)
	tagMetadata = 4<<3 | byte(protowire.BytesType)

	tagSet    = 2<<3 | byte(protowire.BytesType) // of an OkHttpResponse
	tagRemove = 5<<3 | byte(protowire.BytesType)

	tagHeader = 1<<3 | byte(protowire.BytesType) // of a HeaderValueOption
	tagAction = 3<<3 | byte(protowire.VarintType)
)

// The tags of google/protobuf/struct.proto.
const (
	tagElement = 1<<3 | byte(protowire.BytesType) // of a Struct or a ListValue
	tagKey     = 1<<3 | byte(protowire.BytesType) // of an entry of a Struct, and of a HeaderValue
	tagValue   = 2<<3 | byte(protowire.BytesType)

	tagNull   = 1<<3 | byte(protowire.VarintType)
	tagNumber = 2<<3 | byte(protowire.Fixed64Type)
	tagString = 3<<3 | byte(protowire.BytesType)
	tagBool   = 4<<3 | byte(protowire.VarintType)
	tagStruct = 5<<3 | byte(protowire.BytesType)
	tagList   = 6<<3 | byte(protowire.BytesType)
)

// encoder writes an answer in the wire format of protobuf.
//
// Bypassing the generated types saves most allocations of a check. The price is that this package knows some twenty
// field numbers of Envoy's stable API, so fuzz tests compare both directions with the protobuf library.
type encoder struct {
	wire []byte

	json   jsontext.Decoder // of the claims
	input  bytes.Buffer     // what json reads, in place
	failed bool             // the claims have something that a Struct can't hold
}

var encoders = sync.Pool{New: func() any { return new(encoder) }}

func (e *encoder) headers(identity http.Header, forged []string) {
	ok := e.begin(tagOK)
	remove := make([]string, 0, 8) // on the stack
	for _, name := range forged {
		if _, ours := identity[http.CanonicalHeaderKey(name)]; !ours { // else it is set or removed below
			remove = append(remove, name)
		}
	}
	for name, values := range identity {
		if values[0] == "" {
			remove = append(remove, name)
			continue
		}
		set := e.begin(tagSet)
		header := e.begin(tagHeader)
		e.wire = protowire.AppendString(append(e.wire, tagKey), name)
		e.wire = protowire.AppendString(append(e.wire, tagValue), values[0])
		e.end(header)
		e.wire = append(e.wire, tagAction, byte(overwrite))
		e.end(set)
	}
	slices.Sort(remove)
	for _, name := range remove {
		e.wire = protowire.AppendString(append(e.wire, tagRemove), name)
	}
	e.end(ok)
}

// metadata encodes the claims as protojson would read them into a Struct, or nothing where it can't. The verifier has
// refused duplicate names, and bounded how deep the claims nest.
func (e *encoder) metadata(claims []byte) {
	e.input, e.failed = *bytes.NewBuffer(claims), false
	e.json.Reset(&e.input, jsontext.AllowDuplicateNames(true))
	if e.json.PeekKind() != jsontext.KindBeginObject {
		return
	}
	before := len(e.wire)
	metadata := e.begin(tagMetadata)
	e.member([]byte(ClaimsKey))
	e.end(metadata)
	if e.failed {
		e.wire = e.wire[:before]
	}
}

// member encodes the next value as an entry of a Struct.
func (e *encoder) member(name []byte) {
	entry := e.begin(tagElement)
	e.wire = protowire.AppendBytes(append(e.wire, tagKey), name)
	e.value(tagValue)
	e.end(entry)
}

// value encodes the next value as a field with the tag.
func (e *encoder) value(tag byte) {
	value := e.begin(tag)
	switch kind := e.json.PeekKind(); kind {
	case jsontext.KindString:
		e.wire = protowire.AppendBytes(append(e.wire, tagString), e.text())
	case jsontext.KindNumber:
		e.wire = protowire.AppendFixed64(append(e.wire, tagNumber), math.Float64bits(e.number()))
	case jsontext.KindBeginObject:
		e.elements(tagStruct, jsontext.KindEndObject, func() { e.member(e.text()) })
	case jsontext.KindBeginArray:
		e.elements(tagList, jsontext.KindEndArray, func() { e.value(tagElement) })
	case jsontext.KindTrue, jsontext.KindFalse:
		e.skip()
		e.wire = protowire.AppendVarint(append(e.wire, tagBool), protowire.EncodeBool(kind == jsontext.KindTrue))
	default: // null, or an error that skip finds
		e.skip()
		e.wire = append(e.wire, tagNull, 0)
	}
	e.end(value)
}

// elements encodes an object or an array, by a call of each for every element.
func (e *encoder) elements(tag byte, closing jsontext.Kind, each func()) {
	all := e.begin(tag)
	for e.skip(); !e.failed && e.json.PeekKind() != closing; {
		each()
	}
	e.skip()
	e.end(all)
}

// begin opens a field that holds a message, with one byte for its length, and returns where the message starts.
func (e *encoder) begin(tag byte) int {
	e.wire = append(e.wire, tag, 0)
	return len(e.wire)
}

// end writes the length of the message that starts there, and moves the message if one byte does not hold it.
func (e *encoder) end(start int) {
	var length [binary.MaxVarintLen64]byte
	e.wire = slices.Replace(e.wire, start-1, start, protowire.AppendVarint(length[:0], uint64(len(e.wire[start:])))...)
}

// text returns the next string. It is valid until the next read.
func (e *encoder) text() []byte {
	quoted, err := e.json.ReadValue()
	e.note(err)
	if bytes.IndexByte(quoted, '\\') < 0 {
		return bytes.Trim(quoted, `"`)
	}
	text, err := jsontext.AppendUnquote(nil, quoted)
	e.note(err)
	return text
}

func (e *encoder) number() float64 {
	literal, err := e.json.ReadValue()
	e.note(err)
	n, err := strconv.ParseFloat(string(literal), 64)
	e.note(err)
	return n
}

// skip passes over one token.
func (e *encoder) skip() {
	_, err := e.json.ReadToken()
	e.note(err)
}

func (e *encoder) note(err error) { e.failed = e.failed || err != nil }
