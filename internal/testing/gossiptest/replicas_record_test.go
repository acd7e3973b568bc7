package gossiptest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"rescind"
)

var errRefusal = errors.New("a good request is refused")

// These are the times of docs/library/guarantees.md.
const (
	memberAfter     = 3 * time.Second  // A replica that has been ready for this long is a member.
	nextLossAfter   = 13 * time.Second // An earlier loss or crash may cost the majority.
	nextStopAfter   = 6 * time.Second  // So may an earlier clean stop.
	returnsWithin   = 8 * time.Second  // A lost replica is a member again this long after its fault has ended.
	staleAtEarliest = 6 * time.Second  // maxStaleness, less the age of a healthy replica's bound
)

// faultRecord judges every answer by the two rules of docs/library/guarantees.md. It knows only from the injected
// faults when the rule of availability applies.
type faultRecord struct {
	lossAt   time.Duration              // the time of the latest loss, or 0
	walledAt time.Duration              // when the first of the present walls was raised
	backAt   map[*replica]time.Duration // when each replica that a loss has hit must serve again

	// voidAt is when the faults exceeded the rule of availability, or 0. The replicas that were ready by then may refuse
	// from refusesFrom on.
	voidAt, refusesFrom time.Duration

	serversWellAt time.Duration // when the replicas have got over the latest fault of a NATS server
	tieAt         time.Duration // when half of the members were last lost, while a NATS server decided the tie
	natsBackAt    time.Duration // when the replicas must serve again after an outage of their only transport

	login   rescind.Millis // the time of issue of a good token
	logouts []confirmedLogout

	// excusedAt is when a stated limit last let each replica miss logouts.
	excusedAt map[*replica]time.Duration

	// mayHaveSplit is true from a fault after which the stated limits allow two lists, until the last wall has fallen.
	mayHaveSplit bool

	// splitUntil is when the last holder thaws, if all of them froze beside a greater number of new replicas during the
	// first deployment.
	splitUntil time.Duration

	judged int // how many good requests had to be served
}

// isHit reports whether a loss affects r.
func (rec *faultRecord) isHit(f *fleet, r *replica) bool {
	return f.walls[r.address] != nil || f.now < max(rec.backAt[r], rec.natsBackAt)
}

// survivors returns the number of members that would remain without the victims.
func (rec *faultRecord) survivors(f *fleet, victims []*replica) (n int) {
	for _, r := range f.replicas {
		isLost := f.walls[r.address] != nil || f.now < rec.backAt[r]
		hasServed := isReady(r) && f.now-r.readyAt >= memberAfter && r.asOf != 0
		if hasServed && r.stopBy == 0 && !isLost && !slices.Contains(victims, r) {
			n++
		}
	}
	return n
}

func (rec *faultRecord) followsLoss(f *fleet, within time.Duration) bool {
	return rec.lossAt != 0 && f.now-rec.lossAt < within
}

// hasOnlyOneServer reports whether a single NATS server is the only transport.
func (f *fleet) hasOnlyOneServer() bool { return !f.gossip && len(f.servers) == 1 }

// lose records that the victims are silenced or cut off for the duration d.
func (rec *faultRecord) lose(f *fleet, victims []*replica, d time.Duration) {
	survivors := rec.survivors(f, victims)
	isTie := len(victims) == survivors && 2*survivors == len(f.replicas)
	switch {
	case rec.followsLoss(f, nextLossAfter):
		rec.void(f)
	case len(victims) < survivors, f.hasOnlyOneServer() && survivors > 0:
	case isTie && !f.gossip && f.now >= rec.serversWellAt:
		rec.tieAt = f.now
	default:
		rec.void(f)
	}

	// If NATS loses the last members while replicas that they have given up return, both groups serve.
	isLostEarlier := func(r *replica) bool { return !slices.Contains(victims, r) && f.now < rec.backAt[r] }
	if !f.gossip && survivors == 0 && slices.ContainsFunc(f.replicas, isLostEarlier) {
		rec.mayHaveSplit = true
	}
	rec.lossAt = f.now
	for _, r := range victims {
		rec.hit(f, r, d)
	}
}

// hit records that r need not serve for the duration d.
func (rec *faultRecord) hit(f *fleet, r *replica, d time.Duration) {
	rec.backAt[r] = max(rec.backAt[r], f.now+d+returnsWithin)
}

