package extauthz

import (
	"fmt"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/emptypb"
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
	errElements = fmt.Errorf("the request has more than %d headers and metadata entries; send fewer", maxElements)
	errDepth    = fmt.Errorf(
		"the request is nested more than %d messages deep, or uses proto2 groups; flatten it", maxDepth)
)

// encoded carries a message that stays encoded. It knows no field, so a codec for protobuf keeps them all as they are.
// Ours passes them on without looking: their reader sees to the bounds.
type encoded struct{ emptypb.Empty }

// codec is grpc-go's codec for protobuf, with bounds on the memory of a message.
type codec struct{ encoding.CodecV2 }

// Marshal gives an answer a buffer of its own size. An answer stays until the client takes it, and grpc-go's pool has
// no size between 32 KiB and 1 MiB.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	if e, ok := v.(*encoded); ok {
		return mem.BufferSlice{mem.SliceBuffer(e.ProtoReflect().GetUnknown())}, nil
	}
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
	if e, ok := v.(*encoded); ok {
		e.ProtoReflect().SetUnknown(wire.Materialize())
		return nil
	}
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
		if depth > maxDepth {
			return errDepth
		}
		f, rest, err := nextField(wire)
		if err != nil {
			return err
		}
		if known := kind.Fields().ByNumber(f.number); known != nil && (known.Message() != nil || known.IsList()) {
			if *n++; *n > maxElements {
				return errElements
			}
			if inner := known.Message(); inner != nil {
				if err := n.add(f.content, inner, depth+1); err != nil {
					return err
				}
			}
		}
		wire = rest
	}
	return nil
}

// field is a field of an encoded message.
type field struct {
	number    protowire.Number
	delimited bool   // it holds a string, bytes or a message
	content   []byte // nil unless it is delimited
}

// nextField splits the first field from an encoded message.
func nextField(wire []byte) (f field, rest []byte, err error) {
	number, wireType, tag := protowire.ConsumeTag(wire)
	if tag < 0 {
		return f, nil, protowire.ParseError(tag)
	}
	var length int
	switch wireType {
	case protowire.StartGroupType: // even skipping a group recurses
		return f, nil, errDepth
	case protowire.BytesType:
		f.content, length = protowire.ConsumeBytes(wire[tag:])
	default:
		length = protowire.ConsumeFieldValue(number, wireType, wire[tag:])
	}
	if length < 0 {
		return f, nil, protowire.ParseError(length)
	}
	f.number, f.delimited = number, wireType == protowire.BytesType
	return f, wire[tag+length:], nil
}
