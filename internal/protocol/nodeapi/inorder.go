package nodeapi

import (
	"strings"

	"rescind"
)

// Write stores a part of a suspension or a reinstatement, and waits as its argument asks. It must be safe to repeat.
type Write func(rescind.Ack) (rescind.Receipt, error)

// InOrder does one or more writes, and returns their receipts. If one is not stored, InOrder stops and returns only its
// error. A nil error means that every write is acknowledged as ack asks.
//
// Normally only the last write waits for other nodes, for the reason given at [Store], and each receipt reports that
// write's acknowledgements. If another member has stored an earlier write, InOrder repeats that write with ack.
func InOrder(ack rescind.Ack, writes ...Write) ([]rescind.Receipt, error) {
	var receipts []rescind.Receipt
	for _, write := range writes[:len(writes)-1] {
		receipt, err := write(rescind.AckLocal)
		if !Stored(err) {
			return nil, err
		}
		receipts = append(receipts, receipt)
	}

	last, err := writes[len(writes)-1](ack)
	if !Stored(err) {
		return nil, err
	}
	for i, receipt := range receipts {
		covering := last
		// A follower may have moved to another member, whose acknowledgements do not cover the first one's records.
		if err == nil && ack != rescind.AckLocal && MemberOf(receipt) != MemberOf(last) {
			if covering, err = writes[i](ack); !Stored(err) {
				return nil, err
			}
		}
		receipts[i] = WithAcksOf(receipt, covering)
	}
	return append(receipts, last), err
}

// WithAcksOf returns receipt with the version and the acknowledgements of a later write of the same call.
func WithAcksOf(receipt, later rescind.Receipt) rescind.Receipt {
	receipt.Version = later.Version
	receipt.Acknowledged = later.Acknowledged
	receipt.Missing = later.Missing
	receipt.Reason = later.Reason
	return receipt
}

// MemberOf identifies the member that has given the receipt, by the origin in its version.
func MemberOf(receipt rescind.Receipt) string {
	origin, _, _ := strings.Cut(receipt.Version, ".")
	return origin
}
