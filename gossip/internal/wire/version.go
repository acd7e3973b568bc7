package wire

import (
	"errors"
	"fmt"
	"math"
	"slices"
)

// A node speaks two versions of the protocol, so that a cluster can be upgraded and
// downgraded one node at a time. Each heartbeat states the newest version of its sender. A node
// writes its own newest version, except to a member that has stated the one before, and to
// all while it hears such a member. So the newer node always gives way, and does so with the
// first heartbeat of the older one.
//
// To change the form of a message, raise version, branch on Message.version where the
// two forms differ, and remove the branches of the version that is no longer spoken.

// version is the newest version of the protocol, and the first byte of its messages.
const Version = 9

var (
	// ErrVersion is returned for a message of a protocol version that this node does not speak.
	ErrVersion = errors.New("message of an unknown protocol version")

	// ErrNextVersion is the ErrVersion of a sender that also speaks this node's version, and
	// changes to it when it hears this node.
	ErrNextVersion = fmt.Errorf("%w: the next one", ErrVersion)
)

func VersionOf(m Message) byte {
	if m.Older {
		return Version - 1
	}
	return Version
}

// checkVersion returns nil if b begins with a version that this node speaks.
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

// NeedsOlder reports whether m is the heartbeat of a node that can't read the newest version.
// The form alone does not tell: two upgraded nodes would keep each other in the older one.
func NeedsOlder(m Message) bool {
	b, ok := m.Body.(*Heartbeat)
	return ok && m.Older && b.Newest < Version
}

// appendBody appends the body in the form of m's version.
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
	// Version 8 has no field for it. Its nodes ignore an answer to nobody, and relay it unchanged.
	stated := *beat
	stated.Answers = append(slices.Clip(beat.Answers), Answer{Epoch: uint64(beat.Newest)})
	return stated.append(b)
}

// readBody reads what appendBody wrote into m.Body.
func (m Message) readBody(r *reader) {
	m.Body.read(r)
	beat, ok := m.Body.(*Heartbeat)
	switch {
	case !ok:
	case VersionOf(m) > 8:
		beat.Newest = r.byte()
	case len(beat.Answers) > 0:
		last := len(beat.Answers) - 1
		if a := beat.Answers[last]; a.Origin == 0 && a.N == 0 && 0 < a.Epoch && a.Epoch <= math.MaxUint8 {
			beat.Newest, beat.Answers = byte(a.Epoch), beat.Answers[:last]
		}
	}
}
