package gossip

import (
	"rescind/gossip/internal/wire"
	"rescind/internal/protocol/progress"
)

// Package wire defines the messages and their encoding. This file exports them. For the fields of a type, run
// go doc rescind/gossip/internal/wire.TYPE.

// Origin identifies a data directory, and therefore a node. It is a hash of the node's public key, and never 0.
type Origin = progress.Origin

// Position marks a point in the sequence of records that one origin has written. It covers all of the origin's epochs
// (process runs) before Epoch, and the first Seq records of Epoch.
type Position = progress.Position

// Message is the unit that a transport carries: a sender, its epoch and clock, and a [Body].
// Its Append method encodes it, and [Decode] decodes it.
type Message = wire.Message

// Proof is the sender's public key and its signature of a message.
type Proof = wire.Proof

// Body is the content of a message: *[Batch], *[Heartbeat], *[Ack], *[RangeRequest], *[RangeReply],
// *[StateRequest], *[StateReply], *[Leave], *[Compare], *[Supply] or *[Full].
type Body = wire.Body

// Batch carries consecutive records of the sender's own stream.
type Batch = wire.Batch

// Heartbeat reports that the sender is alive, the length of its stream, and its version vector.
type Heartbeat = wire.Heartbeat

// TokenSettings describes the tokens that a node accepts, so that its peers can notice a difference.
type TokenSettings = wire.TokenSettings

// VectorEntry is one entry of a version vector: how much of one origin's streams the sender holds.
type VectorEntry = wire.VectorEntry

// Ack reports that the sender has committed the receiver's records up to a position.
type Ack = wire.Ack

// RangeRequest asks for a range of records from one origin's stream.
type RangeRequest = wire.RangeRequest

// RangeReply answers a [RangeRequest].
type RangeReply = wire.RangeReply

// StateRequest asks for one page of a snapshot.
type StateRequest = wire.StateRequest

// StateReply carries one page of a snapshot.
type StateReply = wire.StateReply

// Leave announces that the sender is shutting down, and the final length of its stream.
type Leave = wire.Leave

// Compare is one step of an anti-entropy round.
type Compare = wire.Compare

// Part describes one range of the record set in a [Compare] message, either by a checksum or by listing its records.
type Part = wire.Part

// Supply carries records that an anti-entropy round found missing at the receiver.
type Supply = wire.Supply

// Full is the reply to a node that the sender has to ignore, because the sender has reached its limit on members.
type Full = wire.Full

// MemberConfig is a node's view of the member list. With static membership, every heartbeat and acknowledgement carries
// it.
type MemberConfig = wire.MemberConfig

// Entry describes one member in a [MemberConfig].
type Entry = wire.Entry

// ClusterID identifies a cluster with static membership. It tells two clusters apart even if they have the same cluster
// name and key. Zero means that the node does not belong to a cluster yet.
type ClusterID = wire.ClusterID

// Incarnation identifies one data directory that has been used under a member's name.
type Incarnation = wire.Incarnation

// MaxMembers limits the member list of a cluster with static membership.
const MaxMembers = wire.MaxMembers

var (
	// ErrUnsigned is returned for a heartbeat or leave message that lacks a valid signature of its sender.
	ErrUnsigned = wire.ErrUnsigned

	// ErrVersion is returned for a message in a protocol version that this node does not support.
	ErrVersion = wire.ErrVersion

	// ErrNextVersion wraps ErrVersion. The sender is one version ahead, and will fall back to this
	// node's version once it receives a heartbeat from this node.
	ErrNextVersion = wire.ErrNextVersion
)

// Decode decodes one message. It rejects any input that Message.Append would not have produced, and any
// heartbeat or leave message that its sender has not signed. The result shares no memory with b.
func Decode(b []byte) (Message, error) { return wire.Decode(b) }

// DecodeBy is like [Decode], but checks signatures with verify, which may cache its results.
func DecodeBy(b []byte, verify wire.Verifier) (Message, error) { return wire.DecodeBy(b, verify) }
