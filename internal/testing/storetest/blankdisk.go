package storetest

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"rescind"
	"rescind/internal/protocol/identity"
	"rescind/internal/storage/durable"
)

// BlankDisk is a durable.Disk that opens like a new data directory, accepts every write and stores nothing.
//
// A member reads its disk only at its start. So a member on a BlankDisk follows all the rules of a member with a data
// directory, and can serve followers, which a member in memory cannot. A test of a restart or of storage needs a real
// disk.
type BlankDisk struct{ id durable.Identity }

// OpenBlankDisk returns a disk with a new identity. It refuses to open the directory dir a second time, because the
// test would then expect to find the earlier writes.
func OpenBlankDisk(dir string) (*BlankDisk, error) {
	if err := os.Mkdir(filepath.Join(dir, "blank"), 0o700); err != nil {
		return nil, fmt.Errorf("a blank disk needs an unused directory, and a restart needs a real disk: %w", err)
	}

	key := identity.New()
	epoch := uint64(time.Now().UnixMilli())
	return &BlankDisk{id: durable.Identity{Origin: key.Origin(), Key: key, Epoch: epoch}}, nil
}

func (d *BlankDisk) Identity() durable.Identity { return d.id }

func (*BlankDisk) Stats() durable.Stats           { return durable.Stats{} }
func (*BlankDisk) Close() error                   { return nil }
func (*BlankDisk) Notes() ([]durable.Note, error) { return nil, nil }
func (*BlankDisk) MemberConfig() ([]byte, error)  { return nil, nil }
func (*BlankDisk) Clock() (durable.Clock, error)  { return durable.Clock{}, nil }
func (*BlankDisk) Commit(durable.Batch) error     { return nil }
func (*BlankDisk) KeepClock(durable.Clock) error  { return nil }
func (*BlankDisk) Drop(rescind.Millis) error      { return nil }
func (*BlankDisk) Supersede() error               { return nil }
func (*BlankDisk) BeginAbove(uint64) error        { return nil }

func (*BlankDisk) DropOldCounters(func(rescind.Digest) (rescind.Record, bool)) error { return nil }

func (*BlankDisk) LoadShards(rescind.Millis, func([]rescind.Record)) ([]durable.Watermark, error) {
	return nil, nil
}
