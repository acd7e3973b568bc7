package signing

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"rescind"
)

// UpdateFile loads the keys at path, calls change, and saves the result. On Unix and Windows, it holds a lock that
// excludes other processes on this host. If change returns an error, the file is unchanged.
func UpdateFile(path string, change func(*KeySet) error) error {
	unlock, err := lockKeyFile(path)
	if err != nil {
		return fmt.Errorf("signing: key file: %w", err)
	}
	defer unlock()
	s, err := Load(path)
	if err != nil {
		return err
	}
	if err := change(s); err != nil {
		return err
	}
	return s.Save(path)
}

const (
	pollEvery          = 2 * time.Second // how often Follow checks the file
	rotationCheckEvery = time.Minute     // how often Follow checks the rotation schedule
)

// Follow keeps s in sync with the file at path until ctx ends. It picks up changes by other processes, such as
// 'rescind keys rotate', within 2 s. Unless r.Every is 0, it also rotates the keys according to r. If the file
// cannot be read, Follow logs an error and keeps the current keys.
func (s *KeySet) Follow(ctx context.Context, path string, r Rotation, log *slog.Logger) error {
	if _, err := r.withDefaults(); err != nil {
		return err
	}
	poll := time.NewTicker(pollEvery)
	defer poll.Stop()
	tried, read, due := fileStamp{}, fileStamp{}, time.Time{}
	s.lastRead.Store(int64(rescind.MillisOf(time.Now())))
	defer s.lastRead.Store(0)
	for {
		began, now := time.Now(), stampOf(path)
		if now != read { // retry every time, because a failure can end without a change of the stamp
			if err := s.Reload(path); err == nil {
				read = now
			} else if now != tried {
				log.Error("can't read the key file; the keys stay as they were", "error", err)
			}
			tried = now
		}
		if now == read {
			s.lastRead.Store(int64(rescind.MillisOf(began)))
		}
		if now := time.Now(); r.Every != 0 && !now.Before(due) {
			due = now.Add(rotationCheckEvery)
			if err := s.rotateFile(path, now, r); err != nil {
				log.Error("can't rotate the signing keys", "error", err)
			}
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// fileStamp identifies a version of a file. The stamp of a missing file differs from the zero value.
type fileStamp struct {
	changed time.Time
	size    int64
	mode    fs.FileMode // a world-readable file is refused, and chmod changes only the mode
}

func stampOf(path string) fileStamp {
	info, err := os.Stat(path)
	if err != nil {
		return fileStamp{size: -1}
	}
	return fileStamp{info.ModTime(), info.Size(), info.Mode()}
}

// rotateFile rotates the keys in the file if that is due. It checks the keys in memory first, so that it rarely locks
// the file.
func (s *KeySet) rotateFile(path string, now time.Time, r Rotation) error {
	s.mu.Lock()
	probe := &KeySet{pairs: s.pairs}
	s.mu.Unlock()
	if changes, err := probe.RotateDue(now, r); err != nil || !changes {
		return err
	}
	err := UpdateFile(path, func(f *KeySet) error {
		_, err := f.RotateDue(now, r)
		return err
	})
	if err != nil {
		return err
	}
	return s.Reload(path)
}
