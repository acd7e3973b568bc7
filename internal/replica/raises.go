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

// Raises returns the raises that LoadRaises has found, in the order of their numbers. A raise records that the list's
// token lifetime grew at a certain time. The caller must not change the result.
func (r *Replica) Raises() []recordfmt.Raise {
	if raises := r.raises.Load(); raises != nil {
		return *raises
	}
	return nil
}

// LoadRaises reads the raises from the set, and so makes LifetimeAt apply them. Their records are numbered from 0, and
// it stops at the first missing number. Only one goroutine may call it.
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
