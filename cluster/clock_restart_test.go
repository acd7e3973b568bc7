package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rescind/cluster/internal/disk"

	"rescind"
	"rescind/gossip"
	"rescind/internal/storage/durable"
	"rescind/internal/testing/fixtures"
)

// runFor opens a lone node, calls during, and ends the node after d of virtual time. It returns the data directory
// for the next run. After a crash, that is a copy of what had reached the file system.
func runFor(t *testing.T, cfg Config, d time.Duration, crash bool, during func(*Node)) string {
	t.Helper()
	n, err := testOpen(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	during(n)
	<-time.After(d)
	synctest.Wait()
	if !crash {
		return cfg.DataDir
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, withoutLock{os.DirFS(cfg.DataDir)}); err != nil {
		t.Fatal(err)
	}
	return dir
}

// withoutLock hides the lock file of an open data directory, which Windows lets nobody else open.
type withoutLock struct{ fs.FS }

func (d withoutLock) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(d.FS, name)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Name() == "LOCK" }), err
}

// fillList revokes tokens that expire in a minute, until the list is full.
func fillList(t *testing.T, n *Node) {
	t.Helper()
	for i := range n.cfg.MaxRevocations + 1 {
		if err := revokeBriefly(t, n, fmt.Sprint(i)); errors.Is(err, rescind.ErrFull) {
			return
		}
	}
	t.Fatal("the list is not full")
}

func revokeBriefly(t *testing.T, n *Node, id string) error {
	_, err := n.Revoke(t.Context(), rescind.Revocation{
		Scope: rescind.ScopeJTI, Issuer: iss, ID: id, ExpiresAt: n.cfg.Now().Add(time.Minute),
	}, rescind.AckLocal)
	return err
}

func TestFullListIsPrunedAcrossRestarts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		runs  int
		lasts time.Duration
		crash bool
	}{
		"shutdowns":            {4, 20 * time.Minute, false},
		"crashes":              {4, 20 * time.Minute, true},
		"crashes within 1 min": {122, 32 * time.Second, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg := Config{DataDir: t.TempDir(), MaxRevocations: 10, Logger: quiet}
				cfg.DataDir = runFor(t, cfg, c.lasts, c.crash, func(n *Node) { fillList(t, n) })
				for range c.runs - 1 {
					<-time.After(5 * time.Minute)
					cfg.DataDir = runFor(t, cfg, c.lasts, c.crash, func(*Node) {})
				}
				runFor(t, cfg, 0, false, func(n *Node) {
					if err := revokeBriefly(t, n, "new"); err != nil {
						t.Errorf("after %d runs of %v: %v", c.runs, c.lasts, err)
					}
				})
			})
		})
	}
}

func TestDiskIsPrunedAcrossRestarts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{DataDir: t.TempDir(), MaxRevocations: 10, Logger: quiet}
		cfg.DataDir = runFor(t, cfg, 50*time.Minute, true, func(n *Node) { fillList(t, n) })
		for run := 1; run <= 16; run++ {
			cfg.DataDir = runFor(t, cfg, 50*time.Minute, true, func(n *Node) {
				stored := -1 // The creation record stays.
				if _, err := n.store.Log.(*disk.Log).Disk.(recordLoader).Load(0, func(rescind.Record) { stored++ }); err != nil {
					t.Fatal(err)
				}
				if run <= 7 && stored != 10 || run == 16 && stored != 0 {
					t.Errorf("after %d runs of 50 minutes, the disk has %d records", run, stored)
				}
			})
		}
	})
}

// TestRestartDoesNotConfirmAJump starts a node with a clock that is a year ahead, just before an earlier trial ends.
func TestRestartDoesNotConfirmAJump(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{DataDir: t.TempDir(), Logger: quiet}
		runFor(t, cfg, 55*time.Minute, false, func(n *Node) {
			r := rescind.Revocation{Scope: rescind.ScopeJTI, Issuer: iss, ID: "live"}
			if _, err := n.Revoke(t.Context(), r, rescind.AckLocal); err != nil {
				t.Fatal(err)
			}
		})
		cfg.Now = func() time.Time { return time.Now().AddDate(1, 0, 0) }
		for range 3 {
			runFor(t, cfg, 19*time.Minute, false, func(*Node) {})
		}
		runFor(t, cfg, 0, false, func(n *Node) {
			if v := n.Check(tokenOf("live")); v != rescind.Revoked {
				t.Errorf("after 57 minutes with a wrong clock, the verdict is %v", v)
			}
		})
	})
}

// TestSharedLogCarriesTheClock checks that a node without a disk continues a trial from the stream, writes its
// progress back, and prunes when the trial ends. To be quick, the test writes most of the hour itself.
func TestSharedLogCarriesTheClock(t *testing.T) {
	inVirtualTimeWithNATS(t, testSharedLogCarriesTheClock)
}

func testSharedLogCarriesTheClock(t *testing.T) {
	const ahead = 24 * time.Hour
	r := newLogRig(t, 1, func(c *Config) {
		c.Gossip, c.MaxRevocations, c.JoinTimeout = nil, 10, time.Second
	})
	fillList(t, r.nodes[0])
	r.stop(0)
	r.cfgs[0].Now = func() time.Time { return time.Now().Add(ahead) }
	trial := gossip.ClockTrial{Time: rescind.MillisOf(r.cfgs[0].Now()), Ran: time.Hour / 2}
	storeInLog(t, r.cfgs[0], trial)

	n := r.start(0)
	var stored gossip.ClockTrials
	fixtures.Eventually(t, "ready", n.life.isReady)
	fixtures.Eventually(t, "a mark with a longer trial", func() bool {
		clock, _ := logOf(n).Clock()
		stored, _ = gossip.DecodeClockTrials([]byte(clock.Trials))
		return len(stored) > 0 && stored[0].Ran > trial.Ran
	})
	if err := revokeBriefly(t, n, "early"); !errors.Is(err, rescind.ErrFull) {
		t.Errorf("before the trial has ended: %v", err)
	}
	r.kill(0)

	stored[0].Ran = time.Hour - time.Second
	storeInLog(t, r.cfgs[0], stored[0])
	n = r.start(0)
	fixtures.Eventually(t, "ready", n.life.isReady)
	fixtures.Eventually(t, "capacity for a logout", func() bool { return revokeBriefly(t, n, "new") == nil })
}

// storeInLog writes a mark with a trial, as a node does.
func storeInLog(t *testing.T, cfg Config, trial gossip.ClockTrial) {
	t.Helper()
	cfg, err := cfg.resolved()
	if err != nil {
		t.Fatal(err)
	}
	log := must(newNode(cfg).openStore(testDrivers())).Shared.(durable.Stream)
	defer log.Close()
	if err := log.KeepClock(durable.Clock{Trials: string(gossip.ClockTrials{trial}.Encode())}); err != nil {
		t.Fatal(err)
	}
	if _, err := log.Load(t.Context(), 0, func(rescind.Record) {}); err != nil {
		t.Fatal(err)
	}
}

// recordLoader reads the records of a data directory.
type recordLoader interface {
	Load(now rescind.Millis, yield func(rescind.Record)) ([]durable.Watermark, error)
}
