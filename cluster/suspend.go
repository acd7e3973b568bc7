package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/replica"
)

// Suspend refuses all tokens of a subject, including those that are issued later, until the suspension ends or
// [Node.Reinstate] lifts it. Like Revoke, it waits for the acknowledgements that ack requires. The receipt's
// IssuedBefore is the end of the suspension.
//
// Suspend returns the same errors as Revoke. A node that is not ready returns rescind.ErrNotReady. If a reader of this
// node's feed does not enforce suspensions, Suspend succeeds and the receipt has a warning.
func (n *Node) Suspend(ctx context.Context, s rescind.Suspension, ack rescind.Ack) (rescind.Receipt, error) {
	nodeapi.NoteRevocation(ctx)
	var receipt rescind.Receipt
	request, err := n.replica.Suspension(s, ack, n.cfg.Now())
	if err == nil {
		receipt, err = n.suspensions.decide(ctx, s.Key().Issuer, request, ack)
	}
	n.counters.countRevokeError(err)
	receipt.Warnings = slices.Concat(s.Key().Warnings(), receipt.Warnings, n.restartWarnings("suspension"))
	return receipt, err
}

// Reinstate lifts the suspension of a subject. It waits for the same acknowledgements and returns the same errors as
// Revoke. Tokens that were issued up to the receipt's IssuedBefore stay refused. If the subject is not suspended,
// Reinstate revokes no token, and the receipt has a warning. Its record is then kept only while an earlier suspension
// may still arrive; see docs/reference/revocation-rules.md.
func (n *Node) Reinstate(ctx context.Context, r rescind.Reinstatement, ack rescind.Ack) (rescind.Receipt, error) {
	var receipt rescind.Receipt
	request, err := n.replica.Reinstatement(r, ack, n.cfg.Now())
	if err == nil {
		receipt, err = n.suspensions.decide(ctx, r.Key().Issuer, request, ack)
	}
	n.counters.countRevokeError(err)
	receipt.Warnings = append(r.Key().Warnings(), receipt.Warnings...)
	return receipt, err
}

// Suspensions counts the subjects that are suspended now. It visits each of them, so use it for diagnosis only.
func (n *Node) Suspensions() int { return n.set.Suspensions(rescind.MillisOf(n.cfg.Now())) }

// SuspendedUntil returns when the suspension of a subject ends. ok is false if this node knows of no suspension that
// is in effect. It does no I/O, takes no lock and does not allocate.
func (n *Node) SuspendedUntil(issuer, subject string) (until time.Time, ok bool) {
	return n.replica.SuspendedUntil(issuer, subject, n.cfg.Now())
}

// NotEnforcing names the readers of the feed that do not enforce suspensions. Such a reader refuses the tokens that
// were issued to a subject before the suspension, but accepts those issued later.
type NotEnforcing struct {
	// Members is empty, because every member enforces suspensions.
	Members []string

	// Followers describes the readers that read from this node. Every member and relay reports only its own.
	Followers []string
}

// suspender suspends and reinstates subjects. All methods are safe for concurrent use.
type suspender struct {
	state     *nodeState
	set       *filter.Set
	replica   *replica.Replica
	writer    *writer
	followers *followerFeed
}

// checkStamp refuses a request that is dated in the future, because it would win over later decisions. checkStamp also
// refuses an old request, because the record of a later reinstatement, which should win, may have expired.
func (s *suspender) checkStamp(request recordfmt.Decision) error {
	now := s.state.nowMillis()
	latest := max(now, s.set.Decision(request.Subject).Stamp).Add(2 * rescind.MaxClockSkew)
	if request.Stamp.Add(recordfmt.MaxDecisionDelay) < now || request.Stamp > latest {
		return fmt.Errorf("%w: the decision is dated %v away from the member's clock, because it was delayed or a "+
			"follower's clock is wrong; try again",
			rescind.ErrUnavailable, now.Time().Sub(request.Stamp.Time()).Abs().Round(time.Second))
	}
	return nil
}

var errTooManyProvisional = fmt.Errorf("%w for reinstatements of subjects that are not suspended, because the rest is "+
	"kept for logouts; such records expire after %v", rescind.ErrFull, recordfmt.LiftUnknownRetention)

// decide carries out a suspension or a reinstatement. The resulting records count towards the given issuer's quota.
//
// A request is dated by its arrival at the first node. If a proxy has held it while that node was frozen, it can win
// over a decision that was made meanwhile, even if its caller has given up.
func (s *suspender) decide(
	ctx context.Context, issuer string, request recordfmt.Decision, ack rescind.Ack,
) (rescind.Receipt, error) {
	start := time.Now()
	if err := cmp.Or(s.state.checkAccepting(), s.checkStamp(request)); err != nil {
		return rescind.Receipt{}, err
	}
	suspends := request.Kind == recordfmt.Suspend
	if suspends && !s.state.isReady() {
		return rescind.Receipt{}, fmt.Errorf("%w: this node may not hold the latest decision about the subject yet",
			rescind.ErrNotReady)
	}
	repeat := !suspends && s.set.Decision(request.Subject).Kind == recordfmt.Lift
	if repeat {
		// The first reinstatement updates the suspension's records, but a repeat finds no suspension and adds a record.
		// A full list must not make the retry fail, so that one record may use the administrators' reserve.
		ctx = rescind.AsAdministrator(ctx)
	}
	submit := func(r rescind.Record, ack rescind.Ack) (rescind.Receipt, error) {
		if recordfmt.IsProvisional(r) && !repeat {
			if _, held := s.set.Lookup(r.Digest); !held && !s.set.TakesAuxiliary(0) {
				return rescind.Receipt{}, errTooManyProvisional
			}
		}
		return s.writer.submit(ctx, r, submission{start: start, issuer: issuer, ack: ack})
	}
	receipt, err := s.replica.Decide(request, ack, s.state.now(), submit)
	if outdated := s.followers.outdatedReaders(); suspends && len(outdated) > 0 {
		receipt.Warnings = append(receipt.Warnings, fmt.Sprintf("Some feed readers are too old to enforce "+
			"suspensions, and accept the tokens that the subject gets from now on. Upgrade %s.",
			listNames(outdated)))
	}
	return receipt, err
}

// notEnforcing returns the readers that are too old to enforce suspensions. It returns nil if there are none, or if no
// subject is currently suspended.
func (s *suspender) notEnforcing() *NotEnforcing {
	outdated := s.followers.outdatedReaders()
	if len(outdated) == 0 || !s.set.AnySuspended(s.state.nowMillis()) {
		return nil
	}
	return &NotEnforcing{Followers: outdated}
}

// listNames joins the first five names for use in a message, and counts the rest.
func listNames(names []string) string {
	const most = 5
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
