package gossiptest

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/internal/protocol/survey"
	"rescind/internal/testing/fixtures"
)

var faultSeeds = flag.Int("sim.faults", fixtures.Sample(5, 30), "the number of seeds for TestSimFaultsInMemory")

// TestSimFaultsInMemory holds replicas with default settings to both rules of docs/library/guarantees.md.
func TestSimFaultsInMemory(t *testing.T) {
	t.Parallel()
	var judged, logouts int
	for seed := *firstReplicaSeed; seed < *firstReplicaSeed+*faultSeeds; seed++ {
		d := randomDay(uint64(seed))
		if err := d.run(); err != nil {
			d.noteDecisions()
			t.Errorf("seed %d at %v: %v\n%s", seed, d.now, err, strings.Join(d.oracle.history, "\n"))
		}
		judged, logouts = judged+d.record.judged, logouts+len(d.record.logouts)
		if (seed+1)%500 == 0 {
			t.Logf("seed %d is done", seed)
		}
	}
	t.Logf("%d seeds, %d good requests that had to be served, %d confirmed logouts", *faultSeeds, judged, logouts)
	if min(judged, logouts) == 0 && *faultSeeds > 1 {
		t.Error("the runs have judged nothing")
	}
}

// day is a fleet with default settings, to which faults happen.
type day struct {
	*fleet
	size      int
	actions   map[time.Duration][]func() // what the platform does later
	busyUntil time.Duration              // the time of the last action
	endsAt    time.Duration              // when the latest fault ends
}

// newDay returns a day of replicas that find each other by gossip and DNS, on a network without packet loss.
func newDay(seed uint64, size int) *day {
	f := newFleet(seed)
	f.gossip, f.nats, f.reject, f.listsUnready = true, false, true, true
	f.loss, f.walls = 0, map[string]*wall{}
	f.record = &faultRecord{backAt: map[*replica]time.Duration{}, excusedAt: map[*replica]time.Duration{}, voidAt: f.now}
	return &day{fleet: f, size: size, actions: map[time.Duration][]func(){}}
}

// randomDay returns a day with a random size, transport and platform.
func randomDay(seed uint64) *day {
	d := newDay(seed, 0)
	f := d.fleet
	if d.size = pick(f, 2, 2, 2, 2, 3, 3, 3, 3, 4, 4, 5); seed%50 == 39 {
		d.size = 9 // Such a fleet sends slow heartbeats.
	}
	f.gossip = f.rng.IntN(5) < 3
	f.nats = !f.gossip || f.rng.IntN(6) == 0
	if f.nats && f.rng.IntN(2) == 0 {
		f.setServers(3, true, f.rng.IntN(2) == 0)
	}
	f.loss = pick(f, 0, 0, 0.01)

	switch {
	case !f.gossip:
	case f.rng.IntN(5) < 2:
		f.fixedSeeds = true
		for i := range d.size {
			f.seedList = append(f.seedList, fmt.Sprint("r", i+1))
		}
	default:
		f.dnsLag = pick(f, 0, 0, 5*time.Second, 30*time.Second)
	}
	f.note("%d replicas; gossip: %v; fixed seeds: %v; DNS lags by %v; NATS: %v, on %d servers such as %+v; loss: %v",
		d.size, f.gossip, f.fixedSeeds, f.dnsLag, f.nats, len(f.servers), f.servers[0].NATSServer, f.loss)
	return d
}

// noteDecisions adds the state of each replica to the history.
func (f *fleet) noteDecisions() {
	for _, r := range f.replicas {
		d := r.core.InMemory().Decisions()
		f.note("%s: list %v, majority %v, %d voters, misses %v, out of touch %v, %d logouts wait; %s; %s", r.name,
			r.core.InMemory().ListStart(), d.Majority, len(d.Voters), d.MissingMembers, f.outOfTouch(r), len(r.waiting),
			d.Obstacle(r.ack()), d.Evidence())
	}
}

func pick[T any](f *fleet, choices ...T) T { return choices[f.rng.IntN(len(choices))] }

func (d *day) after(delay time.Duration, action func()) {
	at := d.now + max(delay, fleetTick)
	d.actions[at], d.busyUntil = append(d.actions[at], action), max(d.busyUntil, at)
}

// until runs the fleet and the platform's actions.
func (d *day) until(limit time.Duration, done func() bool) error {
	return d.await(limit, func() bool {
		for _, action := range d.actions[d.now] {
			action()
		}
		delete(d.actions, d.now)
		return done()
	})
}

