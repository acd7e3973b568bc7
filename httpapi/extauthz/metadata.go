package extauthz

import (
	"bytes"
	"strconv"
	"strings"
	"sync"

	"github.com/go-json-experiment/json/jsontext"
	"google.golang.org/protobuf/types/known/structpb"
)

// metadataOf returns the dynamic metadata for the claims of a verified token, or nil for claims that a protobuf
// Struct can't hold. It gives what protojson would, which allocates several times for each claim.
//
// Nothing is remembered between requests: each answer belongs to its caller, and there is no cache to bound.
func metadataOf(claims []byte) *structpb.Struct {
	d := decoders.Get().(*decoder)
	defer decoders.Put(d)
	d.input = *bytes.NewBuffer(claims) // the decoder reads a bytes.Buffer in place
	d.Reset(&d.input)
	r := claimReader{dec: &d.Decoder, json: string(claims)}
	all := r.value()
	if r.failed || all.GetStructValue() == nil {
		return nil
	}
	return &structpb.Struct{Fields: map[string]*structpb.Value{ClaimsKey: all}}
}

type decoder struct {
	jsontext.Decoder
	input bytes.Buffer
}

var decoders = sync.Pool{New: func() any { return new(decoder) }}

// claimReader turns JSON into protobuf values. The verifier has bounded how deep the JSON nests.
type claimReader struct {
	dec    *jsontext.Decoder
	json   string // what dec reads; names and strings are cut from it
	free   []slot
	failed bool
}

// slot is a value beside its usual kinds, so that they need no allocation of their own.
type slot struct {
	value  structpb.Value
	text   structpb.Value_StringValue
	number structpb.Value_NumberValue
}

// slotsAtOnce is enough for the claims of a usual access token.
const slotsAtOnce = 12

func (r *claimReader) value() *structpb.Value {
	if len(r.free) == 0 {
		r.free = make([]slot, slotsAtOnce)
	}
	s := &r.free[0]
	r.free = r.free[1:]
	switch r.dec.PeekKind() {
	case jsontext.KindString:
		s.text.StringValue, s.value.Kind = r.text(), &s.text
	case jsontext.KindNumber:
		s.number.NumberValue, s.value.Kind = r.number(), &s.number
	case jsontext.KindBeginObject:
		s.value.Kind = &structpb.Value_StructValue{StructValue: r.object()}
	case jsontext.KindBeginArray:
		s.value.Kind = &structpb.Value_ListValue{ListValue: r.list()}
	case jsontext.KindTrue, jsontext.KindFalse:
		s.value.Kind = &structpb.Value_BoolValue{BoolValue: r.literal() == "true"}
	default: // null, or an error that skip finds
		r.skip()
		s.value.Kind = &structpb.Value_NullValue{}
	}
	return &s.value
}

func (r *claimReader) object() *structpb.Struct {
	fields := map[string]*structpb.Value{}
	for r.skip(); !r.failed && r.dec.PeekKind() != jsontext.KindEndObject; {
		name := r.text()
		fields[name] = r.value()
	}
	r.skip()
	return &structpb.Struct{Fields: fields}
}

func (r *claimReader) list() *structpb.ListValue {
	var values []*structpb.Value
	for r.skip(); !r.failed && r.dec.PeekKind() != jsontext.KindEndArray; {
		values = append(values, r.value())
	}
	r.skip()
	return &structpb.ListValue{Values: values}
}

func (r *claimReader) text() string {
	quoted := r.literal()
	if !strings.Contains(quoted, `\`) {
		return strings.Trim(quoted, `"`)
	}
	text, err := jsontext.AppendUnquote(nil, []byte(quoted))
	r.note(err)
	return string(text)
}

func (r *claimReader) number() float64 {
	n, err := strconv.ParseFloat(r.literal(), 64)
	r.note(err)
	return n
}

// literal returns the next value as it is written.
func (r *claimReader) literal() string {
	raw, err := r.dec.ReadValue()
	r.note(err)
	end := int(r.dec.InputOffset())
	return r.json[end-len(raw) : end]
}

// skip passes over one token.
func (r *claimReader) skip() {
	_, err := r.dec.ReadToken()
	r.note(err)
}

func (r *claimReader) note(err error) { r.failed = r.failed || err != nil }
