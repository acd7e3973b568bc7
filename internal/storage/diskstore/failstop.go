package diskstore

import (
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"rescind/internal/base/telemetry"
	"rescind/internal/storage/durable"
)

// failStopFS is a file system that stops at the first failed write. No later write reaches the disk, and no sync is
// repeated. So the data directory stays as a crash at that moment would have left it, and Pebble recovers from that.
//
// The failure is hidden from Pebble, which would end the process after a failed write to a log or manifest. Pebble
// continues in memory: its later writes go to a scratch file system or are dropped. So every caller must check err
// before it acknowledges a commit. err is set before the failed write returns to Pebble.
type failStopFS struct {
	vfs.FS // the disk

	cause   atomic.Pointer[error] // the first failure; once set, the disk is not written
	onTrip  func(error)           // called once
	scratch *vfs.MemFS            // holds what Pebble creates after the failure

	// After a write failure, a compaction would copy the data on disk into memory. So a compaction blocks until the
	// channel released is closed. Compactions block only once opened is true, because Pebble's Open waits for them.
	opened   atomic.Bool
	released chan struct{}
	once     sync.Once

	syncs *telemetry.Histogram // the durations of the write-ahead log's syncs

	descriptorWaits  atomic.Uint64 // how often a file could not be opened for lack of a descriptor
	onDescriptorWait func(error)   // called when an operation starts to wait for a descriptor
	giveUp           chan struct{} // closed to make operations stop waiting for a descriptor
	closed           sync.Once     // schedules the closing of giveUp
}

// descriptorPause is the pause between attempts to open a file while the process has no free file descriptor.
const descriptorPause = 20 * time.Millisecond

// descriptorGrace is how long operations keep waiting for a free file descriptor after Close is called.
const descriptorGrace = time.Second

// opening runs op, which opens a file, and retries until the process has a free descriptor. EMFILE and ENFILE say
// nothing about the disk, and they end as soon as a connection closes. opening does not retry while the store opens,
// and gives up shortly after the store begins to close. All commits are then still in the log.
func (f *failStopFS) opening(op func() error) error {
	for tries := 0; ; tries++ {
		err := op()
		if !f.opened.Load() || !isOutOfDescriptors(err) {
			return err
		}
		if f.descriptorWaits.Add(1); tries == 0 && f.onDescriptorWait != nil {
			f.onDescriptorWait(err)
		}
		select {
		case <-time.After(descriptorPause):
		case <-f.giveUp:
			return err
		}
	}
}

// isOutOfDescriptors reports whether an operation failed because no file descriptor was free.
func isOutOfDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// closing makes operations that wait for a descriptor give up after descriptorGrace.
func (f *failStopFS) closing() {
	f.closed.Do(func() { time.AfterFunc(descriptorGrace, func() { close(f.giveUp) }) })
}

// errStopped is returned to Pebble for table writes after a failure. Tables are the only files whose write errors
// Pebble survives.
var errStopped = errors.New("an earlier write failed")

// mergeCategory is Pebble's category for the files that compactions write.
const mergeCategory = "pebble-compaction"

func newFailStopFS(disk vfs.FS, dir string, onTrip func(error)) *failStopFS {
	f := &failStopFS{
		FS: disk, onTrip: onTrip, scratch: vfs.NewMem(), released: make(chan struct{}), giveUp: make(chan struct{}),
		syncs: telemetry.NewHistogram(durable.SyncBounds),
	}
	if err := f.scratch.MkdirAll(dir, 0o700); err != nil {
		f.trip(err) // cannot happen on an in-memory file system
	}
	return f
}

// err returns the first failure, or nil.
func (f *failStopFS) err() error {
	if cause := f.cause.Load(); cause != nil {
		return *cause
	}
	return nil
}

// trip records the first failure and stops all further writes.
func (f *failStopFS) trip(cause error) {
	if f.cause.CompareAndSwap(nil, &cause) {
		f.onTrip(cause)
	}
}

// release lets waiting background work end with an error.
func (f *failStopFS) release() { f.once.Do(func() { close(f.released) }) }

// do runs op unless an earlier write has failed. If op fails, do records the error instead of returning it.
func (f *failStopFS) do(op func() error) {
	if f.err() != nil {
		return
	}
	if err := op(); err != nil {
		f.trip(err)
	}
}

func isTable(name string) bool {
	return strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".blob")
}

func isLog(name string) bool { return strings.HasSuffix(name, ".log") }

// create creates a file on disk by calling op. After a write failure, it creates the file in memory instead, or returns
// errStopped for a compaction's output.
func (f *failStopFS) create(
	name string, category vfs.DiskWriteCategory, op func() (vfs.File, error),
) (vfs.File, error) {
	var file vfs.File
	f.do(func() error {
		return f.opening(func() (err error) {
			file, err = op()
			return err
		})
	})
	if file != nil {
		f.syncDirAfter(name)
		return &failStopFile{
			File: file, failStop: f, name: name, table: isTable(name), log: isLog(name),
		}, nil
	}
	if category == mergeCategory {
		if f.opened.Load() {
			<-f.released
		}
		return nil, errStopped
	}
	return f.scratch.Create(name, category)
}

// refersToFiles reports whether the file refers to other files: a manifest, or a marker that names a manifest.
func refersToFiles(name string) bool {
	base := filepath.Base(name)
	return strings.HasPrefix(base, "MANIFEST-") || strings.HasPrefix(base, "marker.")
}

// syncDirAfter syncs the directory after a manifest or marker is created. Pebble syncs only after it has created both
// and removed the old marker. On a file system that reorders directory changes, a power cut could then leave the new
// marker without its manifest, or no marker.
func (f *failStopFS) syncDirAfter(name string) {
	if refersToFiles(name) {
		f.do(func() error { return f.opening(func() error { return syncDir(f.FS, f.FS.PathDir(name)) }) })
	}
}

// timed measures a sync of the log.
func (f *failStopFS) timed(sync func() error) error {
	start := time.Now()
	err := sync()
	f.syncs.Observe(time.Since(start))
	return err
}
