// Package offline stands in for a node while settings are validated, before any node runs.
package offline

import (
	"context"
	"time"

	"rescind"
)

// Node answers like a node that never becomes ready. It embeds no interface, so a method that a caller needs and Node
// lacks is a compile error, and never a panic.
type Node struct {
	Lifetime time.Duration // the result of MaxLifetime
}

func (n Node) MaxLifetime() time.Duration { return n.Lifetime }

func (Node) Check(rescind.Token) rescind.Verdict { return rescind.Unknown }

func (Node) Digest(rescind.Key) rescind.Digest { return rescind.Digest{} }

func (Node) WatchToken(rescind.Token, func()) (stop func()) { return func() {} }

func (Node) Consume(context.Context, rescind.Token, rescind.Mode) error { return rescind.ErrNotReady }

func (Node) Revoke(context.Context, rescind.Revocation, rescind.Ack) (rescind.Receipt, error) {
	return rescind.Receipt{}, rescind.ErrNotReady
}
