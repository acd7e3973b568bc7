package replica

import (
	"math/rand/v2"
	"testing"
	"time"

	"rescind"
	"rescind/filter"
)

// Nodes with random lifetimes succeed each other on one list. A logout must outlast every token issued so far, and the
// retention must return to the last lifetime.
func TestRetentionOutlastsEveryToken(t *testing.T) {
	const longest = 3 * time.Hour
	for seed := range uint64(20) {
		random, set := rand.New(rand.NewPCG(seed, 1)), filter.New(filter.Options{Max: 10})
		now, lastExpiry := rescind.MillisOf(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)), rescind.Millis(0)
		run := func(lifetime, span time.Duration) *Replica {
			r := New(Config{Set: set, MaxLifetime: lifetime})
			for end := now.Add(span); now <= end; now = now.Add(30 * time.Second) {
				r.NoteLifetime(lifetime, now)
				if record, isDue := r.DueLifetime(now); isDue {
					set.Add(record)
				}
				if _, isDue := r.DueLifetime(now); isDue {
					t.Fatalf("seed %d: the record is due again at once", seed)
				}
				lastExpiry = max(lastExpiry, now.Add(lifetime))
				if kept := r.Retention(now); now.Add(kept) < lastExpiry || kept > longest {
					t.Fatalf("seed %d: the retention is %v, and a token has %d ms left", seed, kept, lastExpiry-now)
				}
			}
			return r
		}
		for range 30 {
			run(longest-time.Duration(random.Int64N(int64(170*time.Minute))), time.Duration(random.Int64N(int64(longest))))
		}
		if r := run(10*time.Minute, 2*longest); r.Retention(now) != 10*time.Minute {
			t.Errorf("seed %d: the retention stays at %v", seed, r.Retention(now))
		}
	}
}
