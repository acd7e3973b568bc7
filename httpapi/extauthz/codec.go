package extauthz

import (
	"fmt"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// maxElements bounds the messages, map entries and list elements within a request. Two bytes on the wire make one of
// them, which takes some hundred in memory. Envoy sends one for each header, and two for each field of metadata.
const maxElements = 2048

// codec is grpc-go's codec for protobuf, with bounds on the memory of a message.
type codec struct{ encoding.CodecV2 }

// Marshal gives an answer a buffer of its own size. An answer stays until the client takes it, and grpc-go's pool has no
// size between 32 KiB and 1 MiB.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	message, ok := v.(proto.Message)
	if !ok {
		return c.CodecV2.Marshal(v)
	}
	wire, err := proto.Marshal(message)
	return mem.BufferSlice{mem.SliceBuffer(wire)}, err
}

// Unmarshal refuses a request of more than maxElements before it decodes any.
func (c codec) Unmarshal(wire mem.BufferSlice, v any) error {
	if message, ok := v.(proto.Message); ok && wire.Len() > 2*maxElements {
		if spend(maxElements, wire.Materialize(), message.ProtoReflect().Descriptor()) < 0 {
			return fmt.Errorf("the request has more than %d headers and fields of metadata; send fewer", maxElements)
		}
	}
	return c.CodecV2.Unmarshal(wire, v)
}

// spend returns the budget less the elements in a message of that kind. It stops once that is negative, which also
// bounds its recursion, and at malformed input, which decoding refuses.
func spend(budget int, wire []byte, kind protoreflect.MessageDescriptor) int {
	for len(wire) > 0 && budget >= 0 {
		number, wireType, length := protowire.ConsumeField(wire)
		if length < 0 {
			break
		}
		switch field := kind.Fields().ByNumber(number); {
		case field == nil:
		case field.Message() != nil && wireType == protowire.BytesType:
			_, _, tag := protowire.ConsumeTag(wire)
			inner, _ := protowire.ConsumeBytes(wire[tag:])
			budget = spend(budget-1, inner, field.Message())
		case field.IsList():
			budget--
		}
		wire = wire[length:]
	}
	return budget
}
