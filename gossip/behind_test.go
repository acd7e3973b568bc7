package gossip

import (
	"testing"
	"time"
)

// TestFolderBehindItsOwnEpoch: a folder that was restored from an old copy, on a machine whose clock is behind,
// begins an epoch below one that the cluster has heard it in, where nobody listens to it. It is told so, by
// what it has signed itself, whether it was heard last or has left; another process with the folder is told from that.
func TestFolderBehindItsOwnEpoch(t *testing.T) {
	for name, leaves := range map[string]bool{"fell silent": false, "left": true} {
		t.Run(name, func(t *testing.T) {
			a, b := twoWithKeys(t)
			now := 2 * time.Second
			if leaves {
				a.Leave()
				exchange(t, now, a, b)
			}
			old := a.cfg
			old.Epoch, old.Previous = 3, pos(2, 0)
			a = New(old, now, 1_790_000_000_000)
			for ; !a.Superseded(); now += 50 * time.Millisecond {
				if now > 20*time.Second {
					t.Fatal("it never learns in which epoch it has been")
				}
				for _, c := range []*Core{a, b} {
					c.Tick(now, 1_790_000_000_000)
				}
				exchange(t, now, a, b)
				exchange(t, now, b, a)
			}
			if copied, known := a.Copied(now + aliveWithin); copied || !known || a.Reached() != 5 {
				t.Errorf("copied %v (%v), epoch %d", copied, known, a.Reached())
			}
		})
	}
}
