package gossip

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"rescind"
)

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
