package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/internal/recordfmt"
)

// Suspend refuses all tokens of a subject, also those that are issued later, until the suspension ends or Reinstate
// lifts it. It waits for ack as Revoke does. The receipt's IssuedBefore is when the suspension ends.
//
// The errors are those of Revoke, and rescind.ErrMemberTooOld while a member would not enforce the suspension. A
// node that is not ready does not know its members yet, and returns rescind.ErrNotReady. The receipt has a warning
// while a follower or a feed reader would not enforce the suspension.
func (n *Node) Suspend(ctx context.Context, s rescind.Suspension, ack rescind.Ack) (rescind.Receipt, error) {
	request, err := n.replica.Suspension(s, ack, n.cfg.Now())
	return n.decideAbout(ctx, s.Key(), request, ack, err)
}

// Reinstate lifts the suspension of a subject. It waits for ack and fails as Revoke does. Tokens that were issued up
// to the receipt's IssuedBefore stay refused. If the subject is not suspended, Reinstate ends no token, and the
// receipt has a warning.
func (n *Node) Reinstate(ctx context.Context, r rescind.Reinstatement, ack rescind.Ack) (rescind.Receipt, error) {
	request, err := n.replica.Reinstatement(r, ack, n.cfg.Now())
	return n.decideAbout(ctx, r.Key(), request, ack, err)
}

// SuspendedUntil returns when the suspension of a subject ends. ok is false if this node knows of no suspension that
// is in effect. It does no I/O, takes no lock and does not allocate.
func (n *Node) SuspendedUntil(issuer, subject string) (until time.Time, ok bool) {
	return n.replica.SuspendedUntil(issuer, subject, n.cfg.Now())
}

// decideAbout carries out a caller's request, unless err says that it is invalid.
func (n *Node) decideAbout(
	ctx context.Context, key rescind.Key, request recordfmt.Decision, ack rescind.Ack, err error,
) (receipt rescind.Receipt, _ error) {
	if err == nil {
		receipt, err = n.decide(ctx, key.Issuer, request, ack)
	}
	if err != nil && !errors.Is(err, rescind.ErrUnconfirmed) {
		n.counters.revokeRefused.count(err)
	}
	receipt.Warnings = append(key.Warnings(), receipt.Warnings...)
	return receipt, err
}

// decide carries out a request of a caller or a follower. The records count towards the share of issuer.
func (n *Node) decide(
	ctx context.Context, issuer string, request recordfmt.Decision, ack rescind.Ack,
) (rescind.Receipt, error) {
	start := time.Now()
	if err := n.accepting(); err != nil {
		return rescind.Receipt{}, err
	}
	suspends := request.Kind == recordfmt.Suspend
	if suspends && !n.ready.Load() {
		return rescind.Receipt{}, fmt.Errorf("%w: this node does not know yet whether all members enforce suspensions",
			rescind.ErrNotReady)
	}
	outdated := n.notEnforcing()
	if suspends && len(outdated.Members) > 0 {
		return rescind.Receipt{}, fmt.Errorf("%w: upgrade %s first", rescind.ErrMemberTooOld, listNames(outdated.Members))
	}
	store := func(r rescind.Record, ack rescind.Ack) (rescind.Receipt, error) {
		return n.keep(ctx, start, issuer, r, ack)
	}
	receipt, err := n.replica.Decide(request, ack, n.cfg.Now(), store)
	if suspends && len(outdated.Followers) > 0 {
		receipt.Warnings = append(receipt.Warnings, fmt.Sprintf("Some followers or feed readers are too old to enforce "+
			"suspensions, and accept the tokens that the subject gets from now on. Upgrade %s.",
			listNames(outdated.Followers)))
	}
	return receipt, err
}

// NotEnforcing names the nodes whose release does not enforce suspensions. They refuse the tokens that a subject had
// when it was suspended, but accept newer ones.
type NotEnforcing struct {
	Members []string

	// Followers describes each follower and feed reader of this member. Other members report only that they have
	// one, so their entries name the member.
	Followers []string
}

func (n *Node) notEnforcing() (found NotEnforcing) {
	if n.feed != nil {
		found.Followers = n.feed.Outdated(time.Now())
	}
	v := n.view.Load()
	if v == nil {
		return found
	}
	for _, m := range v.members {
		switch {
		case m.Protocol == 0: // this process has had no heartbeat of the member
		case m.Left && v.quorum == nil: // the member is gone; a named member that has stopped will come back
		case !m.EnforcesSuspensions:
			found.Members = append(found.Members, m.Name)
		case m.FeedsOutdated:
			found.Followers = append(found.Followers, "followers or feed readers of the member "+m.Name)
		}
	}
	slices.Sort(found.Members)
	return found
}

// unenforced returns the nodes that do not enforce a suspension which is in effect, or nil.
func (n *Node) unenforced() *NotEnforcing {
	found := n.notEnforcing()
	if len(found.Members)+len(found.Followers) == 0 || !n.set.AnySuspended(rescind.MillisOf(n.cfg.Now())) {
		return nil
	}
	return &found
}

// feedsOutdated reports whether a follower or feed reader of this member does not enforce suspensions.
func (n *Node) feedsOutdated() bool { return n.feed != nil && len(n.feed.Outdated(time.Now())) > 0 }

// listNames joins the first few names for a message.
func listNames(names []string) string {
	const most = 5
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
