package rescind

import (
	"fmt"
	"strconv"
	"time"
)

// Ack specifies how many nodes must store a revocation durably before Revoke returns. The accepting node is always
// one of them. A positive Ack is the number of other nodes.
type Ack int

const (
	AckDefault  Ack = 0  // the node's configured default
	AckLocal    Ack = -1 // this node only
	AckMajority Ack = -2 // more than half of the listed members, this node included
	AckAll      Ack = -3 // every listed member
)

// MaxAckNodes is the largest numeric Ack.
const MaxAckNodes = 10_000

// Validate returns an [*InvalidError] unless a is a declared constant or a number from 1 to [MaxAckNodes].
func (a Ack) Validate() error {
	if a < AckAll || a > MaxAckNodes {
		return &InvalidError{
			Field: "ack", Problem: fmt.Sprintf("%d is not a number of other nodes; use at most %d", int(a), MaxAckNodes),
		}
	}
	return nil
}

// ParseAck parses "local", "majority", "all" or a number of other nodes. An empty string is AckDefault, and "0" is
// AckLocal.
func ParseAck(s string) (Ack, error) {
	switch s {
	case "":
		return AckDefault, nil
	case "local", "0":
		return AckLocal, nil
	case "majority":
		return AckMajority, nil
	case "all":
		return AckAll, nil
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 || n > MaxAckNodes {
		return 0, &InvalidError{
			Field: "ack", Problem: fmt.Sprintf("%.40q is not local, majority, all or a number of other nodes up to %d",
				s, MaxAckNodes),
		}
	}
	return Ack(n), nil
}

// String returns a in the form that [ParseAck] accepts.
func (a Ack) String() string {
	switch a {
	case AckDefault:
		return ""
	case AckLocal:
		return "local"
	case AckMajority:
		return "majority"
	case AckAll:
		return "all"
	default:
		return strconv.Itoa(int(a))
	}
}

// Receipt describes the state of a revocation at the moment when Revoke returns.
type Receipt struct {
	// Digest identifies the revoked key without revealing it.
	Digest Digest

	// IssuedBefore and ExpiresAt are the effective times, after the node has applied defaults and merged the
	// revocation with any existing record. A zero IssuedBefore covers tokens regardless of their issue time.
	IssuedBefore, ExpiresAt time.Time

	// Version is an opaque string that identifies the revocation's position among those that the accepting node has
	// written. Pass it with a check on another node to make that check wait until the revocation has arrived there.
	Version string

	// Acknowledged lists the other nodes that have stored the revocation durably, in the order in which this node
	// learned of their acknowledgements.
	Acknowledged []NodeAck

	// Missing lists the members that have not acknowledged yet. A missing member is not a failure: the revocation
	// is in effect and continues to replicate.
	Missing []string

	// Reason explains why too few nodes have acknowledged. It is empty if the cause is unknown, or is only that a
	// member in Missing is slow.
	Reason string

	// Warnings are sentences that explain why the revocation may match no token, or more tokens than the caller
	// intended. The node stores the revocation despite them.
	Warnings []string
}

// NodeAck is one node's acknowledgement.
type NodeAck struct {
	Node string

	// After is the time from the call of Revoke to the arrival of this acknowledgement, measured on the accepting
	// node's clock. It is an upper bound on how long the acknowledging node took to start rejecting the token.
	After time.Duration
}

// Window returns the delay of the slowest acknowledgement in the receipt, or 0 if there is none.
func (r Receipt) Window() time.Duration {
	var w time.Duration
	for _, a := range r.Acknowledged {
		w = max(w, a.After)
	}
	return w
}
