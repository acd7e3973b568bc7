package diskstore

import (
	"errors"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// This file overrides the operations that write, and those that look for a file which may be in scratch memory.
// All other operations go straight to the disk.

func (f *failStopFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return f.create(name, category, func() (vfs.File, error) { return f.FS.Create(name, category) })
}

func (f *failStopFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	renamed := false
	return f.create(to, category, func() (file vfs.File, err error) {
		if renamed { // an earlier attempt renamed the file and then found no descriptor
			file, err = f.FS.OpenReadWrite(to, category)
		} else if file, err = f.FS.ReuseForWrite(from, to, category); isOutOfDescriptors(err) {
			_, there := f.FS.Stat(from)
			renamed = errors.Is(there, fs.ErrNotExist)
		}
		return file, err
	})
}

func (f *failStopFS) OpenReadWrite(
	name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption,
) (vfs.File, error) {
	return f.create(name, category, func() (vfs.File, error) { return f.FS.OpenReadWrite(name, category, opts...) })
}

// OpenDir opens a directory, which Pebble does in order to sync it.
func (f *failStopFS) OpenDir(name string) (vfs.File, error) {
	var dir vfs.File
	err := f.opening(func() (err error) {
		dir, err = f.FS.OpenDir(name)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &failStopFile{File: dir, failStop: f, name: name, isDir: true}, nil
}

// Link returns the disk's error without stopping the store. Pebble links only the tables that it ingests, and copies a
// table if linking fails, for example on a file system without hard links.
func (f *failStopFS) Link(from, to string) error {
	if f.err() != nil {
		return errStopped
	}
	if err := f.FS.Link(from, to); err != nil {
		return errors.New(err.Error()) // hide the errno: without hard links Linux returns EPERM, and Pebble would not copy
	}
	return nil
}

func (f *failStopFS) Rename(from, to string) error {
	f.do(func() error { return f.FS.Rename(from, to) })
	if f.err() != nil {
		f.scratch.Rename(from, to) // if it is there
	}
	return nil
}

// Remove returns the disk's error without stopping, because a leftover file is harmless. After a failure it removes
// nothing from the disk, because the next Open needs the old files.
func (f *failStopFS) Remove(name string) error {
	if f.err() != nil {
		f.scratch.Remove(name) // if it is there
		return nil
	}
	return f.FS.Remove(name)
}

func (f *failStopFS) RemoveAll(name string) error {
	if f.err() != nil {
		return nil
	}
	return f.FS.RemoveAll(name)
}

func (f *failStopFS) MkdirAll(name string, perm fs.FileMode) error {
	f.do(func() error { return f.FS.MkdirAll(name, perm) })
	return nil
}

func (f *failStopFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if f.err() != nil {
		if file, err := f.scratch.Open(name, opts...); err == nil {
			return file, nil
		}
	}
	var file vfs.File
	err := f.opening(func() (err error) {
		file, err = f.FS.Open(name, opts...)
		return err
	})
	if err != nil {
		return nil, err
	}
	return file, nil
}

func (f *failStopFS) Stat(name string) (vfs.FileInfo, error) {
	if f.err() != nil {
		if info, err := f.scratch.Stat(name); err == nil && !info.IsDir() {
			return info, nil
		}
	}
	return f.FS.Stat(name)
}

func (f *failStopFS) Unwrap() vfs.FS { return f.FS }

// failStopFile is a directory, or a file on the disk that is open for writing.
type failStopFile struct {
	vfs.File
	failStop *failStopFS
	name     string
	log      bool
	isDir    bool
	isClosed bool
	end      int64 // the number of bytes written

	synced int64 // for a log, the value of end at the last sync
	filled int64 // for a log, the end of the zeros that fillAhead wrote

	// table is true for files that Pebble reads again and can do without. Their failures are reported to Pebble.
	table bool
}

// do runs op unless a write has failed before.
func (f *failStopFile) do(op func() error) error {
	f.failStop.do(op)
	if f.table && f.failStop.err() != nil {
		return errStopped
	}
	return nil
}

func (f *failStopFile) Write(p []byte) (int, error) {
	return len(p), f.do(func() error {
		_, err := f.File.Write(p)
		f.end += int64(len(p))
		return err
	})
}

func (f *failStopFile) WriteAt(p []byte, off int64) (int, error) {
	return len(p), f.do(func() error {
		_, err := f.File.WriteAt(p, off)
		return err
	})
}

// Preallocate does nothing. Pebble would reserve 1.1 times a memtable, 17.6 MiB, for each log, however little it holds.
func (f *failStopFile) Preallocate(_, _ int64) error { return nil }

// Stat treats an error as a failed write and returns the written size instead, because Pebble ends the process if it
// cannot stat a log.
func (f *failStopFile) Stat() (vfs.FileInfo, error) {
	if f.failStop.err() == nil || f.table {
		info, err := f.File.Stat()
		if err == nil || f.table {
			return info, err
		}
		f.failStop.trip(err)
	}
	return writtenInfo{f}, nil
}

// writtenInfo describes a file without asking the disk.
type writtenInfo struct{ f *failStopFile }

func (i writtenInfo) Name() string           { return filepath.Base(i.f.name) }
func (i writtenInfo) Size() int64            { return i.f.end }
func (i writtenInfo) Mode() fs.FileMode      { return 0o600 }
func (i writtenInfo) ModTime() time.Time     { return time.Time{} }
func (i writtenInfo) IsDir() bool            { return i.f.isDir }
func (i writtenInfo) Sys() any               { return nil }
func (i writtenInfo) DeviceID() vfs.DeviceID { return vfs.DeviceID{} }

func (f *failStopFile) Sync() error { return f.sync(f.File.Sync) }

func (f *failStopFile) SyncData() error { return f.sync(f.File.SyncData) }

func (f *failStopFile) sync(sync func() error) error {
	if f.log {
		f.failStop.do(f.fillAhead)
		return f.do(func() error { return f.failStop.timed(sync) })
	}

	err := f.do(sync)
	if err != nil {
		_ = f.Close() // Pebble never closes a table that it cannot sync. Close can only repeat the error.
	}
	return err
}

// zeros is the padding that fillAhead appends to a log. Its length is the most that one call writes.
var zeros [256 << 10]byte

// fillAhead extends a log that has reached the end of its file with zeros: as many as the log is long, up to 256 KiB.
// Later commits then overwrite existing blocks, so their syncs need not update the file size (as with PostgreSQL's
// wal_init_zero). It does nothing after a large commit, because such commits consume the zeros too quickly to benefit.
// Pebble treats zeros as the end of the newest log, and ends older logs with a trailer. WriteAt relies on Pebble not
// opening logs with O_APPEND, which Pebble does not guarantee.
func (f *failStopFile) fillAhead() error {
	large := f.end-f.synced > int64(len(zeros)/8)
	if f.synced = f.end; large || f.end < f.filled {
		return nil
	}
	n, err := f.File.WriteAt(zeros[:min(f.end, int64(len(zeros)))], f.end)
	f.filled = f.end + int64(n)
	return err
}

func (f *failStopFile) SyncTo(length int64) (full bool, err error) {
	err = f.do(func() (err error) { full, err = f.File.SyncTo(length); return err })
	return full, err
}

// Close closes the file on disk even after a write failure, to release its descriptor. It is safe to call twice.
func (f *failStopFile) Close() error {
	if !f.isClosed {
		f.isClosed = true
		if err := f.File.Close(); err != nil {
			f.failStop.trip(err)
		}
	}
	if f.table && f.failStop.err() != nil {
		return errStopped
	}
	return nil
}
