package gossip

import (
	"encoding/binary"
	"errors"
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
// starts, called a trial. The expiry clock jumps forward too once the wall clock's lead has stayed steady for
// Config.BelieveAfter, and no majority of the peers has contradicted the wall clock. The wait is safe, because it only
// keeps records in memory longer. For the same reason, the expiry clock follows at once when the wall clock goes back.
//
// A restart hides how much time has passed: to a node that was off for a day, the wall clock seems to have jumped by a
// day. So each process run starts a new trial. The unfinished trials of earlier runs also continue, each for the lead
// that it was testing. The expiry clock thus gains only as much as the wall clock has been ahead throughout the last
// Config.BelieveAfter of running time, even if that time spans several process runs.
//
// An offset, here, is a wall clock time minus the monotonic clock.
type expiryClock struct {
	// period is Config.BelieveAfter.
	period time.Duration

	// confirmed is the trusted offset of the wall clock from the monotonic clock. Records expire according to the
	// monotonic clock plus this offset. Invariant: it is at most the last observed offset.
	confirmed time.Duration

	// ahead is true while the wall clock is ahead of the expiry clock. The fields current and first are meaningful only
	// then.
	ahead bool

	// current is the trial that this process run started: the wait before the wall clock's forward jump is trusted.
	current trial

	// first is the wall clock's offset from the monotonic clock when the current trial (waiting period) started. If the
	// offset moves more than rescind.MaxClockSkew away from first, the trial starts over.
	first time.Duration

	// resumed holds the unfinished trials of earlier process runs, the oldest first. A trial is the wait before a jump
	// of the wall clock is trusted. If the current run's trial fails, these trials are discarded too.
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
		// A trial (the wait before a forward jump is trusted) was running and has just failed. The trials of earlier
		// process runs rely on the same wall clock, so discard them too.
		if e.ahead {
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

// observeResumed applies a clock reading to the trials that earlier process runs started. A trial is the wait before a
// forward jump of the wall clock is trusted. Once a trial has lasted for Config.BelieveAfter, the expiry clock adopts
// the lowest offset that was seen during that trial.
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

// trials returns the forward jumps of the wall clock that are not trusted yet (the trials), in the form in which they
// are stored. To keep the list short, it omits any trial that started less than period/trialsPerPeriod after the
// previous trial in the list.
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

// ExpiryTime returns the current reading of the expiry clock. Records expire according to this clock. It follows the
// wall clock, but accepts a jump ahead only after Config.BelieveAfter. A wall clock that jumps ahead briefly thus
// deletes nothing early, even if all nodes jump together, and one that jumps back only keeps records longer.
//
// trusted is false until this node has caught up with a member or bootstrapped the cluster. It is also false while the
// clocks of most members contradict this node's wall clock. While trusted is false, the caller must not delete records.
// While it is true, the caller stores the time at intervals, and passes it to the next process run as
// Config.ExpiryTime.
func (c *Core) ExpiryTime(now time.Duration) (at rescind.Millis, trusted bool) {
	return c.expiry.at(now, c.wall.offset), c.readiness.isInformed() && !c.wall.isOff(now)
}

// ClockTrials returns the forward jumps of the wall clock that this node does not trust yet. The caller stores the
// result at intervals, and passes it to the next process run as Config.ClockTrials. The caller must do so even while
// ExpiryTime reports an untrusted time. Otherwise the next run could go on to trust a jump that this run has already
// rejected.
func (c *Core) ClockTrials(now time.Duration) ClockTrials { return c.expiry.trials(now) }

// ClockTrial describes a forward jump of the wall clock that the node does not trust yet. The node uses the new time to
// expire records only after the wall clock has stayed that far ahead for Config.BelieveAfter. Time during which the
// node is not running does not count.
type ClockTrial struct {
	// Time is the time by which the node would expire records (see Core.ExpiryTime) if it already trusted the jump.
	Time rescind.Millis

	// Ran is how long the wall clock has stayed ahead by at least the size of this trial's jump. Only the time during
	// which the node was running counts.
	Ran time.Duration
}

// ClockTrials lists the forward jumps of the wall clock that the node does not trust yet, the oldest first.
type ClockTrials []ClockTrial

const (
	// trialsPerPeriod limits how many ClockTrial values (untrusted jumps of the wall clock) are stored. A trial is
	// stored only if it started at least Config.BelieveAfter/trialsPerPeriod after the previous stored trial.
	trialsPerPeriod = 16

	maxClockTrials = trialsPerPeriod + 1
	clockTrialSize = 16
)

// Encode returns the stored form: for each trial, Time and Ran in 8 bytes each, big-endian.
func (trials ClockTrials) Encode() []byte {
	var b []byte
	for _, t := range trials {
		b = binary.BigEndian.AppendUint64(b, uint64(t.Time))
		b = binary.BigEndian.AppendUint64(b, uint64(t.Ran))
	}
	return b
}

var errClockTrials = errors.New("gossip: the stored trials of the wall clock are malformed")

// DecodeClockTrials parses the output of ClockTrials.Encode.
func DecodeClockTrials(b []byte) (ClockTrials, error) {
	if len(b)%clockTrialSize != 0 || len(b) > maxClockTrials*clockTrialSize {
		return nil, errClockTrials
	}
	var trials ClockTrials
	for part := range slices.Chunk(b, clockTrialSize) {
		t := ClockTrial{rescind.Millis(binary.BigEndian.Uint64(part)), time.Duration(binary.BigEndian.Uint64(part[8:]))}
		if t.Time < 0 || t.Ran < 0 {
			return nil, errClockTrials
		}
		trials = append(trials, t)
	}
	return trials, nil
}
