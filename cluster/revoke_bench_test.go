package cluster

import (
	"runtime"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
)

// BenchmarkRevoke is for profiles of a node with 64 writers.
func BenchmarkRevoke(b *testing.B) {
	n, err := testOpen(b.Context(), Config{DataDir: b.TempDir(), Logger: quiet, MaxRevocations: 1 << 30})
	if err != nil {
		b.Fatal(err)
	}
	defer n.Close()
	var next atomic.Uint64
	expires := time.Now().Add(time.Hour)
	b.ReportAllocs()
	b.SetParallelism(max(1, 64/runtime.GOMAXPROCS(0)))
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: "a", ID: strconv.FormatUint(next.Add(1), 10)}
			if _, err := n.Revoke(b.Context(), rescind.Revocation{Key: key, ExpiresAt: expires}, rescind.AckLocal); err != nil {
				b.Error(err)
			}
		}
	})
	b.StopTimer()
	b.ReportMetric(float64(b.N)/float64(n.counters.Commits.Load()), "records/commit")
}
