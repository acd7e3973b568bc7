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
		brief := r.add(func(c *Config) {
			c.MaxLifetime = lifetime
			c.RememberLifetime = true
		})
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
