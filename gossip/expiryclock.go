package gossip

import (
	"slices"
	"time"

	"rescind"
)

// believeAfter is the default of Config.BelieveAfter.
const believeAfter = time.Hour

// expiryClock is the clock that decides when expired records are deleted, and it has no other use. It guarantees that
// no record is deleted early if the wall clock jumps ahead and is corrected within Config.BelieveAfter.
//
// Agreement between nodes cannot confirm a clock, because all of them may be wrong together: they may share a host or a
// time server. Only elapsed time confirms a clock. When the wall clock gets ahead of the expiry clock, a waiting period
// starts, called a trial. The expiry clock follows once the wall clock's lead has stayed steady for
// Config.BelieveAfter, without a majority of the peers contradicting it. Waiting only costs the memory of records that
// are kept longer. A wall clock that goes back is accepted at once, because that also just keeps records longer.
//
// A restart hides how much time has passed: a node that was off for a day looks like a clock that jumped by a day. So
// each process run starts its own trial, and the trials of earlier runs continue with the lead that they had. The
// expiry clock thus never advances further than the wall clock has supported throughout the last Config.BelieveAfter of
// running time, even if that time spans several process runs.
//
// An offset, here, is a wall clock time minus the monotonic clock.
type expiryClock struct {
	// period is Config.BelieveAfter.
	period time.Duration

	// confirmed is the trusted offset of the wall clock from the monotonic clock. Records expire according to the
	// monotonic clock plus this offset. Invariant: it is at most the last observed offset.
	confirmed time.Duration

	// ahead is true while the wall clock is ahead of the expiry clock. The next two fields apply only then.
	ahead bool

	// current is this process run's wait before the wall clock's lead is trusted.
	current trial

	// first is the wall clock's offset at the start of the current trial. Every offset observed during the trial
	// differs from it by at most rescind.MaxClockSkew.
	first time.Duration

	// resumed holds the unfinished trials of earlier process runs, the oldest first. A trial is the wait before a jump of
	// the wall clock is trusted. If the current run's trial fails, these trials are discarded too.
	resumed []trial
}

// trial is the waiting period after a forward jump of the wall clock, before the expiry clock follows the jump.
type trial struct {
	lowest time.Duration // the lowest offset of the wall clock from the monotonic clock during the trial
	since  time.Duration // when the trial started, on the monotonic clock
}

// newExpiryClock returns a clock that continues from the state that an earlier process run stored. If confirmed is 0,
// the clock starts in 1970, and nothing expires until the wall clock has run steadily for period.
func newExpiryClock(period, now time.Duration, confirmed rescind.Millis, trials ClockTrials) *expiryClock {
	e := &expiryClock{period: period, confirmed: sinceEpoch(confirmed) - now}
	for _, t := range trials {
		e.resumed = append(e.resumed, trial{lowest: sinceEpoch(t.Time) - now, since: now - min(t.Ran, period)})
	}
	return e
}

// observe processes a reading of the wall clock, given as its offset from the monotonic clock. If most reachable peers
// prove the wall clock wrong (contradicted is true), the wait before a forward jump is trusted starts over.
func (e *expiryClock) observe(now, offset time.Duration, contradicted bool) {
	if offset <= e.confirmed {
		e.confirmed = offset
		e.ahead = false
		e.resumed = nil
		return
	}
	if !e.ahead || contradicted || (offset-e.first).Abs() > rescind.MaxClockSkew {
		if e.ahead { // The running trial has failed, so the trials of earlier process runs fail too.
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

// observeResumed applies a clock reading to the trials that earlier process runs started. If a trial has lasted for
// Config.BelieveAfter, the expiry clock adopts that trial's offset.
func (e *expiryClock) observeResumed(now, offset time.Duration) {
	for i := range e.resumed {
		e.resumed[i].lowest = min(e.resumed[i].lowest, offset)
	}
	for len(e.resumed) > 0 && now-e.resumed[0].since >= e.period {
		e.confirmed = max(e.confirmed, e.resumed[0].lowest)
		e.resumed = e.resumed[1:]
	}
}

// at returns the expiry clock's reading, according to which records expire. offset is the wall clock's current offset
// from the monotonic clock.
func (e *expiryClock) at(now, offset time.Duration) rescind.Millis {
	return rescind.Millis((min(offset, e.confirmed) + now).Milliseconds())
}

// trials returns the trials in progress, for storage. To keep the list short, it omits any trial that started less than
// period/trialsPerPeriod after the previous trial in the list.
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

// Lapsing returns the current reading of the expiry clock. Records expire according to this clock. It follows the wall
// clock, but accepts a jump ahead only after Config.BelieveAfter. A wall clock that jumps ahead briefly thus deletes
// nothing early, even if all nodes jump together, and one that jumps back only keeps records longer.
//
// trusted is false until this node has caught up with a member or bootstrapped the cluster, and while most members
// contradict its clock. The caller must not delete records then. While the time is trusted, the caller stores it at
// intervals, for Config.Confirmed of the next process run.
func (c *Core) Lapsing(now time.Duration) (at rescind.Millis, trusted bool) {
	return c.expiry.at(now, c.wall.offset), c.readiness.isInformed() && !c.wall.isOff(now)
}

// ClockTrials returns the forward jumps of the wall clock that are waiting to be trusted. The caller stores the result
// at intervals, for Config.ClockTrials of the next process run. It must do so even while Lapsing reports an untrusted
// time, or the next run could resume a trial that has already failed.
func (c *Core) ClockTrials(now time.Duration) ClockTrials { return c.expiry.trials(now) }
