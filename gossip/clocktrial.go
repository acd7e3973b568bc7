package gossip

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"rescind"
)

// A restart hides how much time has passed: a node that was off for a day and a clock that jumped by a day look
// alike. So a node must not trust the wall clock's new reading after a restart, but it can keep testing the old
// reading. Each process run starts a trial of its own, and the trials of earlier runs continue with the lead that
// they had. The node thus expires records only by a time that its clock has reached or exceeded throughout the last
// Config.BelieveAfter of running time, however many runs that took.

// ClockTrial is a lead of the wall clock over the confirmed clock. The node confirms the lead once the wall clock
// has kept it for Config.BelieveAfter of running time.
type ClockTrial struct {
	// Time is what Core.Lapsing would return if the lead were confirmed.
	Time rescind.Millis

	// Ran is the running time for which the wall clock has kept at least this lead.
	Ran time.Duration
}

// ClockTrials lists trials, the oldest first.
type ClockTrials []ClockTrial

const (
	// trialsPerPeriod bounds how many trials may start within Config.BelieveAfter, and so how many are stored.
	trialsPerPeriod = 16

	maxClockTrials = trialsPerPeriod + 1
	clockTrialSize = 16
)

// resumedTrial is a trial of an earlier process run. Its fields mean the same as those of lapse.
type resumedTrial struct{ lowest, since time.Duration }

// resume continues the trials of earlier process runs.
func (l *lapse) resume(now time.Duration, trials ClockTrials) {
	for _, t := range trials {
		l.resumed = append(l.resumed, resumedTrial{lowest: sinceEpoch(t.Time) - now, since: now - min(t.Ran, l.after)})
	}
}

// readResumed applies a reading of the wall clock to the resumed trials, and confirms the trials that have run for
// long enough.
func (l *lapse) readResumed(now, wall time.Duration) {
	for i := range l.resumed {
		l.resumed[i].lowest = min(l.resumed[i].lowest, wall)
	}
	for len(l.resumed) > 0 && now-l.resumed[0].since >= l.after {
		l.believed = max(l.believed, l.resumed[0].lowest)
		l.resumed = l.resumed[1:]
	}
}

// ClockTrials returns the trials in progress, for Config.ClockTrials of the next process run. The caller stores them
// at intervals, also while Lapsing is not trusted, because a trial that has failed must not be resumed.
func (c *Core) ClockTrials(now time.Duration) ClockTrials {
	l := &c.lapse
	if !l.ahead {
		return nil
	}
	var trials ClockTrials
	for _, t := range append(slices.Clip(l.resumed), resumedTrial{l.lowest, l.since}) {
		ran := now - t.since
		if n := len(trials); n == 0 || n < maxClockTrials && trials[n-1].Ran-ran >= l.after/trialsPerPeriod {
			trials = append(trials, ClockTrial{Time: rescind.Millis((t.lowest + now).Milliseconds()), Ran: ran})
		}
	}
	return trials
}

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
