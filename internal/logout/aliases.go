package logout

import (
	"context"
	"time"

	"rescind"
)

// suspendingNode is a Node that suspends subjects and knows who is suspended.
type suspendingNode interface {
	Node
	Suspender
	SuspendedUntil(issuer, subject string) (until time.Time, ok bool)
}

// acrossAliases is a Node whose decisions also replace the subject's suspensions under aliases of the issuer.
// Such a suspension was stored before the name became an alias. It still refuses tokens, and a decision under the
// issuer's proper name would never lift or shorten it.
type acrossAliases struct {
	suspendingNode
	suspended []string // the aliases under which the subject is suspended
}

// withAliases returns the Service that carries out a decision about key, whose issuer may be an alias.
func (s *Service) withAliases(key rescind.Key) *Service {
	node, ok := s.Node.(suspendingNode)
	if !ok || s.Names == nil {
		return s
	}
	var names []string
	for _, other := range s.Names(key)[1:] {
		if _, suspended := node.SuspendedUntil(other.Issuer, other.ID); suspended {
			names = append(names, other.Issuer)
		}
	}
	if len(names) == 0 {
		return s
	}
	service := *s
	service.Node = acrossAliases{node, names}
	return &service
}

// Suspend stores the new suspension first, so that the subject's tokens are refused throughout.
func (a acrossAliases) Suspend(ctx context.Context, s rescind.Suspension, ack rescind.Ack) (rescind.Receipt, error) {
	receipt, err := a.suspendingNode.Suspend(ctx, s, ack)
	if err != nil { // the caller must retry anyway
		return receipt, err
	}
	for _, alias := range a.suspended {
		lift := rescind.Reinstatement{Issuer: alias, Subject: s.Subject}
		if _, err := a.suspendingNode.Reinstate(ctx, lift, rescind.AckLocal); !Stored(err) {
			return rescind.Receipt{}, err
		}
	}
	return receipt, nil
}

// Reinstate returns the receipt of the last name, which is an alias if the subject is suspended under one.
func (a acrossAliases) Reinstate(
	ctx context.Context, r rescind.Reinstatement, ack rescind.Ack,
) (rescind.Receipt, error) {
	for _, alias := range a.suspended {
		if _, err := a.suspendingNode.Reinstate(ctx, r, rescind.AckLocal); !Stored(err) {
			return rescind.Receipt{}, err
		}
		r.Issuer = alias
	}
	return a.suspendingNode.Reinstate(ctx, r, ack)
}
