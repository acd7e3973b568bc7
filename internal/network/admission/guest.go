package admission

import (
	"cmp"
	"math"
	"runtime/debug"
)

// Guest is the memory limit, in bytes, of an application that embeds a guard. Its methods give the guard's parts less
// than a tenth of that limit together, because the garbage collector lets the heap grow to twice what is live.
type Guest int64

// OwnGuest returns the smaller of this process's control group limit and GOMEMLIMIT, or math.MaxInt64.
func OwnGuest() Guest {
	return Guest(min(cmp.Or(CgroupMemory(), math.MaxInt64), debug.SetMemoryLimit(-1)))
}

const (
	wideRecordBytes = 48 // a record with a cutoff, in a table that has just grown
	signatureBytes  = 20
)

// Records returns how many revocations fit into a sixteenth of the limit, up to most.
func (g Guest) Records(most int) int { return g.fit(16*wideRecordBytes, most) }

// CacheBytes returns the size of the cache of verified tokens, up to most.
func (g Guest) CacheBytes(most int) int { return g.fit(64, most) }

// Signatures returns the number of entries in the signature cache, up to most.
func (g Guest) Signatures(most int) int { return g.fit(64*signatureBytes, most) }

// fit never returns 0, which would select a default.
func (g Guest) fit(divisor Guest, most int) int { return int(min(max(g/divisor, 1), Guest(most))) }
