package extauthz

import (
	"errors"
	"fmt"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"rescind/internal/server/forwardauth"
)

const (
	// maxElements bounds the messages, map entries and list elements within a request. An element can take two bytes on
	// the wire and a hundred or more in memory. Envoy sends one for each header or list element, and two for each field
	// of metadata.
	maxElements = 2048

	// maxDepth bounds how deep messages nest, and so the stack that decodes them. It is the default of protobuf in C++.
	maxDepth = 100
)

var (
	errElements = fmt.Errorf("the request has more than %d headers and metadata entries; send fewer", maxElements)
	errDepth    = fmt.Errorf(
		"the request is nested more than %d messages deep, or uses proto2 groups; flatten it", maxDepth)
	errText = errors.New(
		"the request contains a string that is not UTF-8; set encode_raw_headers so that Envoy sends headers as bytes")
)

// codec is grpc-go's protobuf codec, with bounds on the memory that a message takes.
type codec struct {
	encoding.CodecV2
	refused *forwardauth.LimitStats
}

// Marshal encodes a response into a buffer of its own size. A response stays in memory until the client reads it, and
// grpc-go's pool has no size between 32 KiB and 1 MiB.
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

// Unmarshal refuses and counts a request beyond maxElements or maxDepth before it decodes any of it.
func (c codec) Unmarshal(wire mem.BufferSlice, v any) error {
	message, known := v.(proto.Message)
	if !known {
		return c.CodecV2.Unmarshal(wire, v)
	}
	buffer := wire.MaterializeToBuffer(mem.DefaultBufferPool())
	defer buffer.Free()
	var count elementCount
	if err := count.add(buffer.ReadOnlyData(), message.ProtoReflect().Descriptor(), 0); err != nil {
		switch {
		case errors.Is(err, errElements):
			c.refused.Elements.Add(1)
		case errors.Is(err, errDepth):
			c.refused.Depth.Add(1)
		}
		return err
	}
	err := proto.Unmarshal(buffer.ReadOnlyData(), message)
	if _, ok := errors.AsType[invalidUTF8Error](err); ok {
		return errText
	}
	return err
}

// invalidUTF8Error matches the protobuf library's unexported error for a string field that is not UTF-8.
type invalidUTF8Error interface {
	error
	InvalidUTF8() bool
}

// elementCount counts the elements of one request. The protobuf library has no such limit, and it skips unknown groups
// recursively whatever its RecursionLimit is.
type elementCount int

// add counts the elements of an encoded message of the given kind, which is nested at the given depth.
func (n *elementCount) add(wire []byte, kind protoreflect.MessageDescriptor, depth int) error {
	for len(wire) > 0 {
		if depth > maxDepth {
			return errDepth
		}
		number, content, rest, err := nextField(wire)
		if err != nil {
			return err
		}
		if field := kind.Fields().ByNumber(number); field != nil && (field.Message() != nil || field.IsList()) {
			if *n++; *n > maxElements {
				return errElements
			}
			if inner := field.Message(); inner != nil {
				if err := n.add(content, inner, depth+1); err != nil {
					return err
				}
			}
		}
		wire = rest
	}
	return nil
}

// nextField splits the first field from an encoded message. The content is nil unless the field is length-delimited.
func nextField(wire []byte) (number protowire.Number, content, rest []byte, err error) {
	number, wireType, tag := protowire.ConsumeTag(wire)
	if tag < 0 {
		return 0, nil, nil, protowire.ParseError(tag)
	}
	var length int
	switch wireType {
	case protowire.StartGroupType: // Even skipping a group recurses.
		return 0, nil, nil, errDepth
	case protowire.BytesType:
		content, length = protowire.ConsumeBytes(wire[tag:])
	default:
		length = protowire.ConsumeFieldValue(number, wireType, wire[tag:])
	}
	if length < 0 {
		return 0, nil, nil, protowire.ParseError(length)
	}
	return number, content, wire[tag+length:], nil
}
