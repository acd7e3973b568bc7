package replica

import (
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

const (
	// SweepEvery is how often a node calls Sweep.
	SweepEvery = time.Second

	sweepShards  = 25      // of the set's 256 per call, so a pass takes about ten seconds
	auditRecords = 1 << 14 // per call beyond the first shard: about a millisecond
)

// sweeper is the state of the node's upkeep. Only Sweep and WarnOfFill use it.
type sweeper struct {
	swept, audited uint64 // the position of the incremental sweep
	warnedOfFill   bool
}

// Sweep does one step of upkeep and must not be called concurrently. It drops the records of
// a few shards that had expired at now; if now is 0, it drops only the records of withdrawn
// issuers. It then audits up to auditShards shards against their checksums. Sweep returns the
// number of records dropped and of shards found corrupted.
func (r *Replica) Sweep(now rescind.Millis, auditShards int) (dropped, corrupted int) {
	s := &r.sweeper
	for range sweepShards {
		dropped += r.set.Sweep(s.swept, now)
		s.swept++
	}
	for range min(auditShards, 1+auditRecords*recordfmt.NumShards/(r.set.Len()+1)) {
		if !r.set.Audit(s.audited) {
			corrupted++
		}
		s.audited++
	}
	return dropped, corrupted
}
