package diskstore

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

var firstCheck, currentCheck = [16]byte{3}, [16]byte{4}

func openWith(t *testing.T, fs vfs.FS, check, legacyCheck [16]byte) (*Store, error) {
	s, err := Open("data", Options{Logger: quiet, FS: fs, KeyCheck: check, LegacyKeyCheck: legacyCheck})
	if err == nil {
		t.Cleanup(func() { s.Close() })
	}
	return s, err
}

func storedFormat(t *testing.T, s *Store) uint64 {
	t.Helper()
	value, err := s.get(keyMeta)
	if err != nil {
		t.Fatal(err)
	}
	return binary.BigEndian.Uint64(value)
}

// checkConverted opens fs, which must then hold exactly the converted records.
func checkConverted(t *testing.T, fs vfs.FS, records []rescind.Record) {
	t.Helper()
	s, err := openWith(t, fs, currentCheck, firstCheck)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	got := load(t, s)
	for _, r := range records {
		if r.Digest = recordfmt.ToLegacy(r.Digest); got[r.Digest] != r {
			t.Fatalf("got %v, want %v", got[r.Digest], r)
		}
	}
	if len(got) != len(records) || storedFormat(t, s) != legacyFormat {
		t.Fatalf("%d of %d records, in format %d", len(got), len(records), storedFormat(t, s))
	}
}

// TestConversionSurvivesCrashes copies the directory as a power failure would leave it, after each
// few operations of a conversion that takes two batches.
func TestConversionSurvivesCrashes(t *testing.T) {
	t.Parallel()
	fs, records := vfs.NewCrashableMem(), scattered(convertAtOnce+100, 3)
	first, err := openWith(t, fs, firstCheck, [16]byte{})
	if err != nil {
		t.Fatal(err)
	}
	commit(t, first, Batch{Records: records})
	first.Close()
	crashes := make(chan *vfs.MemFS, 64)
	checkConverted(t, errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSyncData || op.Kind == errorfs.OpFileWrite && rand.N(8) == 0 {
			select {
			case crashes <- fs.CrashClone(vfs.CrashCloneCfg{}):
			default:
			}
		}
		return nil
	})), records)
	if len(crashes) < 3 {
		t.Fatalf("only %d crashes", len(crashes))
	}
	for len(crashes) > 0 {
		checkConverted(t, <-crashes, records)
	}
	if _, err := openWith(t, fs, firstCheck, [16]byte{}); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("the converted directory opens under the old key check: %v", err)
	}
}

// A conversion that was interrupted left some records converted, under the old key check.
func TestConversionResumes(t *testing.T) {
	t.Parallel()
	fs, records := vfs.NewCrashableMem(), scattered(10, 3)
	recordfmt.AllToLegacy(records[:5])
	first, err := openWith(t, fs, firstCheck, [16]byte{})
	if err != nil {
		t.Fatal(err)
	}
	commit(t, first, Batch{Records: records})
	first.Close()
	checkConverted(t, fs, records)
}

func TestFormatFollowsLegacyRecords(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrashableMem()
	s, records := open(t, fs), scattered(1, 1)
	commit(t, s, Batch{Records: records})
	if got := storedFormat(t, s); got != format {
		t.Fatalf("format %d without legacy records", got)
	}
	recordfmt.AllToLegacy(records)
	commit(t, s, Batch{Records: records})
	s = open(t, fs.CrashClone(vfs.CrashCloneCfg{}))
	for _, step := range []struct {
		after time.Duration
		want  uint64
	}{{rescind.RetentionMargin, legacyFormat}, {rescind.RetentionMargin + BucketWidth, format}} {
		if err := s.Drop(records[0].ExpiresAt.Add(step.after)); err != nil {
			t.Fatal(err)
		}
		if got := storedFormat(t, s); got != step.want {
			t.Errorf("format %d, %v after the expiry; want %d", got, step.after, step.want)
		}
	}
}
