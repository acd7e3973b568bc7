package logout

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"rescind"
	"rescind/internal/duration"
	"rescind/internal/nodeapi"
	"rescind/internal/problem"
)

// Action says what a Request does with its key.
type Action uint8

const (
	Revoke    Action = iota // the zero value
	Suspend                 // suspend the subject, until Request.Until
	Reinstate               // lift the subject's suspension
)

var errNoSuspender = &problem.Error{Kind: problem.NotHere, Detail: "this node does not support suspensions"}

// decide carries out a suspension or a reinstatement of the subject that req.Key names.
func (s *Service) decide(ctx context.Context, req Request) (Outcome, error) {
	node := s.Abilities.Suspender
	if node == nil {
		return Outcome{}, errNoSuspender
	}
	asked := req.Key
	// Complete replaces an alias by the issuer's name, and chooses a cutoff that allows for the issuer's clock.
	logout, before := rescind.Revocation{Key: req.Key}, []rescind.Revocation(nil)
	if s.Complete != nil {
		logout, before = s.Complete(logout)
	}
	req.Revocation = logout
	req.Origin.Reinstated = req.Action == Reinstate
	req.Origin.Suspended = req.Action == Suspend && req.Until.IsZero()

	copies := s.copiedKeys(req)
	isCopy := func(key rescind.Key) bool { return slices.Contains(copies, key) }
	others := slices.DeleteFunc(s.otherSuspensions(asked), isCopy)
	if len(copies) > 0 && req.Until.IsZero() { // The copies get one end, however long the node takes to store them.
		req.Until = time.Now().Add(rescind.MaxSuspension).Truncate(time.Millisecond)
	}

	store := func(ctx context.Context) (rescind.Receipt, error) {
		if req.Action == Reinstate {
			keys := slices.Concat(copies, []rescind.Key{req.Key}, others)
			return reinstate(ctx, node, keys, logout.IssuedBefore, req.Ack)
		}
		if err := s.suspendCopies(ctx, node, req, copies); err != nil {
			return rescind.Receipt{}, err
		}
		receipt, err := s.suspend(ctx, node, req, slices.Concat(req.Before, before))
		if err == nil { // The new suspension is stored first, so that the subject's tokens are refused throughout.
			if _, err := reinstate(ctx, node, others, time.Time{}, rescind.AckLocal); !nodeapi.Stored(err) {
				return rescind.Receipt{}, err
			}
		}
		return receipt, err
	}
	return s.announcingWinners().Run(ctx, req, func(ctx context.Context) (rescind.Receipt, error) {
		receipt, err := store(ctx)
		if nodeapi.Stored(err) && req.Protocol.HasReceipt {
			receipt.Warnings = append(receipt.Warnings, s.warningsOfNeighbours(req)...)
		}
		return receipt, err
	})
}

// announcingWinners returns a Service that announces no superseded decision. Receivers would take it for the latest.
func (s *Service) announcingWinners() *Service {
	if s.Announce == nil {
		return s
	}
	service := *s
	service.Announce = func(rev rescind.Revocation, receipt rescind.Receipt, origin Origin) {
		if !slices.Contains(receipt.Warnings, nodeapi.Superseded) {
			s.Announce(rev, receipt, origin)
		}
	}
	return &service
}

// otherSuspensions returns the keys under which the subject is suspended by an alias of its issuer. New decisions are
// stored under the issuer's own name. Such a suspension still refuses tokens, so a decision must replace it too.
func (s *Service) otherSuspensions(subject rescind.Key) []rescind.Key {
	if s.Names == nil {
		return nil
	}
	return slices.DeleteFunc(s.Names(subject)[1:], func(key rescind.Key) bool {
		_, suspended := s.Abilities.SuspendedUntil(key.Issuer, key.ID)
		return !suspended
	})
}

// reinstate lifts the suspension under each key, and returns the last receipt. Only the last call needs ack; see
// nodeapi.Store. The receipt has the latest cutoff of all keys, because the subject's next login must follow it.
func reinstate(
	ctx context.Context, node nodeapi.Suspender, keys []rescind.Key, cutoff time.Time, ack rescind.Ack,
) (receipt rescind.Receipt, err error) {
	var latest time.Time
	wasSuspended := false
	for i, key := range keys {
		lift := rescind.Reinstatement{Issuer: key.Issuer, Subject: key.ID, IssuedBefore: cutoff}
		needed := rescind.AckLocal
		if i == len(keys)-1 {
			needed = ack
		}
		if receipt, err = node.Reinstate(ctx, lift, needed); !nodeapi.Stored(err) {
			return receipt, err
		}
		latest = duration.Later(latest, receipt.IssuedBefore)
		wasSuspended = wasSuspended || !slices.Contains(receipt.Warnings, nodeapi.WasNotSuspended)
	}

	receipt.IssuedBefore = latest
	if wasSuspended {
		receipt.Warnings = slices.DeleteFunc(receipt.Warnings, func(w string) bool { return w == nodeapi.WasNotSuspended })
	}
	return receipt, err
}

// suspend stores the suspension, with which the node also logs the subject out up to now. Tokens that the issuer has
// dated ahead would escape that logout after an early reinstatement, so suspend then stores the logout from
// Service.Complete too. The suspension goes first, so that nobody is logged out if the node refuses it.
func (s *Service) suspend(
	ctx context.Context, node nodeapi.Suspender, req Request, before []rescind.Revocation,
) (rescind.Receipt, error) {
	suspension := rescind.Suspension{Issuer: req.Issuer, Subject: req.ID, Until: req.Until}
	receipt, err := node.Suspend(ctx, suspension, req.Ack)
	if errors.Is(err, rescind.ErrMemberTooOld) { // the node's error names the members
		detail := "the subject was not suspended: " + err.Error()
		return receipt, &problem.Error{Kind: problem.MemberTooOld, Detail: detail}
	}
	if !nodeapi.Stored(err) || req.IssuedBefore.IsZero() && len(before) == 0 {
		return receipt, err
	}
	_, failure := nodeapi.Store(ctx, s.Node, rescind.AckLocal, req.Revocation, before...)
	// The error of an unconfirmed suspension takes precedence, and makes the caller retry. ErrPending is no failure,
	// because a follower delivers a pending logout by itself.
	if err == nil && !nodeapi.Stored(failure) && !errors.Is(failure, rescind.ErrPending) {
		return rescind.Receipt{}, failure
	}
	return receipt, err
}

// auditMessages returns the messages of the audit log for a request that was stored, and for one that was not.
func (a Action) auditMessages() (stored, refused string) {
	switch a {
	case Suspend:
		return "suspended", "suspension not accepted"
	case Reinstate:
		return "reinstated", "reinstatement not accepted"
	}
	return "revoked", "revocation not accepted"
}

// auditAttrs returns what the audit log shows of a stored request in addition to its receipt.
func (a Action) auditAttrs(receipt rescind.Receipt) []slog.Attr {
	if a != Suspend {
		return nil
	}
	return []slog.Attr{slog.Time("until", receipt.IssuedBefore)}
}

// add appends to noted each warning in ofNode that noted lacks, and counts the appended warnings.
func (w *Warnings) add(noted, ofNode []string) []string {
	for _, warning := range ofNode {
		if !slices.Contains(noted, warning) {
			noted = append(noted, warning)
			w.count.Add(1)
		}
	}
	return noted
}
