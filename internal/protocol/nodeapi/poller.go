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

// poller is the Watcher of a node that lacks WatchToken.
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