func (d *day) wait(length time.Duration) error {
	end := d.now + length
	return d.until(length, func() bool { return d.now >= end })
}

// run starts the fleet, injects a few faults, and requires that the fleet recovers.
func (d *day) run() error {
	if err := d.startFleet(); err != nil {
		return err
	}
	for range 2 + d.rng.IntN(3) {
		d.injectFault()
		if err := d.wait(d.gap()); err != nil {
			return err
		}
	}
	return d.recover()
}

// gap returns the time until the next fault. It favours the edges of the rule, and the end of the last fault.
func (d *day) gap() time.Duration {
	toEnd := max(0, d.endsAt-d.now+500*time.Millisecond-d.upTo(2*time.Second))
	return pick(d.fleet, d.upTo(2*time.Second), d.upTo(nextLossAfter), nextStopAfter, nextLossAfter+d.upTo(3*time.Second),
		nextLossAfter, toEnd)
}

// startFleet starts all replicas, perhaps during an outage, or behind firewalls that nobody has opened yet.
func (d *day) startFleet() error {
	if d.rng.IntN(4) == 0 {
		d.emptyUntil = dawn.Add(time.Hour)
	}
	for range d.size {
		d.start().startedAt = -forGood // DNS has had time to list the first replicas.
	}
	switch d.rng.IntN(12) {
	case 0:
		for _, r := range d.replicas {
			d.raise(wall{stopsIn: true, stopsOut: true, response: survey.Refused, stopsNATS: !d.gossip}, 20*time.Second, r)
		}
	case 1:
		d.after(d.upTo(5*time.Second), d.injectLoss)
	case 2:
		d.stall(d.replicas[0])
	}
	return d.recover()
}

// recover lets all faults end, and the platform restore the replicas. All of them must then serve.
func (d *day) recover() error {
	stays := func(r *replica) bool { return r.stopBy == 0 }
	if err := d.until(forGood, func() bool { return d.now >= d.busyUntil && all(d.replicas, stays)() }); err != nil {
		return err
	}
	d.scaleUp(d.size - len(d.replicas))
	works := func(r *replica) bool { return d.serves(r) && d.confirms(r) }
	isWell := func() bool { return d.now%checkEvery == 0 && d.hasOneList() && all(d.replicas, works)() }
	if d.nats && d.record.voidAt != 0 {
		d.after(survey.Patience, d.forgetTheDead)
	}
	if err := d.until(2*survey.Patience+d.dnsLag, isWell); err != nil {
		return fmt.Errorf("the fleet does not recover: %w", err)
	}
	clear(d.actions)
	d.busyUntil = d.now
	err := d.wait(memberAfter)
	d.record.resume(d.fleet)
	return err
}

// forgetTheDead does what an operator must do if replicas have inherited members that they have never met. With NATS,
// those members may be running in a region that no seed lists.
func (d *day) forgetTheDead() {
	for _, r := range d.replicas {
		for _, dead := range d.hosts {
			if _, hasAddress := r.roster[dead]; dead.core == nil && !hasAddress {
				_ = r.core.Remove(d.now, dead.origin.String()) // r may not know that replica.
			}
		}
	}
}

func (d *day) injectFault() {
	if len(d.replicas) == 0 {
		return
	}
	if d.nats && d.rng.IntN(3) == 0 {
		d.injectNATSFault()
		return
	}
	switch d.rng.IntN(13) {
	case 0, 1:
		d.replace(d.crash, d.victims(len(d.replicas)-1)...)
	case 2, 3:
		d.replace(d.stop, d.victims(1)...)
	case 4:
		d.rollOut(pick(d.fleet, d.crash, d.stop))
	case 5:
		d.scaleUp(1 + d.rng.IntN(2))
	case 6:
		d.replaceMachines(d.victims(len(d.replicas) / 2)...)
	case 7:
		d.stepClock(d.victims(1)[0])
	case 8:
		running := len(d.replicas)
		if d.scaleUp(1); len(d.replicas) > running {
			pick(d.fleet, d.stall, d.stall, d.stepClock)(d.replicas[running])
		}
	default:
		d.injectLoss()
	}
}

// victims returns at least one and at most n random replicas, and favours the oldest.
func (d *day) victims(n int) []*replica {
	replicas := slices.Clone(d.replicas)
	rest := replicas[d.rng.IntN(2):]
	d.rng.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	return replicas[:1+d.rng.IntN(max(1, n))]
}

