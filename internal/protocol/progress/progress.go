// Package progress defines the terms in which a node states how many of the cluster's records it holds. Each member
// numbers the records that it writes, so an [Origin] and a [Position] stand for all of that member's records up to one
// point.
//
// This package is not for applications, which use [rescind/guard].
//
// Members and followers both use these terms. They are declared here so that a follower need not import the members'
// protocol.
package progress

import (
	"fmt"
	"log/slog"
)

// Origin identifies a data directory, and therefore a node. It is the first 64 bits of the hash of the public key
// that was created with the directory, and is never 0.
type Origin uint64

// String formats the origin as 16 hexadecimal digits.
func (o Origin) String() string { return fmt.Sprintf("%016x", uint64(o)) }

// LogValue makes structured logs show the origin as String does.
func (o Origin) LogValue() slog.Value { return slog.StringValue(o.String()) }

// Position is a point in the sequence of records that one node has written. Each process run of the node is an epoch,
// and numbers its records from 1. A Position covers all epochs before Epoch, and the first Seq records of Epoch.
type Position struct{ Epoch, Seq uint64 }

// Before reports whether p is earlier than q.
func (p Position) Before(q Position) bool {
	return p.Epoch < q.Epoch || p.Epoch == q.Epoch && p.Seq < q.Seq
}

// Stream states how much of one origin's streams a node holds in memory. Revocation checks already use these
// records, even if they are not durable yet.
type Stream struct {
	Origin Origin

	// At is the origin's latest known epoch, and the node's watermark in that epoch.
	At Position

	// Based is true if the node also holds all of the origin's earlier epochs.
	Based bool

	// Past is the position up to which the node holds the origin's earlier epochs. If Based is true and Past is zero,
	// the node holds all of those epochs but does not know where they end.
	Past Position

	// Entry is the origin's entry in the node's version vector, including progress that is not durable yet. It never
	// decreases, whereas the result of Covers can become false again if the origin reveals older records.
	Entry Position
}

// Covers reports whether the node holds all of the origin's records up to p.
func (s Stream) Covers(p Position) bool {
	switch {
	case p.Epoch > s.At.Epoch:
		return false
	case p.Epoch == s.At.Epoch:
		return s.Based && p.Seq <= s.At.Seq
	default:
		return s.Based && s.Past == Position{} || !s.Past.Before(p)
	}
}
