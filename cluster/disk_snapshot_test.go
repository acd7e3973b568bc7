package cluster

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// These tests follow "Restore one member from a snapshot" in docs/server/operate-disks.md.

// restoredWhilePeerIsDown returns three stopped members, of which n2 has been restored from a snapshot. Member n1 was
// down for the logouts "before" and "after" the snapshot, so n0 is the only member that remembers "after".
func restoredWhilePeerIsDown(t *testing.T) *rig {
	t.Helper()
	r := named(t, true, false)
	r.stop(1)
	r.revoke(0, "before", rescind.AckMajority)
	r.stop(2)
	dir, snapshot := r.cfgs[2].DataDir, filepath.Join(t.TempDir(), "snapshot")
	if err := os.CopyFS(snapshot, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	r.start(2)
	r.revoke(0, "after", rescind.AckMajority)
	r.stop(0)
	r.stop(2)
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(snapshot, dir); err != nil {
		t.Fatal(err)
	}
	return r
}

// moveAside is the guide's step. It empties the data directory, and returns where the contents are now.
func moveAside(t *testing.T, dir string) string {
	t.Helper()
	if err := os.Rename(dir, dir+".snapshot"); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	return dir + ".snapshot"
}

func (r *rig) awaitServing() {
	r.t.Helper()
	for _, n := range r.nodes {
		if n != nil {
			fixtures.Eventually(r.t, n.cfg.Name+" serves", func() bool { return n.Check(tokenOf("live")) == rescind.Valid })
		}
	}
}

// TestSnapshotWithoutTheStep shows the condition that the guide warns of. The two running members are in exactly the
// state that an ordinary restart would leave if "after" had never happened, and in that state they must serve.
func TestSnapshotWithoutTheStep(t *testing.T) { inVirtualTime(t, testSnapshotWithoutTheStep) }

func testSnapshotWithoutTheStep(t *testing.T) {
	r := restoredWhilePeerIsDown(t)
	r.start(1)
	r.start(2)
	r.awaitServing()
	if v := r.nodes[2].Check(tokenOf("after")); v == rescind.Revoked {
		t.Error("the restored member knows the logout, so the guide's warning is out of date")
	}
	r.start(0)
	r.refused("after")
}

func TestSnapshotIsMovedAside(t *testing.T) { inVirtualTime(t, testSnapshotIsMovedAside) }

func testSnapshotIsMovedAside(t *testing.T) {
	r := restoredWhilePeerIsDown(t)
	moveAside(t, r.cfgs[2].DataDir)
	r.start(1)
	r.start(2)
	fixtures.Eventually(t, "the two members meet", func() bool { return len(r.nodes[2].Status().Members) > 0 })
	neverValid := func() {
		for _, n := range r.nodes {
			if n != nil && n.Check(tokenOf("after")) == rescind.Valid {
				t.Fatalf("%s accepts a token that was logged out", n.cfg.Name)
			}
		}
	}
	throughout(t, 2*time.Second, neverValid)
	r.start(0)
	for _, n := range r.nodes {
		fixtures.Eventually(t, n.cfg.Name+" serves", func() bool {
			neverValid()
			return n.Check(tokenOf("live")) == rescind.Valid
		})
	}
	r.refused("before")
	r.refused("after")
}

// TestSnapshotIsTheLastCopy loses the disk of n0 too, so that only the snapshot has the logout "before".
func TestSnapshotIsTheLastCopy(t *testing.T) { inVirtualTime(t, testSnapshotIsTheLastCopy) }

func testSnapshotIsTheLastCopy(t *testing.T) {
	r := restoredWhilePeerIsDown(t)
	snapshot := moveAside(t, r.cfgs[2].DataDir)
	if err := os.RemoveAll(r.cfgs[0].DataDir); err != nil {
		t.Fatal(err)
	}
	lone, err := testOpen(t.Context(), Config{DataDir: snapshot, Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	defer lone.Close()
	var backup bytes.Buffer
	if _, err := lone.Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}

	for i := range r.nodes {
		r.start(i)
	}
	if err := r.nodes[2].AcceptLoss(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.awaitServing()
	if _, err := r.nodes[2].Restore(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	r.refused("before")
}
