package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"rescind/internal/storage/diskstore"
	"rescind/internal/testing/fixtures"
)

// Two processes run from copies of one data directory. The superseded one never opens its copy again, however often it
// starts, and the other keeps running.
func TestClonedDataDirDoesNotFlap(t *testing.T) { inVirtualTime(t, testClonedDataDirDoesNotFlap) }

func testClonedDataDirDoesNotFlap(t *testing.T) {
	dir, copied := t.TempDir(), filepath.Join(t.TempDir(), "copy")
	named := func(name, dir, join string) (*Node, error) {
		g := &Gossip{Bind: "127.0.0.1:0"}
		if join != "" {
			g.Join = []string{join}
		}
		return testStart(Config{Name: name, DataDir: dir, Gossip: g, JoinTimeout: time.Second, Logger: quiet})
	}
	start := func(dir, join string) (*Node, error) { return named("n1", dir, join) }
	first, err := start(dir, "")
	if err != nil {
		t.Fatal(err)
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	if first, err = start(dir, ""); err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	peer, err := named("n2", t.TempDir(), first.GossipAddr())
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	time.Sleep(time.Millisecond) // The time of a start is its epoch.
	second, err := start(copied, first.GossipAddr())
	if err != nil {
		t.Fatal(err)
	}
	defer second.Close()
	select {
	case <-first.Failed():
	case <-time.After(20 * time.Second):
		t.Fatal("the first process goes on")
	}
	fixtures.Eventually(t, "the other member to name the conflict", func() bool {
		s := peer.Status()
		copied := func(m Member) bool { return m.Name == "n1" && m.Copied }
		return s.Counters.Copies > 0 && slices.ContainsFunc(s.Members, copied)
	})
	if err := first.Close(); err != nil {
		t.Log(err)
	}
	for range 3 {
		again, err := start(dir, second.GossipAddr())
		if !errors.Is(err, diskstore.ErrSuperseded) {
			t.Fatalf("started again: %v, %v", again != nil, err)
		}
	}
	if err := second.Err(); err != nil {
		t.Errorf("the second process ended: %v", err)
	}
}

// A node starts from an old copy of its data directory, and its next epoch is below one that the cluster has seen. The
// node learns that, and takes a higher epoch at its next start.
func TestRestoredWhileTheClockWasBehind(t *testing.T) {
	inVirtualTime(t, testRestoredWhileTheClockWasBehind)
}

func testRestoredWhileTheClockWasBehind(t *testing.T) {
	other, err := testStart(Config{
		Name: "n2", DataDir: t.TempDir(), Gossip: &Gossip{Bind: "127.0.0.1:0"}, JoinTimeout: time.Second, Logger: quiet,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	dir, copied := t.TempDir(), filepath.Join(t.TempDir(), "copy")
	start := func(dir string) *Node {
		t.Helper()
		n, err := testStart(Config{
			Name: "n1", DataDir: dir, Logger: quiet,
			Gossip: &Gossip{Bind: "127.0.0.1:0", Join: []string{other.GossipAddr()}},
		})
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	end := func(n *Node) {
		t.Helper()
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}
	counts := func(n *Node) {
		t.Helper()
		fixtures.Eventually(t, "n1 to count", func() bool {
			members := other.Status().Members
			return n.Status().Ready && len(members) == 1 && members[0].State == MemberAlive
		})
	}
	end(start(dir))
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	tomorrow := func() time.Time { return time.Now().Add(24 * time.Hour) }
	check := other.cfg.keyCheck()
	s, err := diskstore.Open(dir, diskstore.Options{KeyCheck: check, Now: tomorrow, Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	later := start(dir)
	counts(later)
	reached := later.store.Identity.Epoch
	end(later)

	behind := start(copied)
	select {
	case <-behind.Failed():
	case <-time.After(30 * time.Second):
		t.Fatalf("it never learns in which epoch it has been: %+v", behind.Status())
	}
	if behind.Close(); behind.store.Identity.Epoch >= reached {
		t.Fatal("it began above by itself")
	}
	again := start(copied)
	defer again.Close()
	if epoch := again.store.Identity.Epoch; epoch <= reached {
		t.Errorf("started again it begins epoch %d, and its peers know epoch %d", epoch, reached)
	}
	counts(again)
}
