//go:build !rescind_nodisk

package ssf

import (
	"fmt"
	"log/slog"

	"rescind/internal/storage/diskstore"
)

// DiskLog is a [Log] in its own directory, on the same storage engine as the revocations. After a failed write, it
// refuses further writes until a restart.
type DiskLog struct{ store *diskstore.Store }

// OpenLog opens the log in the directory dir, which it creates if necessary. Only one process can have a log open.
func OpenLog(dir string, logger *slog.Logger) (*DiskLog, error) {
	s, err := diskstore.Open(dir, diskstore.Options{Logger: logger, MemTable: 1 << 20})
	if err != nil {
		return nil, fmt.Errorf("ssf: open the log of queued events: %w", err)
	}
	return &DiskLog{s}, nil
}

// Append implements Log.
func (d *DiskLog) Append(entries []LogEntry) error {
	all := make([]diskstore.Queued, len(entries))
	for i, e := range entries {
		all[i] = diskstore.Queued(e)
	}
	return d.store.Enqueue(all)
}

// Remove implements Log.
func (d *DiskLog) Remove(queue string, seqs []uint64) error {
	all := make([]diskstore.Queued, len(seqs))
	for i, seq := range seqs {
		all[i] = diskstore.Queued{Queue: queue, Seq: seq}
	}
	return d.store.Dequeue(all)
}

// Read implements Log.
func (d *DiskLog) Read(queue string, from uint64, yield func(seq uint64, value []byte) bool) error {
	return d.store.ReadQueue(queue, from, yield)
}

// Close closes the log and releases its directory.
func (d *DiskLog) Close() error { return d.store.Close() }
