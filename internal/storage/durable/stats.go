package durable

import (
	"time"

	"rescind"
)

// Stats holds the metrics of a node's store. The counters start at Open.
type Stats struct {
	DiskBytes uint64 // the size of the data directory's files, without up to 256 KiB of zeros after each log
	LogBytes  uint64 // the size of the write-ahead log data that is not yet flushed to tables
	FreeBytes uint64 // the free space on the data directory's file system, measured about once a minute
	Capacity  uint64 // the file system's size in bytes; 0 if both the size and FreeBytes are unknown

	Commits uint64            // batches for which Commit returned nil
	Syncs   rescind.Histogram // the durations of the log's syncs; concurrent commits may share one sync

	SlowOperations   uint64 // disk operations that took longer than five seconds
	BackgroundErrors uint64 // failures to write or merge tables

	Crowded uint64 // times that a file could not be opened, because the process had too many open

	Skipped      uint64 // entries of a shared log that could not be read
	Duplicates   uint64 // messages to the shared log whose ID another client had already used
	Losses       uint64 // times that the shared log was found to have lost acknowledged messages
	Rewritten    uint64 // records that this node has written back into a shared log
	SharedBytes  uint64 // the size of the shared log
	SharedLimit  uint64 // the shared log's size limit in bytes; 0 if unlimited or unknown
	AllowsRollup bool   // the shared log accepts roll-up headers, with which one message deletes others

	Failed error // why the store accepts nothing more, or nil
}

// SyncBounds holds the histogram buckets of Stats.Syncs. They range from the latency of a disk with a battery-backed
// cache to that of a failing disk.
var SyncBounds = []time.Duration{
	100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond,
	10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 10 * time.Second,
}
