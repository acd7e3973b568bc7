package cluster

import (
	"cmp"
	"slices"
	"time"

	"rescind"
	"rescind/internal/testing/sqlmodel"
)

// The manual promises these times. They are repeated here, so that a change in the product cannot relax them.
const (
	promisedLag  = 10 * time.Second
	registeredTo = 30 * time.Second // A killed replica stays registered for at most this long.
)

const (
	// A replica reads again this soon after a database that failed, or that was silent, has been repaired.
	readsAfterFailure = 1500 * time.Millisecond
	readsAfterSilence = 10 * time.Second

	// noticesStepWithin is how soon a replica notices that its own clock has stepped.
	noticesStepWithin = 500 * time.Millisecond

	// listedWithin is how soon the replicas that read the database see a change of the registrations.
	listedWithin = 3500 * time.Millisecond
)

// databaseOracle judges the answers of a databaseWorld by both rules of docs/library/guarantees.md. It knows the faults
// from the world's record, and asks a node only what a load balancer and a user ask.
//
// Safe: no token passes later than 10 s after its logout, except in the limit that mayMiss describes.
//
// Available: a replica serves if it can read the database. All replicas serve if they lose the database together, reach
// each other, and every other registered replica has stopped cleanly or has a successor at its address.
//
// A replica whose clock is wrong must refuse checks, and the others must serve.
type databaseOracle struct {
	world *databaseWorld

	observedAt time.Duration
	outageAt   time.Duration // No replica has been able to read since this time. It is 0 while one can.
	isCovered  bool          // The rule of availability applies to that outage, while the replicas reach each other.

	// From openAt, no firewall keeps the replicas apart. From reachesAt, none of them is frozen either.
	openAt, reachesAt time.Duration

	oracleTally
}

// oracleTally says how much the oracle has seen.
type oracleTally struct {
	checks, refused int
	owedInOutage    int // This many checks had to pass although the replica had not read for over 10 s.
	longestPass     time.Duration
}

// replicaRecord is what the oracle has noted about a replica. A time is 0 until its event has happened.
type replicaRecord struct {
	startedAt, readyAt, endedAt time.Duration
	saidGoodbye                 bool // The replica has stopped cleanly, and its peers could notice that.
	keepsRow                    bool // The replica could not delete its registration.

	readsFrom   time.Duration // The replica is sure to read from this time on, unless it has a new fault.
	readUntil   time.Duration // The replica was last sure to read at this time.
	returnedAt  time.Duration // The replica was last unable to read while its registration may have expired.
	blockedFrom time.Duration // The firewall has had a fault since this time.
	owedUntil   time.Duration // The replica must serve until this time.
	clockSetAt  time.Duration // The replica's wall clock last stepped at this time.
	enforced    int           // The replica has refused this many of the confirmed logouts.
}

func (r *replicaRecord) hasEnded() bool { return r.endedAt != 0 }

func (o *databaseOracle) reachesDatabase(r *worldReplica) bool {
	return o.world.faultOf(r) == sqlmodel.Faults{}
}

// observe brings the record up to date. The world calls it after each step, and after each change.
func (o *databaseOracle) observe() {
	now := o.world.now()
	running := o.world.running()
	for _, r := range running {
		o.observeReplica(r, now)
	}

	switch isOutage := !slices.ContainsFunc(running, o.reachesDatabase); {
	case !isOutage:
		o.outageAt = 0
	case o.outageAt == 0:
		o.outageAt = now
		o.isCovered = o.coversOutage(now)
	}
	if o.outageAt != 0 && o.isCovered && now >= o.reachesAt {
		for _, r := range running {
			r.owedUntil = max(r.owedUntil, now+repairedWithin)
		}
	}
	o.observedAt = now
}

func (o *databaseOracle) observeReplica(r *worldReplica, now time.Duration) {
	if r.readyAt == 0 && isClosed(r.node.Ready()) {
		o.world.note("%s is ready", r.name)
		r.readyAt = now
	}

	fault := o.world.faultOf(r)
	switch {
	case fault.IsSilent || r.isStarved:
		r.readsFrom = now + worldStep + readsAfterSilence
	case !o.reachesDatabase(r):
		r.readsFrom = max(r.readsFrom, now+worldStep+readsAfterFailure)
	case now >= r.readsFrom:
		r.readUntil = now
		r.owedUntil = now + promisedLag - time.Second
	}
	if now-max(r.readUntil, r.startedAt) > registeredTo/2 {
		r.returnedAt = now
	}

	o.observeFirewall(r, now)
	if r.thaw != nil {
		o.reachesAt = now + repairedWithin

		// A frozen replica without peers cannot know what has happened meanwhile.
		isPeer := func(other *worldReplica) bool { return other != r && other.readyAt != 0 }
		o.isCovered = o.isCovered && slices.ContainsFunc(o.world.running(), isPeer)
	}
	o.reachesAt = max(o.reachesAt, o.openAt)
}

