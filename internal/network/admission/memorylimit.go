package admission

import (
	"cmp"
	"math"
	"runtime/debug"

	"rescind/internal/base/defaults"
)

// MemoryLimit is the memory limit, in bytes, of an application that embeds a guard. Its methods give the guard's parts
// less than a tenth of that limit together, because the garbage collector lets the heap grow to twice what is live.
type MemoryLimit int64

// ProcessMemoryLimit returns the smaller of this process's control group limit and GOMEMLIMIT, or math.MaxInt64.
func ProcessMemoryLimit() MemoryLimit {
	return MemoryLimit(min(cmp.Or(CgroupMemory(), math.MaxInt64), debug.SetMemoryLimit(-1)))
}

const (
	wideRecordBytes = 48 // a record with a cutoff, in a table that has just grown
	signatureBytes  = 20
)

// Records returns how many revocations fit into a sixteenth of the limit, up to ceiling.
func (l MemoryLimit) Records(ceiling int) int { return l.fit(16*wideRecordBytes, ceiling) }

// CacheBytes returns the memory for a cache of this many verified tokens. If the application has asked for more than
// the default number, the cache may exceed its usual share and take a quarter of the limit.
func (l MemoryLimit) CacheBytes(tokens int) int {
	if tokens > defaults.CacheTokens {
		return l.fit(4, defaults.CacheBytesFor(tokens))
	}
	return l.fit(64, defaults.CacheBytes)
}

// Signatures returns the number of entries in the signature cache, up to ceiling.
func (l MemoryLimit) Signatures(ceiling int) int { return l.fit(64*signatureBytes, ceiling) }

// fit never returns 0, which would select a default.
func (l MemoryLimit) fit(divisor MemoryLimit, ceiling int) int {
	return int(min(max(l/divisor, 1), MemoryLimit(ceiling)))
}
