package signing

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
)

// A set follows its file, whichever process changes it, and rotates it on schedule.
func TestFollowAKeyFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	if err := must(Generate()).Save(path); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		keys := must(Load(path))
		ctx, stop := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() {
			if err := keys.Follow(ctx, path, Rotation{Every: 24 * time.Hour, Ahead: time.Hour},
				slog.New(slog.DiscardHandler)); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		if got := states(keys, time.Now()); got != "next signs" {
			t.Errorf("at the start: %s", got)
		}
		advance(24 * time.Hour)
		synctest.Wait()
		if got := states(keys, time.Now()); got != "next signs verifies" {
			t.Errorf("a day later: %s", got)
		}
		err := UpdateFile(path, func(f *KeySet) error {
			_, err := f.RotateNow(time.Now(), Rotation{})
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		advance(pollEvery)
		synctest.Wait()
		if a, b := must(keys.JWKS()), must(must(Load(path)).JWKS()); string(a) != string(b) {
			t.Error("a change of the file has not been taken over")
		}
		stop()
		wg.Wait()
	})
}

// TestAKeyFileThatCanNotBeRead: tokens of a key that may be in it are waited for, the log says it
// once, and it is read as soon as that works, though the file itself has not changed.
func TestAKeyFileThatCanNotBeRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	if err := must(Generate()).Save(path); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		keys := must(Load(path))
		ctx, stop := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		var log bytes.Buffer
		wg.Go(func() { _ = keys.Follow(ctx, path, Rotation{}, slog.New(slog.NewTextHandler(&log, nil))) })
		advance(time.Minute)
		synctest.Wait()
		if issued := rescind.MillisOf(time.Now()); !keys.Outdated(issued.Add(-20*time.Second)) ||
			keys.Outdated(issued.Add(-time.Minute)) {
			t.Error("clocks may differ by 30 s, and no more")
		}

		next := must(Generate())
		good := must(next.marshal(true))
		changed := time.Now()
		write := func(content []byte) { // as long and as old as the good one
			if err := errors.Join(os.WriteFile(path, content, 0o600), os.Chtimes(path, changed, changed)); err != nil {
				t.Fatal(err)
			}
		}
		write(bytes.Repeat([]byte("x"), len(good)))
		advance(time.Hour)
		synctest.Wait()
		if !keys.Outdated(rescind.MillisOf(changed)) || strings.Count(log.String(), "\n") != 1 {
			t.Errorf("a file that can't be read counts as read, or the log repeats itself: %s", &log)
		}
		write(good)
		advance(pollEvery)
		synctest.Wait()
		if keys.current().kid != next.current().kid || keys.Outdated(rescind.MillisOf(changed)) {
			t.Error("the file is not read again")
		}
		stop()
		wg.Wait()
	})
}

// Rotations at once from several processes lose no key.
func TestConcurrentRotationsKeepEveryKey(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	if err := must(Generate()).Save(path); err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			err := UpdateFile(path, func(f *KeySet) error {
				_, err := f.RotateNow(epoch, Rotation{})
				return err
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if got := len(must(Load(path)).Keys(epoch)); got != 9 {
		t.Errorf("%d keys, want 9", got)
	}
}
