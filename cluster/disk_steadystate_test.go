package cluster

import (
	"flag"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
)

var steadyDays = flag.Int("steady.days", 0, "how many days of virtual time TestSteadyState takes, at least 4")

// use is the most that a node has used in some time.
type use struct{ records, heap, disk, goroutines int }

// TestSteadyState revokes at a steady rate for days of virtual time, on a real disk. Memory and disk follow
// sawteeth of up to twelve hours, which no run in real time shows often enough. Their peaks must not rise.
func TestSteadyState(t *testing.T) {
	if *steadyDays < 4 {
		t.Skip("takes a minute: say how long, -steady.days 6")
	}
	synctest.Test(t, func(t *testing.T) {
		n, err := testOpen(t.Context(), Config{DataDir: t.TempDir(), Logger: quiet})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		peaks := make([]use, *steadyDays)
		for minute := range *steadyDays * 24 * 60 {
			revokeSome(t, n, minute)
			<-time.After(time.Minute)
			if minute%30 == 0 {
				peaks[minute/(24*60)].see(n)
			}
		}
		for day, u := range peaks {
			t.Logf("day %d: %d records, %.1f MB heap, %.1f MB disk, %d goroutines",
				day+1, u.records, float64(u.heap)/1e6, float64(u.disk)/1e6, u.goroutines)
		}
		early, last := peaks[1].or(peaks[2]), peaks[len(peaks)-1]
		if last.records > early.records*11/10 || last.heap > early.heap*11/10 || last.disk > early.disk*11/10 ||
			last.goroutines > early.goroutines+2 {
			t.Errorf("the peaks have risen from %+v to %+v", early, last)
		}
	})
}

// revokeSome revokes a minute's 600 tokens, which live for up to four hours.
func revokeSome(t *testing.T, n *Node, minute int) {
	var calls sync.WaitGroup
	for i := range 600 {
		calls.Go(func() {
			rev := rescind.Revocation{
				Scope: rescind.ScopeJTI, Issuer: "i", ID: fmt.Sprint(minute, "-", i),
				ExpiresAt: time.Now().Add(time.Duration(1+i%240) * time.Minute),
			}
			if _, err := n.Revoke(t.Context(), rev, rescind.AckLocal); err != nil {
				t.Error(err)
			}
		})
	}
	calls.Wait()
}

func (u *use) see(n *Node) {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	s := n.Status()
	*u = u.or(use{s.Records, int(m.HeapAlloc), int(s.Store.DiskBytes), runtime.NumGoroutine()})
}

func (u use) or(v use) use {
	return use{max(u.records, v.records), max(u.heap, v.heap), max(u.disk, v.disk), max(u.goroutines, v.goroutines)}
}
