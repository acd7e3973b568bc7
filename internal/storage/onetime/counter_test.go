package onetime

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"rescind"
)

func TestEachValueOfACounterWinsOnce(t *testing.T) {
	t.Parallel()
	for _, domain := range []string{"", "hub"} {
		url := serverIn(t, domain).ClientURL()
		var stores []*Store
		for range 3 {
			s, err := Open(Config{
				Cluster: "test", URL: url, Domain: domain, Buckets: 1, DangerouslyAssumeSync: true, Logger: quiet,
			})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			stores = append(stores, s)
		}
		if domain != "" { // The server's own domain would take precedence as soon as it has the buckets.
			for _, s := range stores {
				if err := s.locate(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
		}
		for _, step := range []struct {
			value   rescind.Counter
			winners int32
		}{{1, 1}, {2, 1}, {2, 0}, {9, 1}, {1, 0}, {8, 0}, {10, 1}} {
			var winners atomic.Int32
			var claims sync.WaitGroup
			for _, s := range stores {
				claims.Go(func() {
					r := rescind.Record{Digest: digest(1), IssuedBefore: step.value.IssuedBefore(), ExpiresAt: in(time.Hour)}
					if won, err := s.ClaimCounter(t.Context(), r); err != nil {
						t.Error(err)
					} else if won {
						winners.Add(1)
					}
				})
			}
			if claims.Wait(); winners.Load() != step.winners {
				t.Errorf("domain %q, value %d: %d winners, want %d", domain, step.value, winners.Load(), step.winners)
			}
		}
		name := stores[0].bucketName(0)
		stream, err := stores[0].js.Load().API().Stream(t.Context(), "KV_"+name)
		if err != nil {
			t.Fatal(err)
		}
		last, err := stream.GetLastMsgForSubject(t.Context(), "$KV."+name+"."+digest(1).String())
		if err != nil || last.Header.Get(jetstream.MsgTTLHeader) == "" {
			t.Errorf("the key does not expire: %+v, %v", last, err)
		}
		if n := stream.CachedInfo().State.Msgs; n > 3 { // The bucket also has keys that describe it.
			t.Errorf("the bucket holds %d messages", n)
		}
	}
}
