package gossip

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"rescind"
)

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