// loseAndUnlist records a loss whose victims the platform takes out of DNS at once. If DNS does not lag, even half of
// the members then cost nothing.
func (rec *faultRecord) loseAndUnlist(f *fleet, victims []*replica) {
	isPrompt := f.gossip && !f.fixedSeeds && f.dnsLag == 0
	isTie := 2*len(victims) == len(f.replicas) && rec.survivors(f, nil) == len(f.replicas)
	if isPrompt && isTie && !rec.followsLoss(f, nextLossAfter) {
		rec.lossAt = f.now
		return
	}
	rec.lose(f, victims, 0)
}

// loseServers records that some NATS servers are down or cut off for the duration d. A fleet stops while its only
// transport is down.
func (rec *faultRecord) loseServers(f *fleet, d time.Duration) {
	if f.gossip {
		if slices.ContainsFunc(f.replicas, func(r *replica) bool { return r.mesh != f.replicas[0].mesh }) {
			rec.void(f) // DNS has not led them to each other yet.
		}
		return
	}
	rec.serversWellAt = max(rec.serversWellAt, f.now+d+returnsWithin)
	isUp := func(s *natsServer) bool { return f.now >= s.upAt && f.walls[s.address] == nil }
	if !slices.ContainsFunc(f.servers, isUp) {
		rec.natsBackAt = rec.serversWellAt
		if !f.hasOnlyOneServer() && rec.followsLoss(f, nextLossAfter) { // Without a majority, nobody forgets the lost.
			rec.void(f)
		}
	}

	for _, r := range f.replicas {
		if r.stopBy != 0 && !f.hasOnlyOneServer() { // Its goodbye may not arrive.
			rec.lose(f, []*replica{r}, 0)
		}
	}

	isTieOpen := rec.tieAt != 0 && f.now-rec.tieAt < nextLossAfter
	if isTieOpen || len(f.walls) > 0 && !f.hasOnlyOneServer() && rec.followsLoss(f, forGood) {
		rec.void(f)
	}
}

// splitServers records that NATS has split, which can cut off any number of replicas.
func (rec *faultRecord) splitServers(f *fleet, d time.Duration) {
	if rec.loseServers(f, d); !f.gossip {
		rec.void(f)
	}
}

// end records that a process ends. That is free unless it follows a loss within the given time.
func (rec *faultRecord) end(f *fleet, r *replica, within time.Duration) {
	if rec.followsLoss(f, within) || rec.survivors(f, []*replica{r}) == 0 {
		rec.void(f)
	}
}

func (rec *faultRecord) void(f *fleet) {
	if rec.voidAt != 0 {
		return
	}
	f.note("the rule of availability ends")
	rec.voidAt, rec.refusesFrom = f.now, f.now+staleAtEarliest
	if rec.followsLoss(f, returnsWithin) { // The bound may not have got past that loss yet.
		rec.refusesFrom = rec.lossAt + staleAtEarliest
	}
	if f.now < rec.natsBackAt {
		rec.refusesFrom = f.now
	}
}

// resume makes the rule of availability apply again. The faults may have ended the list, so the users log in again.
func (rec *faultRecord) resume(f *fleet) {
	f.note("the rule of availability applies")
	rec.voidAt, rec.login = 0, dawn.Add(f.now)
}

func (rec *faultRecord) mustServe(f *fleet, r *replica) bool {
	isPromised := rec.voidAt == 0 || f.now < rec.refusesFrom && r.readyAt < rec.voidAt
	return isPromised && !rec.isHit(f, r)
}

// check sends each ready replica a good token and the ended ones, and sometimes a logout.
func (rec *faultRecord) check(f *fleet) error {
	if f.now%(2*checkEvery) != 0 {
		return nil
	}
	if rec.voidAt != 0 {
		rec.dropLostLogouts(f)
	}
	isPastLimit := f.hidesHoldersFromMost() || rec.voidAt != 0 && slices.ContainsFunc(f.replicas, f.isDroppedAlive)
	if !f.gossip {
		isPastLimit = rec.hasSecondList(f)
	}
	rec.mayHaveSplit = f.isDivided() && (rec.mayHaveSplit || isPastLimit)
	rec.excuseFrozenHolders(f)
	for _, r := range f.replicas {
		if r.readyAt == 0 || f.now < r.thawsAt {
			continue
		}
		verdict := f.verdict(r, rec.login)
		if rec.mustServe(f, r) {
			if rec.judged++; verdict != rescind.Valid {
				return fmt.Errorf("%w at %s: %v", errRefusal, r.name, verdict)
			}
		}
		if err := rec.checkLogouts(f, r); err != nil {
			return err
		}
		if r.stopBy == 0 && !hasWrongClock(r) && f.rng.IntN(60) == 0 {
			f.logOut(r, f.wall(r))
		}
	}
	return nil
}

