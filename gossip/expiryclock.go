package gossip

import (
	"slices"
	"time"

	"rescind"
)

// believeAfter is the default of Config.BelieveAfter.
const believeAfter = time.Hour

// expiryClock is the clock by which records expire. It decides only when records are deleted. It guarantees that a
// wall clock which jumps ahead for less than Config.BelieveAfter deletes no record early.
//
// Agreement between nodes cannot confirm a clock, because all of them may be wrong together: they may share a host or
// a time server. Only elapsed time confirms a clock. When the wall clock gets ahead of the confirmed clock, a trial
// starts. The lead is confirmed once it has stayed steady for Config.BelieveAfter, without a majority of the peers
// contradicting it. Waiting only costs the memory of records that are kept longer. A wall clock that goes back is
// accepted at once, because that also just keeps records longer.
//
// A restart hides how much time has passed: a node that was off for a day looks like a clock that jumped by a day.
// So each process run starts its own trial, and the trials of earlier runs continue with the lead that they had.
// Records thus expire only by a time that the wall clock has reached or exceeded throughout the last
// Config.BelieveAfter of running time, however many runs that took.
//
// An offset, here, is a wall clock time minus the monotonic clock.
type expiryClock struct {
	// period is Config.BelieveAfter.
	period time.Duration

	// confirmed is the offset by which records expire. Invariant: it is at most the last observed offset.
	confirmed time.Duration

	// ahead is set while the wall clock leads the confirmed clock. current is then the trial of this process run, and
	// first is the offset with which that trial started. Every offset since is within rescind.MaxClockSkew of first.
	ahead   bool
	current trial
	first   time.Duration

	// resumed holds the trials that earlier process runs started, the oldest first. A reading that fails the current
	// trial fails these too.
	resumed []trial
}

// trial is a lead of the wall clock that is waiting to be confirmed.
type trial struct {
	lowest time.Duration // the lowest offset observed during the trial
	since  time.Duration // when the trial started, on the monotonic clock
}

// newExpiryClock continues from the confirmed time and the trials that an earlier process run stored. If confirmed
// is 0, the clock starts in 1970, and nothing expires until the first trial has passed.
func newExpiryClock(period, now time.Duration, confirmed rescind.Millis, trials ClockTrials) *expiryClock {
	e := &expiryClock{period: period, confirmed: sinceEpoch(confirmed) - now}
	for _, t := range trials {
		e.resumed = append(e.resumed, trial{lowest: sinceEpoch(t.Time) - now, since: now - min(t.Ran, period)})
	}
	return e
}

// observe takes a reading of the wall clock's offset. contradicted states that most reachable peers prove the wall
// clock wrong, which restarts the trial.
func (e *expiryClock) observe(now, offset time.Duration, contradicted bool) {
	if offset <= e.confirmed {
		e.confirmed = offset
		e.ahead = false
		e.resumed = nil
		return
	}
	if !e.ahead || contradicted || (offset-e.first).Abs() > rescind.MaxClockSkew {
		if e.ahead { // Otherwise this is the first reading of a lead, and no trial has failed.
			e.resumed = nil
		}
		e.startTrial(now, offset)
	}
	e.observeResumed(now, offset)
	e.current.lowest = min(e.current.lowest, offset)
	if now-e.current.since >= e.period {
		e.confirmed = e.current.lowest
		e.startTrial(now, offset)
	}
}

func (e *expiryClock) startTrial(now, offset time.Duration) {
	e.ahead = true
	e.first = offset
	e.current = trial{lowest: offset, since: now}
}

// observeResumed applies a reading to the resumed trials, and confirms those that have run for the whole period.
func (e *expiryClock) observeResumed(now, offset time.Duration) {
	for i := range e.resumed {
		e.resumed[i].lowest = min(e.resumed[i].lowest, offset)
	}
	for len(e.resumed) > 0 && now-e.resumed[0].since >= e.period {
		e.confirmed = max(e.confirmed, e.resumed[0].lowest)
		e.resumed = e.resumed[1:]
	}
}

// at returns the time by which records expire. offset is the wall clock's current offset.
func (e *expiryClock) at(now, offset time.Duration) rescind.Millis {
	return rescind.Millis((min(offset, e.confirmed) + now).Milliseconds())
}

// trials returns the trials in progress. It omits a trial that started too soon after the one before.
func (e *expiryClock) trials(now time.Duration) ClockTrials {
	if !e.ahead {
		return nil
	}
	var trials ClockTrials
	for _, t := range append(slices.Clip(e.resumed), e.current) {
		ran := now - t.since
		if n := len(trials); n == 0 || n < maxClockTrials && trials[n-1].Ran-ran >= e.period/trialsPerPeriod {
			trials = append(trials, ClockTrial{Time: rescind.Millis((t.lowest + now).Milliseconds()), Ran: ran})
		}
	}
	return trials
}

// Lapsing returns the time by which records expire. It follows the wall clock, but accepts a jump ahead only after
// Config.BelieveAfter. A clock that jumps ahead briefly thus deletes nothing early, even if all nodes jump together,
// and a clock that jumps back only keeps records longer.
//
// trusted is false until this node has caught up with a member or bootstrapped the cluster, and while most members
// contradict its clock. The caller must not delete records then. While the time is trusted, the caller stores it at
// intervals, for Config.Confirmed of the next process run.
func (c *Core) Lapsing(now time.Duration) (at rescind.Millis, trusted bool) {
	return c.expiry.at(now, c.wall.offset), c.readiness.isInformed() && !c.wall.isOff(now)
}

// ClockTrials returns the trials in progress, for Config.ClockTrials of the next process run. The caller stores them
// at intervals, also while Lapsing is not trusted, because a trial that has failed must not be resumed.
func (c *Core) ClockTrials(now time.Duration) ClockTrials { return c.expiry.trials(now) }
