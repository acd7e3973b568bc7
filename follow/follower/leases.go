package follower

import (
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"rescind/follow"
	"rescind/internal/protocol/lease"
	"rescind/internal/replica"
)

// leaseReceiver is the lease.Receiver of a node that asks for leases. link.mu guards the fields that change.
type leaseReceiver struct {
	*lease.Gate
	onSettings func(texts map[string]string) // This is Config.OnSettings.
	feed       *follow.Feed                  // The pointer is nil unless the node is a relay.
	settings   string

	logged promiseLine // This is the line that was logged last.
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

// isInTouch is replica.Config.InTouch.
func (n *Node) isInTouch(limit time.Duration) bool {
	arrived := n.now()
	if n.leases != nil {
		n.leases.AwaitFrom(arrived.Steady)
	}
	outOfTouch, known := n.linkState.Load().contact.Staleness(arrived)
	if known && outOfTouch <= limit {
		return n.KnowsTime()
	}

	// After a freeze, the first lease precedes the echo that renews the contact.
	return n.leases != nil && n.leases.AwaitLease(arrived.Steady) && n.KnowsTime()
}

// awaitLease is replica.Config.Leased. A lease is worthless while the parent's logouts do not apply here.
func (n *Node) awaitLease(maxStaleness time.Duration) bool {
	arrived := n.now()
	if !n.leases.AwaitLease(arrived.Steady) || n.conflict() != nil {
		return false
	}
	bound, known := n.linkState.Load().proof.Staleness(arrived)
	return known && bound <= maxStaleness && n.KnowsTime()
}

var (
	errNotAsked = errors.New("this follower asks for no leases; set Config.Leases")
	errOrphaned = errors.New("the parents have a different list from this follower; restart it to load their list")
)

// Promise returns nil while this node refuses every token whose logout has returned. Otherwise it returns the reason.
func (n *Node) Promise() error {
	switch {
	case n.leases == nil:
		return errNotAsked
	case n.linkState.Load().isOrphaned:
		return errOrphaned
	}
	if err := n.leases.Promise(); err != nil {
		return err
	}
	return n.conflict()
}

func (n *Node) conflict() error {
	if n.cfg.Conflict == nil {
		return nil
	}
	return n.cfg.Conflict()
}

// promiseLine is a log line that reports the result of Node.Promise.
type promiseLine struct {
	level   slog.Level
	message string
	reason  string
}

// logPromise logs whether a logout is in effect here when it returns, if that has changed. It drops no change, because
// the last line must be true. The gate limits the rate of changes, because a late parent counts as recovered only after
// a second of fresh leases.
func (l *link) logPromise(s *linkState) {
	if l.leases == nil || !s.ready {
		return
	}

	line := l.describePromise(s)
	if line == l.leases.logged {
		return
	}
	l.leases.logged = line

	attributes := []any{"node", l.cfg.Name, "parent", s.parent}
	if line.reason != "" {
		attributes = append(attributes, "reason", line.reason)
	}
	l.cfg.Logger.Log(l.alive, line.level, line.message, attributes...)
}

func (n *Node) describePromise(s *linkState) promiseLine {
	err := n.Promise()
	if err == nil {
		return promiseLine{level: slog.LevelInfo, message: "a token is refused here as soon as its logout has returned"}
	}

	line := promiseLine{
		level:   slog.LevelWarn,
		message: "a token may pass here after its logout has returned",
		reason:  err.Error(),
	}
	isStrict := n.replica.Policy().StrictChecks
	switch {
	case s.isOrphaned:
		line.message = "checks get 503 here while the parents have a different list"
	case isStrict && errors.Is(err, n.conflict()):
		line.message = "checks get 503 here while this follower and its parent name tokens differently"
	case isStrict:
		line.message = "checks get 503 here while this follower has no lease"
	case errors.Is(err, lease.ErrNotOffered): // The cluster may have no database.
		line.level = slog.LevelInfo
	}
	return line
}