func (rec *faultRecord) checkLogouts(f *fleet, r *replica) error {
	if isProvisional(r) || rec.mayHaveSplit {
		rec.excusedAt[r] = f.now
	}
	for _, l := range rec.logouts {
		isDue := f.now-max(l.at, rec.excusedAt[r], rec.splitUntil) > maxStaleness
		if isDue && !r.holds(l.logout) && f.verdict(r, l.issuedAt) == rescind.Valid {
			return fmt.Errorf("%w at %s; %s confirmed it at %v", errLogoutPasses, r.name, l.by.name, l.at)
		}
	}
	return nil
}

// isDivided reports whether a fault separates any replicas.
func (f *fleet) isDivided() bool {
	isApart := func(r *replica) bool { return f.now < r.thawsAt || !f.meetOnNATS(r, f.replicas[0]) }
	return len(f.walls) > 0 || !f.gossip && slices.ContainsFunc(f.replicas, isApart)
}

// hasSecondList reports whether a new replica has just started a list, because NATS has shown it none of the holders.
// That is a stated limit.
func (rec *faultRecord) hasSecondList(f *fleet) bool {
	for _, r := range f.replicas {
		if r.announcedAt == 0 || f.now-r.announcedAt > 2*checkEvery {
			continue
		}
		var hidden, shown int
		for _, q := range f.replicas {
			switch {
			case q == r, q.announcedAt == 0:
			case f.now < q.thawsAt, !f.meetOnNATS(q, r):
				hidden++
			default:
				shown++
			}
		}
		if isOwnList := !r.hasCopied || shown == 0; isOwnList && hidden > 0 {
			f.note("%s has started a second list", r.name)
			rec.void(f)
			rec.hit(f, r, 0)
			return true
		}
	}
	return false
}

// hidesHoldersFromMost reports whether a wall separates all older replicas from a greater number of new ones. Those
// then start a second list, which is a stated limit.
func (f *fleet) hidesHoldersFromMost() bool {
	return slices.ContainsFunc(f.replicas, func(r *replica) bool {
		var together, apart int
		for _, q := range f.replicas {
			if f.wallBetween(r.address, q.address) != nil {
				apart++
			} else if together++; q.readyAt != 0 && q.readyAt <= f.record.walledAt {
				return false
			}
		}
		return apart > 0 && together > apart
	})
}

// excuseFrozenHolders applies the same limit if all holders are frozen, and new replicas outnumber them. The holders
// miss the second list's logouts. That list accepts the holders' tokens only during the first deployment.
func (rec *faultRecord) excuseFrozenHolders(f *fleet) {
	var frozen []*replica
	var added int
	for _, r := range f.replicas {
		isHolder, isFrozen := isReady(r) && !isProvisional(r), f.now < r.thawsAt
		switch {
		case isHolder && !isFrozen:
			return
		case isHolder:
			frozen = append(frozen, r)
		case !isFrozen:
			added++
		}
	}
	if added <= len(frozen) {
		return
	}
	for _, r := range frozen {
		rec.excusedAt[r] = r.thawsAt
		if f.wall(r) < f.emptyUntil {
			rec.splitUntil = max(rec.splitUntil, r.thawsAt)
		}
	}
}

// isDroppedAlive reports whether DNS has dropped the address of the running replica r. A late DNS also does that
// between the listings of two replicas at one address.
func (f *fleet) isDroppedAlive(r *replica) bool {
	wasListed := f.isUnlisted(r)
	for _, q := range f.hosts {
		if q.address == r.address && f.isListedFor(r, q) {
			return false
		}
		wasListed = wasListed || q.address == r.address && q != r && q.startedAt <= f.now-f.dnsLag
	}
	return wasListed
}

// dropLostLogouts drops the logouts whose holders have all died or been taken out of DNS. That is a stated limit once
// half of the members have ended, or the faults have exceeded the rule of availability.
func (rec *faultRecord) dropLostLogouts(f *fleet) {
	rec.logouts = slices.DeleteFunc(rec.logouts, func(l confirmedLogout) bool {
		isHolder := func(r *replica) bool { return r.readyAt != 0 && !f.isUnlisted(r) && r.holds(l.logout) }
		return !slices.ContainsFunc(f.replicas, isHolder)
	})
}
