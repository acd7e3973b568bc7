package replica

import (
	"slices"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// LifetimeAt returns the longest lifetime that the list allows a token with this time of issue, as of the latest call
// of LoadRaises. It is rescind.MaxLifetimeLimit unless the list's lifetime has been raised since that time. LifetimeAt
// takes no lock.
func (r *Replica) LifetimeAt(issued rescind.Millis) time.Duration {
	longest := rescind.MaxLifetimeLimit
	for _, raise := range r.Raises() {
		if issued < raise.At {
			longest = min(longest, raise.Former)
		}
	}
	return longest
}

// Raises returns what LoadRaises has found, in the order of recordfmt.RaiseKey. The caller must not change the result.
func (r *Replica) Raises() []recordfmt.Raise {
	if raises := r.raises.Load(); raises != nil {
		return *raises
	}
	return nil
}

// LoadRaises puts the set's records of raises into effect. Only one goroutine may call it.
func (r *Replica) LoadRaises() {
	var raises []recordfmt.Raise
	for {
		if len(raises) == len(r.raiseDigests) {
			r.raiseDigests = append(r.raiseDigests, r.Digest(recordfmt.RaiseKey(len(raises))))
		}
		record, isHeld := r.set.Lookup(r.raiseDigests[len(raises)])
		if !isHeld {
			break
		}
		raises = append(raises, recordfmt.RaiseOf(record))
	}
	if !slices.Equal(raises, r.Raises()) {
		r.raises.Store(new(raises))
	}
}

// RaiseRecord returns raise as the record number n of this list.
func (r *Replica) RaiseRecord(n int, raise recordfmt.Raise) rescind.Record {
	return raise.Record(r.Digest(recordfmt.RaiseKey(n)))
}