// faultLength returns the length of a fault that begins now.
func (d *day) faultLength() time.Duration {
	length := pick(d.fleet, d.upTo(8*time.Second), d.upTo(40*time.Second)) + fleetTick
	d.endsAt = d.now + length
	return length
}

// replaceMachines loses the replicas' machines. The platform drops them from DNS, and starts successors in a second.
func (d *day) replaceMachines(victims ...*replica) {
	d.record.loseAndUnlist(d.fleet, victims)
	for _, r := range victims {
		d.vanish(r, 0)
		d.after(d.upTo(time.Second), func() { d.succeed(r) })
	}
}

// stepClock makes r's wall clock wrong for a while, unless another clock is wrong.
func (d *day) stepClock(r *replica) {
	if !slices.ContainsFunc(d.replicas, hasWrongClock) {
		d.skewClock(r, pick(d.fleet, -2*time.Minute, 2*time.Minute), d.faultLength())
	}
}

func (d *day) skewClock(r *replica, by, length time.Duration) {
	d.note("the clock of %s steps by %v until %v", r.name, by, d.now+length)
	d.record.hit(d.fleet, r, length)
	r.skew += by
	d.after(length, func() { r.skew -= by })
}

func hasWrongClock(r *replica) bool { return r.skew.Abs() > time.Second }

// stall freezes r at some point of its start. When it wakes up, its timers fire before it reads its messages.
func (d *day) stall(r *replica) {
	d.after(pick(d.fleet, d.upTo(30*time.Millisecond), d.upTo(4*time.Second)), func() {
		if r.core != nil {
			d.freeze(r, d.faultLength(), d.upTo(300*time.Millisecond))
		}
	})
}

func (d *day) freeze(r *replica, length, readsAfter time.Duration) {
	d.note("%s stalls until %v", r.name, d.now+length)
	d.record.lose(d.fleet, []*replica{r}, length)
	r.thawsAt = max(r.thawsAt, d.now+length)
	r.readsAt = r.thawsAt + readsAfter
	d.after(length, func() {})
}

// injectNATSFault restarts or cuts off servers of NATS.
func (d *day) injectNATSFault() {
	s, length := pick(d.fleet, d.servers...), d.faultLength()
	kinds := 3
	if len(d.servers) > 1 {
		kinds = 6
	}
	switch d.rng.IntN(kinds) {
	case 0:
		d.restartNATS(length, s)
	case 1: // A machine reboots, or is drained.
		victims := d.victims(len(d.replicas) / 2)
		d.restartNATS(length, s)
		d.replace(pick(d.fleet, d.crash, d.stop), victims...)
	case 2: // The servers restart one after another, or a single one three times.
		for i := range 3 {
			d.after(time.Duration(i)*length/3, func() { d.restartNATS(d.upTo(length/3), d.servers[i%len(d.servers)]) })
		}
	case 3:
		d.restartNATS(length, d.servers...)
	case 4:
		d.cutRoutes(s, length)
	case 5:
		d.cutOffZone(s, length, d.victims(len(d.replicas)/2)...)
	}
}

func (d *day) restartNATS(downFor time.Duration, servers ...*natsServer) {
	downFor = max(downFor, fleetTick)
	for _, s := range servers {
		d.restartServer(s, downFor)
	}
	d.record.loseServers(d.fleet, downFor)
	d.after(downFor, func() {})
}

// cutRoutes splits s from the other servers, while all replicas can still reach all servers.
func (d *day) cutRoutes(s *natsServer, length time.Duration) {
	d.note("%s has no routes until %v", s.address, d.now+length)
	s.routesAt = max(s.routesAt, d.now+length)
	d.record.splitServers(d.fleet, length)
	d.after(length, func() {})
}

// cutOffZone puts s and the replicas behind one wall.
func (d *day) cutOffZone(s *natsServer, length time.Duration, replicas ...*replica) {
	d.note("%s is behind the next wall", s.address)
	w := d.raise(wall{stopsIn: true, stopsOut: true, stopsNATS: true}, length, replicas...)
	d.walls[s.address] = w
	d.after(length, func() {
		if d.walls[s.address] == w {
			delete(d.walls, s.address)
		}
	})
	d.record.loseServers(d.fleet, length)
	d.record.lose(d.fleet, replicas, length)
}

