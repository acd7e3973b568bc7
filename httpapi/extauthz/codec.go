package extauthz

import (
	"fmt"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

const (
	// maxElements bounds the messages, map entries and list elements within a request. Two bytes on the wire make one of
	// them, which takes a hundred bytes or more in memory. Envoy sends one for each header or element of a list, and two
	// for each field of metadata.
	maxElements = 2048

	// maxDepth bounds how deep messages nest, and so the stack that decodes them. It is the default of protobuf in C++.
	maxDepth = 100
)

var (
	errElements = fmt.Errorf("the request has more than %d headers and elements of metadata; send fewer", maxElements)
	errDepth    = fmt.Errorf("the request nests deeper than %d messages, or has groups of proto2; flatten it", maxDepth)
)

// codec is grpc-go's codec for protobuf, with bounds on the memory of a message.
type codec struct{ encoding.CodecV2 }

// Marshal gives an answer a buffer of its own size. An answer stays until the client takes it, and grpc-go's pool has
// no size between 32 KiB and 1 MiB.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	message, ok := v.(proto.Message)
	if !ok {
		return c.CodecV2.Marshal(v)
	}
	wire, err := proto.Marshal(message)
	if err != nil {
		return nil, err
	}
	return mem.BufferSlice{mem.SliceBuffer(wire)}, nil
}

// Unmarshal refuses a request beyond maxElements or maxDepth before it decodes any of it.
func (c codec) Unmarshal(wire mem.BufferSlice, v any) error {
	message, known := v.(proto.Message)
	if !known {
		return c.CodecV2.Unmarshal(wire, v)
	}
	whole := wire.MaterializeToBuffer(mem.DefaultBufferPool())
	defer whole.Free()
	var seen elements
	if err := seen.add(whole.ReadOnlyData(), message.ProtoReflect().Descriptor(), 0); err != nil {
		return err
	}
	return proto.Unmarshal(whole.ReadOnlyData(), message)
}

// elements counts those of one request.
type elements int

// add counts the elements of an encoded message of that kind, which lies at that depth.
func (n *elements) add(wire []byte, kind protoreflect.MessageDescriptor, depth int) error {
	for len(wire) > 0 {
		number, wireType, tag := protowire.ConsumeTag(wire)
		if depth > maxDepth || wireType == protowire.StartGroupType { // even skipping a group recurses
			return errDepth
		}
		_, _, length := protowire.ConsumeField(wire)
		if length < 0 {
			return protowire.ParseError(length)
		}
		if field := kind.Fields().ByNumber(number); field != nil && (field.Message() != nil || field.IsList()) {
			if *n++; *n > maxElements {
				return errElements
			}
			if field.Message() != nil && wireType == protowire.BytesType {
				inner, _ := protowire.ConsumeBytes(wire[tag:])
				if err := n.add(inner, field.Message(), depth+1); err != nil {
					return err
				}
			}
		}
		wire = wire[length:]
	}
	return nil
}
