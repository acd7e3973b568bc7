package follower

import (
	"encoding/json"
	"errors"
	"time"

	"rescind/follow"
	"rescind/internal/lease"
	"rescind/internal/replica"
)

// warnOfLeasesEvery limits the warnings about a parent that is often late.
const warnOfLeasesEvery = 10 * time.Second

// leaseReceiver is the lease.Receiver of a node that asks for leases. link.mu guards the fields that change.
type leaseReceiver struct {
	*lease.Gate
	onSettings func(texts map[string]string) // This is Config.OnSettings.
	feed       *follow.Feed                  // The pointer is nil unless the node is a relay.
	settings   string

	hasLogged bool
	logged    error         // This result of Gate.Promise was logged last.
	warnAt    time.Duration // This is the earliest time for the next warning.
}

// newLeaseReceiver returns nil unless a node with the settings cfg asks for leases.
func newLeaseReceiver(cfg Config) *leaseReceiver {
	if !cfg.Leases && !cfg.StrictChecks {
		return nil
	}
	return &leaseReceiver{Gate: lease.NewGate(replica.SteadyClock), onSettings: cfg.OnSettings}
}

// SetSettings passes changed settings on to the node's owner, and to the followers of a relay.
func (r *leaseReceiver) SetSettings(text string) {
	if text == r.settings {
		return
	}
	r.settings = text

	var texts map[string]string
	err := json.Unmarshal([]byte(text), &texts)
	if err == nil && len(texts) > 0 && r.onSettings != nil {
		r.onSettings(texts)
	}
	if r.feed != nil {
		r.feed.Log.SetSettings(text)
	}
}

// answersChecks is like KnowsTime, but first waits for an overdue lease if the node asks for leases.
func (n *Node) answersChecks() bool {
	if n.leases != nil {
		n.leases.Await()
	}
	return n.KnowsTime()
}

// awaitLease is replica.Config.Leased.
func (n *Node) awaitLease() bool { return n.leases != nil && n.leases.AwaitLease() }

var errNotAsked = errors.New("this follower asks for no leases; set Config.Leases")

// Promise returns nil while this node refuses every token whose logout has returned. Otherwise it returns the reason.
func (n *Node) Promise() error {
	if n.leases == nil {
		return errNotAsked
	}
	return n.leases.Promise()
}

// logPromise logs whether a logout is in effect here when it returns, if that has changed.
func (l *link) logPromise(s *linkState) {
	r := l.leases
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
	case errors.Is(reason, lease.ErrNotOffered):
		log.Info(suspended, "reason", reason)
	case now >= r.warnAt:
		log.Warn(suspended, "reason", reason)
		r.warnAt = now + warnOfLeasesEvery
	default:
		return
	}
	r.hasLogged = true
	r.logged = reason
}