func (d *day) injectLoss() {
	victims, length := d.victims(len(d.replicas)/2), d.faultLength()
	d.record.lose(d.fleet, victims, length)
	kinds := 7
	if !d.gossip {
		kinds = 4 // The other walls stop only gossip.
	}
	switch d.rng.IntN(kinds) {
	case 0, 1:
		for _, r := range victims {
			d.vanish(r, length)
			d.after(length, func() { d.succeed(r) })
		}
	case 2:
		for _, r := range victims {
			d.note("%s is frozen until %v", r.name, d.endsAt)
			r.freezeUntil = d.endsAt
		}
		d.after(length, func() {})
	case 3:
		unlistsAt := pick(d.fleet, 0, d.now+d.upTo(20*time.Second))
		d.raise(wall{stopsIn: true, stopsOut: true, stopsNATS: true, unlistsAt: unlistsAt}, length, victims...)
	case 4:
		d.raise(wall{stopsIn: true, stopsOut: true, response: survey.Refused}, length, victims...)
	case 5:
		d.raise(wall{stopsIn: true}, length, victims...)
	case 6:
		d.raise(wall{stopsOut: true}, length, victims...)
	}
}

// raise puts the replicas' addresses behind a wall for the given time.
func (d *day) raise(w wall, length time.Duration, replicas ...*replica) *wall {
	if len(d.walls) == 0 {
		d.record.walledAt = d.now
	}
	for _, r := range replicas {
		d.note("%s is behind the wall %+v until %v", r.address, w, d.now+length)
		d.walls[r.address] = &w
		d.after(length, func() {
			if d.walls[r.address] == &w {
				delete(d.walls, r.address)
				d.record.backAt[d.lastAt(r.address)] = max(d.record.backAt[r], d.now+returnsWithin)
			}
		})
	}
	return &w
}

// crash kills a process. A container's address soon drops packets, while a machine's goes on refusing.
func (d *day) crash(r *replica) {
	d.record.end(d.fleet, r, nextLossAfter)
	meetsOnlyOnNATS := func(q *replica) bool { return d.nats && (q.mesh != r.mesh || d.areApart(q, r)) && isReady(q) }
	if !d.hasOnlyOneServer() && slices.ContainsFunc(d.replicas, meetsOnlyOnNATS) { // The crash looks like a loss.
		d.record.lose(d.fleet, []*replica{r}, 0)
	}
	if !d.fixedSeeds {
		r.afterStop = pick(d.fleet, survey.Refused, survey.TimedOut)
	}
	d.kill(r)
}

func (d *day) stop(r *replica) {
	if d.now < r.thawsAt {
		d.crash(r)
		return
	}
	d.note("%s begins to stop", r.name)
	d.record.end(d.fleet, r, nextStopAfter)
	if !d.gossip && !d.hasOnlyOneServer() && d.now < d.record.serversWellAt { // Its goodbye may not arrive.
		d.record.lose(d.fleet, []*replica{r}, 0)
	}
	if !d.fixedSeeds {
		r.afterStop = survey.TimedOut
	}
	d.stopGracefully(r)
}

// replace ends the replicas, and most often starts successors.
func (d *day) replace(end func(*replica), replicas ...*replica) {
	for _, r := range replicas {
		if r.core == nil || r.stopBy != 0 {
			continue
		}
		end(r)
		if d.rng.IntN(4) > 0 {
			d.after(max(0, r.stopBy-d.now)+d.upTo(time.Second)+fleetTick, func() { d.succeed(r) })
		}
	}
	if len(replicas) >= d.record.survivors(d.fleet, replicas) {
		d.record.dropLostLogouts(d.fleet)
	}
}

// succeed starts r's successor. With fixed seeds, it always has r's address.
func (d *day) succeed(r *replica) {
	switch isFree := d.lastAt(r.address).core == nil; {
	case isFree && (d.fixedSeeds || d.rng.IntN(3) == 0):
		d.startAt(r.address)
	case !d.fixedSeeds:
		d.start()
	}
}

func (d *day) rollOut(end func(*replica)) {
	for i, r := range d.replicas {
		d.after(time.Duration(i)*6*time.Second, func() { d.replace(end, r) })
	}
}

func (d *day) scaleUp(n int) {
	for _, address := range d.seedList {
		if n > 0 && d.lastAt(address).core == nil {
			d.startAt(address)
			n--
		}
	}
	for ; n > 0 && !d.fixedSeeds; n-- {
		d.start()
	}
}
