package wire

import (
	"errors"
	"fmt"
	"math"
	"slices"
)

// A node supports two protocol versions, so that a cluster can be upgraded or downgraded one node at a time. Each
// heartbeat states the newest version that its sender supports. A node writes its own newest version, with two
// exceptions: it uses the older version for a member that needs it, and for broadcasts while such a member is
// reachable. The newer node therefore always adapts, as soon as it receives a heartbeat from the older node.
//
// To change an encoding, increment Version, branch on VersionOf where the two encodings differ, and remove the
// branches for the version that is dropped.

// Version is the newest protocol version. The first byte of a message holds the version of its encoding.
const Version = 9

var (
	// ErrVersion is returned for a message in a protocol version that this node does not support.
	ErrVersion = errors.New("message of an unknown protocol version")

	// ErrNextVersion wraps ErrVersion. The sender is one version ahead, and will fall back to this node's version
	// once it receives a heartbeat from this node.
	ErrNextVersion = fmt.Errorf("%w: the next one", ErrVersion)
)

// VersionOf returns the protocol version in which m is encoded.
func VersionOf(m Message) byte {
	if m.Older {
		return Version - 1
	}
	return Version
}

// checkVersion returns an error unless b begins with a supported version.
func checkVersion(b []byte) error {
	switch {
	case len(b) == 0:
		return ErrVersion
	case b[0] == Version, b[0] == Version-1:
		return nil
	case b[0] == Version+1:
		return ErrNextVersion
	}
	return fmt.Errorf("%w: %d, and this node speaks %d and %d", ErrVersion, b[0], Version-1, Version)
}

// NeedsOlder reports whether m is a heartbeat from a node that cannot read the newest protocol version. It checks the
// version that the sender announces, and not only the encoding of m. An upgraded node also uses the older encoding at
// times. If the encoding alone decided, two upgraded nodes would keep each other on the older version forever.
func NeedsOlder(m Message) bool {
	b, ok := m.Body.(*Heartbeat)
	return ok && m.Older && b.Newest < Version
}

// appendBody encodes the body in the protocol version of m.
func (m Message) appendBody(b []byte) []byte {
	beat, ok := m.Body.(*Heartbeat)
	switch {
	case !ok:
		return m.Body.append(b)
	case VersionOf(m) > 8:
		return append(beat.append(b), beat.Newest)
	case beat.Newest == 0:
		return beat.append(b)
	}
	// Version 8 has no field for Heartbeat.Newest, so the value travels as an extra entry of Heartbeat.Answers with
	// origin 0. Nodes of that version ignore the entry and relay it unchanged.
	stated := *beat
	stated.Answers = append(slices.Clip(beat.Answers), Answer{Epoch: uint64(beat.Newest)})
	return stated.append(b)
}

// readBody decodes the output of appendBody into m.Body.
func (m Message) readBody(r *reader) {
	m.Body.read(r)
	beat, ok := m.Body.(*Heartbeat)
	switch {
	case !ok:
	case VersionOf(m) > 8:
		beat.Newest = r.Byte()
	case len(beat.Answers) > 0:
		last := len(beat.Answers) - 1
		if a := beat.Answers[last]; carriesVersion(a) {
			beat.Newest, beat.Answers = byte(a.Epoch), beat.Answers[:last]
		}
	}
}

// carriesVersion reports whether a is a sentinel and not a real Answer. Protocol version 8 has no field for
// Heartbeat.Newest, so the sender appends a sentinel with Origin 0 and N 0, and puts the value in its Epoch field.
func carriesVersion(a Answer) bool {
	fitsByte := 0 < a.Epoch && a.Epoch <= math.MaxUint8
	return a.Origin == 0 && a.N == 0 && fitsByte
}
