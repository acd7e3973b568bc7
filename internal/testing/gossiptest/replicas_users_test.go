package gossiptest

import (
	"errors"
	"slices"
	"time"

	"rescind"
)

// These are the three ways in which replicas can fail their users.
var (
	errLogoutPasses = errors.New("a confirmed logout passes")
	errGoodToken    = errors.New("a good token gets 401")
	errNoAPI        = errors.New("the API does not start")
)

// maxStaleness is the default of checks.max-staleness.
const maxStaleness = 10 * time.Second

// users judges a fleet by its answers alone. It suits runs whose faults stay within the limits of
// docs/library/in-memory.md.
type users struct {
	firstLogin rescind.Millis // The time of issue of the oldest good token, or 0 after a total restart.
	logouts    []confirmedLogout
	readyBy    time.Duration // If not 0, all replicas must be ready by this time.
}

type confirmedLogout struct {
	*logout
	by *replica
	at time.Duration
}

// verdict returns r's answer to a token that r has no record of.
func (f *fleet) verdict(r *replica, issuedAt rescind.Millis) rescind.Verdict {
	_, isClockOff := r.core.ClockOff(f.now)
	switch {
	case r.readyAt == 0, isClockOff, !r.covers(issuedAt) && r.core.InMemory().Decisions().AwaitsOlderList:
		return rescind.Unknown
	case !r.covers(issuedAt):
		return rescind.Predated
	case r.reject && f.outOfTouch(r) > maxStaleness:
		return rescind.Stale
	}
	return rescind.Valid
}

// outOfTouch bridges the moments without a staleness bound, as a node does.
func (f *fleet) outOfTouch(r *replica) time.Duration {
	if asOf, known := r.core.Staleness(f.now); known {
		r.asOf = asOf
	}
	if r.asOf == 0 {
		return forGood
	}
	return f.now - r.asOf
}

// act logs users in and out, and checks the answers of every replica.
func (u *users) act(f *fleet) {
	if u.readyBy != 0 && !slices.ContainsFunc(f.replicas, func(r *replica) bool { return r.readyAt == 0 }) {
		u.readyBy = 0
	}
	if u.readyBy != 0 && f.now > u.readyBy {
		f.oracle.fail("%w", errNoAPI)
	}
	for _, r := range f.replicas {
		if r.readyAt == 0 {
			continue
		}
		if u.firstLogin == 0 && !r.core.InMemory().Decisions().Provisional {
			u.firstLogin = r.core.InMemory().ListStart()
		}
		if u.firstLogin != 0 && f.verdict(r, u.firstLogin) == rescind.Predated {
			f.oracle.fail("%w at %s", errGoodToken, r.name)
		}
		if r.stopBy == 0 && f.rng.IntN(100) == 0 {
			f.logOut(r, f.wall(r))
		}
		u.checkLogouts(f, r)
	}
}

// checkLogouts allows a confirmed logout to pass at r in two cases: r has said that its list is provisional, or r
// states a staleness that covers the logout. Without reject, a partition also excuses r until its logouts have spread.
func (u *users) checkLogouts(f *fleet, r *replica) {
	if r.core.InMemory().Decisions().Provisional || !f.reject && f.apartUntil != 0 && f.now < f.apartUntil+spreadTime {
		return
	}
	allowed := max(f.staleness(r), settleTime)
	for _, l := range u.logouts {
		if f.now-l.at > allowed && !r.holds(l.logout) && f.verdict(r, l.issuedAt) == rescind.Valid {
			f.oracle.fail("%w at %s; %s confirmed it at %v", errLogoutPasses, r.name, l.by.name, l.at)
			return
		}
	}
}
