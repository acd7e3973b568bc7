package nodeapi

import (
	"sync/atomic"
	"time"

	"rescind"
)

// Watcher is token.Watcher.
type Watcher interface {
	WatchToken(t rescind.Token, revoked func()) (stop func())
}

// WatcherOrPoller returns the node as a Watcher. If the node lacks WatchToken, the result polls every second.
func (a *Abilities) WatcherOrPoller() Watcher {
	if a.Watcher != nil {
		return a.Watcher
	}
	return poller{Checker: a.checker}
}

type poller struct{ Checker }

func (p poller) WatchToken(t rescind.Token, revoked func()) (stop func()) {
	var stopped atomic.Bool
	var poll func()
	poll = func() {
		switch {
		case stopped.Load():
		case p.Check(t) == rescind.Revoked:
			revoked()
		default:
			time.AfterFunc(time.Second, poll)
		}
	}
	poll()
	return func() { stopped.Store(true) }
}
