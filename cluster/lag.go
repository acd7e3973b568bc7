package cluster

import (
	"time"

	"rescind/gossip"
)

// MaxLagged is the number of Status.Members, from the first, that Member.Lags compares.
const MaxLagged = gossip.MaxLagged

// Lag is how far one member is behind another, by its own heartbeats. Under load it includes what
// was revoked since the last of them.
type Lag struct {
	Records uint64 // that the other has announced since it started, and that this one did not have on disk
	Earlier bool   // it may also lack some from before that start
	Unheard bool   // the other's heartbeats do not reach it
}

// lags is who was behind whom at one moment. It does not change once it is made.
type lags struct {
	at       time.Duration
	byMember map[gossip.Origin][]gossip.Lag
}

// lookAtLags looks once a second at most, which is often enough for people.
func (l *loop) lookAtLags(now time.Duration, members []gossip.Member) lags {
	if last := l.node.view.Load(); last != nil && now-last.lags.at < time.Second {
		return last.lags
	}
	return lags{now, l.core.Lags(members)}
}

// of returns Member.Lags.
func (l lags) of(member gossip.Origin) map[string]Lag {
	out := map[string]Lag{}
	for _, lag := range l.byMember[member] {
		out[lag.Of.String()] = Lag{lag.Records, lag.Earlier, lag.Unheard}
	}
	return out
}