func (o *databaseOracle) observeFirewall(r *worldReplica, now time.Duration) {
	if nats := o.world.nats; nats != nil && nats.isDown {
		o.openAt = max(o.openAt, now+repairedWithin)
	}
	if r.firewall == (firewall{}) {
		r.blockedFrom = 0
		return
	}
	r.blockedFrom = cmp.Or(r.blockedFrom, now)
	o.openAt = max(o.openAt, now+repairedWithin)

	// Replicas that have never met try again at intervals that double.
	isNew := func(other *worldReplica) bool { return other.readyAt == 0 || other.readyAt >= r.blockedFrom }
	if slices.ContainsFunc(o.world.running(), isNew) {
		o.openAt = max(o.openAt, now+repairedWithin+2*(now-r.blockedFrom))
	}
}

// noteEnd records that the replica is killed, or begins to stop.
func (o *databaseOracle) noteEnd(r *worldReplica, isClean bool) {
	o.observe()
	r.endedAt = o.world.now()
	isAwake := !slices.ContainsFunc(o.world.running(), func(other *worldReplica) bool { return other.thaw != nil })
	r.saidGoodbye = isClean && r.readyAt != 0 && isAwake && r.endedAt >= o.openAt
	r.keepsRow = r.endedAt < r.readsFrom
	o.isCovered = o.isCovered && r.saidGoodbye
}

// coversOutage reports whether the rule of availability applies to the outage that begins now.
func (o *databaseOracle) coversOutage(now time.Duration) bool {
	if now < o.reachesAt {
		return false
	}
	for _, r := range o.world.replicas {
		switch {
		case !r.hasEnded():
			if isReading := r.readUntil >= o.observedAt; !isReading {
				return false
			}
		case r.endedAt < now-registeredTo-listedWithin:
		case !o.isKnownToHaveStopped(r) && !o.hasSuccessor(r):
			return false
		}
	}
	return true
}

// isKnownToHaveStopped allows for a limit that the manual states: a replica that starts after another's goodbye finds
// only the registration, if that could not be deleted.
func (o *databaseOracle) isKnownToHaveStopped(r *worldReplica) bool {
	hasMissedIt := func(other *worldReplica) bool { return other.readyAt == 0 || other.readyAt > r.endedAt }
	return r.saidGoodbye && !(r.keepsRow && slices.ContainsFunc(o.world.running(), hasMissedIt))
}

func (o *databaseOracle) hasSuccessor(r *worldReplica) bool {
	return slices.ContainsFunc(o.world.running(), func(s *worldReplica) bool {
		return r.address != "" && s.address == r.address && s.readyAt != 0
	})
}

// judge sends the replica a good token, and the ended ones that it has not refused yet.
func (o *databaseOracle) judge(r *worldReplica, confirmed []worldLogout) {
	o.world.t.Helper()
	sentAt := o.world.now()
	isClockWrong := r.clock.lead.Load() != 0
	hasClockJustStepped := r.clockSetAt != 0 && sentAt < r.clockSetAt+noticesStepWithin
	isOwed := sentAt <= r.owedUntil && !isClockWrong && !hasClockJustStepped
	o.checks++
	if isOwed && sentAt-r.readUntil > promisedLag {
		o.owedInOutage++
	}
	switch verdict := r.node.Check(tokenOf("good")); {
	case verdict != rescind.Valid && isOwed:
		o.world.failf("not available: %s says %v of a good token: %v", r.name, verdict, r.node.Status().Reasons)
	case verdict != rescind.Valid:
		o.refused++
	case isClockWrong && !hasClockJustStepped:
		o.world.failf("not safe: %s serves with a wrong clock", r.name)
	}

	for i := r.enforced; i < len(confirmed); i++ {
		ended := confirmed[i]
		age := o.world.now() - ended.at
		switch verdict := r.node.Check(ended.token); {
		case verdict == rescind.Revoked && i == r.enforced:
			r.enforced++
		case verdict == rescind.Stale:
			return
		case verdict == rescind.Valid && !o.mayMiss(r, ended):
			o.longestPass = max(o.longestPass, age)
			if age > promisedLag {
				o.world.failf("not safe: %s accepts the token that was ended by %s, %v later", r.name, ended.token.ID, age)
			}
		}
	}
}

// mayMiss reports whether the replica is within the limit that the manual states: a new replica writes while no other
// can read. A replica that returns after its registration has expired is new too.
func (o *databaseOracle) mayMiss(r *worldReplica, ended worldLogout) bool {
	isKnown := func(other *worldReplica) bool {
		listedAt := max(other.readyAt+500*time.Millisecond, other.returnedAt+listedWithin)
		return other.readyAt != 0 && listedAt < r.readUntil
	}
	isWitness := func(other *worldReplica) bool {
		return isKnown(other) && other.readsFrom <= r.readUntil && other.readUntil > r.readUntil+promisedLag+time.Second
	}
	isCutOff := r.readUntil < o.observedAt
	return isCutOff && !isKnown(ended.author) && !slices.ContainsFunc(o.world.replicas, isWitness)
}
