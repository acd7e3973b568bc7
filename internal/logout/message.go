package logout

import (
	"cmp"
	"context"
	"time"

	"rescind"
)

// Message is what an identity provider ends with one logout token, security event or global revocation.
type Message struct {
	// Revocations has at least one revocation. The message succeeds only if all of them do.
	Revocations []rescind.Revocation

	// Used is the revocation that marks a single-use message as consumed. It is stored after the logout is confirmed,
	// so that the provider can retry until then. The zero value means none.
	Used rescind.Revocation

	// These fields are as in Target.
	Action     Action
	Incomplete error
	Reason     string
}

// RevokeMessage is Revoke for a provider's message. A provider cannot choose how long to wait.
func (s *Service) RevokeMessage(ctx context.Context, m Message, from Sender) (Outcome, error) {
	var all []*Target
	for _, r := range m.Revocations {
		all = append(all, &Target{Revocation: r, Action: m.Action, Incomplete: m.Incomplete, Reason: m.Reason})
	}
	if err := s.allowForPause(ctx, from, all...); err != nil {
		return Outcome{}, err
	}

	first := *all[0]
	out, err := s.store(ctx, first, from, Wait{})
	for _, next := range all[1:] {
		var wait Wait
		if err != nil && !isInvalid(err) {
			wait.Timeout = afterFailureWait
		}
		nextOut, nextErr := s.store(ctx, *next, from, wait)

		// Answer with the worst result: a node's fault, which the sender retries, then an invalid request, and then an
		// unconfirmed record.
		replacesSuccess := err == nil && (nextErr != nil || out.Confirmed)
		replacesInvalid := isInvalid(err) && nextErr != nil
		if replacesSuccess || replacesInvalid {
			out, err = nextOut, nextErr
		}
	}
	if err = cmp.Or(err, first.Incomplete); err != nil {
		return out, err
	}

	if m.Used.Key != (rescind.Key{}) {
		s.markUsed(ctx, m, from)
	}
	return s.afterNextLogin(ctx, first, from, Wait{}, out), nil
}

// markUsed stores m.Used. A failure does not fail the logout, and at worst allows a replay. Reporting it would
// not help: the node may have applied the record despite the error, and would then refuse the sender's retry.
func (s *Service) markUsed(ctx context.Context, m Message, from Sender) {
	ctx, cancel := s.detach(ctx, Wait{})
	defer cancel()
	began := time.Now()
	receipt, err := s.Node.Revoke(ctx, m.Used, rescind.AckDefault)
	s.audit(ctx, Target{Revocation: m.Used, Reason: m.Reason}, from, began, receipt, err)
}
