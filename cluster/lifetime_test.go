package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"rescind"
)

// The member is still storing the token lifetime in the background when Close is called.
func TestABriefRunStoresTheTokenLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lifetime = 90 * 24 * time.Hour
		r := newDatabaseRig(t, 0)
		brief := r.add(remembering(lifetime))
		synctest.Wait()
		if err := brief.Close(); err != nil {
			t.Fatal(err)
		}

		next := r.add(func(c *Config) { c.MaxLifetime = time.Hour })
		if stored := next.replica.StoredLifetime(rescind.MillisOf(time.Now())); stored < lifetime-time.Second {
			t.Errorf("the list has the lifetime %v, want %v", stored, lifetime)
		}
	})
}

func remembering(lifetime time.Duration) func(*Config) {
	return func(c *Config) {
		c.MaxLifetime = lifetime
		c.RememberLifetime = true
	}
}

func TestANodeWarnsWhenItRaisesTheLifetime(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 0)
		first := r.addLogged(remembering(time.Hour))
		r.stop(0)
		first.wantLines(t, 0, "raises the list's token lifetime")

		second := r.addLogged(remembering(24 * time.Hour))
		synctest.Wait()
		second.wantLines(t, 1, "level=WARN", "raises the list's token lifetime", "from=1h0m0s", "to=24h0m0s")
	})
}

// The lifetime record expires soon after the tokens of its time, so a node that keeps running must write it again.
func TestARunningNodeRenewsTheStoredLifetime(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const lifetime = time.Minute
		n := newDatabaseRig(t, 0).add(remembering(lifetime))
		time.Sleep(2 * lifetime)

		if stored := n.replica.StoredLifetime(rescind.MillisOf(time.Now())); stored < lifetime-time.Second {
			t.Errorf("the list has the lifetime %v, want %v", stored, lifetime)
		}
	})
}
