package follower

import (
	"errors"
	"time"

	"rescind/follow"
	"rescind/internal/proof"
	"rescind/internal/replica"
)

// warnOfProofsEvery limits the warnings about a parent that is often late.
const warnOfProofsEvery = 10 * time.Second

// proofReceiver is the proof.Receiver of a node that asks for proofs. link.mu guards the fields that change.
type proofReceiver struct {
	*proof.Gate
	onSettings func(text string)
	feed       *follow.Feed // The pointer is nil unless the node is a relay.
	settings   string

	hasLogged bool
	logged    error         // This result of Gate.Promise was logged last.
	warnAt    time.Duration // This is the earliest time for the next warning.
}

// SetSettings passes changed settings on to the node's owner, and to the followers of a relay.
func (r *proofReceiver) SetSettings(text string) {
	if text == r.settings {
		return
	}
	r.settings = text
	r.onSettings(text)
	if r.feed != nil {
		proof.Of(r.feed).SetSettings(text)
	}
}

// answersChecks is like KnowsTime, but first waits for an overdue proof if the node asks for proofs.
func (n *Node) answersChecks() bool {
	if n.proofs != nil {
		n.proofs.Await()
	}
	return n.KnowsTime()
}

// logPromise logs whether a logout is in effect here when it returns, if that has changed.
func (l *link) logPromise(s *linkState) {
	r := l.proofs
	if r == nil || !s.ready {
		return
	}
	reason := r.Promise()
	if r.hasLogged && errors.Is(reason, r.logged) {
		return
	}

	const suspended = "a token may pass here after its logout has returned"
	log := l.cfg.Logger.With("node", l.cfg.Name, "parent", s.parent)
	switch now := replica.SteadyClock(); {
	case reason == nil:
		log.Info("a token is refused here as soon as its logout has returned")
	case errors.Is(reason, proof.ErrNotOffered):
		log.Info(suspended, "reason", reason)
	case now >= r.warnAt:
		log.Warn(suspended, "reason", reason)
		r.warnAt = now + warnOfProofsEvery
	default:
		return
	}
	r.hasLogged = true
	r.logged = reason
}
