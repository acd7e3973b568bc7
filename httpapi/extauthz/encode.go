package extauthz

import (
	"encoding/binary"
	"math"
	"slices"

	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/structpb"
)

// preEncoded returns an answer that is the same on the wire, and cheaper to send. The protobuf library walks the maps
// of the metadata by reflection, twice, and allocates for each entry; but it copies unknown fields as they are. Go
// code can't read the metadata after this, so it must come after all interceptors.
func preEncoded(answer *auth.CheckResponse) *auth.CheckResponse {
	if answer.GetDynamicMetadata() == nil {
		return answer
	}
	var all struct { // in one allocation
		answer   auth.CheckResponse
		metadata structpb.Struct
		wire     [512]byte // enough for the claims of a usual access token
	}
	all.metadata.ProtoReflect().SetUnknown(appendStruct(all.wire[:0], answer.DynamicMetadata))
	all.answer.Status, all.answer.HttpResponse = answer.Status, answer.HttpResponse
	all.answer.DynamicMetadata = &all.metadata
	return &all.answer
}

// The tags of google/protobuf/struct.proto: the number of a field, and its wire type.
const (
	tagElement = 1<<3 | byte(protowire.BytesType) // of a Struct or a ListValue
	tagKey     = 1<<3 | byte(protowire.BytesType)
	tagValue   = 2<<3 | byte(protowire.BytesType)

	tagNull   = 1<<3 | byte(protowire.VarintType)
	tagNumber = 2<<3 | byte(protowire.Fixed64Type)
	tagString = 3<<3 | byte(protowire.BytesType)
	tagBool   = 4<<3 | byte(protowire.VarintType)
	tagStruct = 5<<3 | byte(protowire.BytesType)
	tagList   = 6<<3 | byte(protowire.BytesType)
)

func appendStruct(b []byte, s *structpb.Struct) []byte {
	for name, value := range s.GetFields() {
		entry := len(b)
		b = protowire.AppendString(append(b, tagKey), name)
		b = enclose(tagValue, len(b), appendValue(b, value))
		b = enclose(tagElement, entry, b)
	}
	return b
}

func appendList(b []byte, list *structpb.ListValue) []byte {
	for _, value := range list.GetValues() {
		b = enclose(tagElement, len(b), appendValue(b, value))
	}
	return b
}

func appendValue(b []byte, value *structpb.Value) []byte {
	switch v := value.GetKind().(type) {
	case *structpb.Value_NullValue:
		return append(b, tagNull, 0)
	case *structpb.Value_NumberValue:
		return protowire.AppendFixed64(append(b, tagNumber), math.Float64bits(v.NumberValue))
	case *structpb.Value_StringValue:
		return protowire.AppendString(append(b, tagString), v.StringValue)
	case *structpb.Value_BoolValue:
		return protowire.AppendVarint(append(b, tagBool), protowire.EncodeBool(v.BoolValue))
	case *structpb.Value_StructValue:
		return enclose(tagStruct, len(b), appendStruct(b, v.StructValue))
	case *structpb.Value_ListValue:
		return enclose(tagList, len(b), appendList(b, v.ListValue))
	}
	return b
}

// enclose makes a field of the message b[from:], by putting the tag and its length before it.
func enclose(tag byte, from int, b []byte) []byte {
	head := [1 + binary.MaxVarintLen64]byte{tag}
	return slices.Insert(b, from, protowire.AppendVarint(head[:1], uint64(len(b[from:])))...)
}
