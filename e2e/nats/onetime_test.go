package nats_test

import (
	"context"
	"flag"
	"log/slog"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/onetime"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/natstest"
)

var (
	faultFor  = flag.Duration("onetime.faults", 15*time.Second, "how long servers are killed and cut off")
	faultSeed = flag.Uint64("onetime.seed", 0, "seed of the faults; 0: a new one")
)

type outcome uint8

const (
	won outcome = iota
	lost
	unknown
)

// firstUse is the model of a strict one-time token: one claim wins, and all later claims lose. A claim without an
// answer may or may not have consumed the token, at any time since it began.
var firstUse = porcupine.NondeterministicModel{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		byToken := make(map[int][]porcupine.Operation)
		for _, op := range history {
			byToken[op.Input.(int)] = append(byToken[op.Input.(int)], op)
		}
		var parts [][]porcupine.Operation
		for _, ops := range byToken {
			parts = append(parts, ops)
		}
		return parts
	},
	Init: func() []any { return []any{false} },
	Step: func(state, _, output any) []any {
		used := state.(bool)
		switch {
		case output == unknown:
			return []any{used, true}
		case output == won && !used, output == lost && used:
			return []any{true}
		default:
			return nil
		}
	},
	Equal: func(a, b any) bool { return a == b },
}

// history collects what clients saw.
type history struct {
	start time.Time
	mu    sync.Mutex
	ops   []porcupine.Operation
	count [3]int
}

func (h *history) claim(s *onetime.Store, client, token int) outcome {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	digest := recordfmt.MakeDigest(rescind.ScopeJTI, uint64(token+1)*0x9e3779b97f4a7c15, uint64(token))
	use := rescind.Use{At: rescind.MillisOf(time.Now()), Node: uint32(client)}
	expires := rescind.MillisOf(time.Now().Add(time.Hour))

	call := time.Since(h.start)
	got, err := s.Claim(ctx, digest, use, expires)
	out, back := lost, time.Since(h.start)
	switch {
	case err != nil:
		out, back = unknown, time.Hour // it may still happen
	case got.Won:
		out = won
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.count[out]++
	h.ops = append(h.ops, porcupine.Operation{
		ClientId: client, Input: token, Output: out, Call: int64(call), Return: int64(back),
	})
	return out
}

// TestNeverTwoWinners claims tokens while servers of three are killed and cut
// off one after the other, and checks the history for linearizability.
func TestNeverTwoWinners(t *testing.T) {
	if testing.Short() {
		t.Skip("takes a quarter of a minute")
	}
	t.Parallel()
	seed := *faultSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("-onetime.seed %d", seed)
	c := natstest.NewTrio(t)
	const clients = 6
	stores := make([]*onetime.Store, clients)
	for i := range stores {
		stores[i] = openBuckets(t, c.URLs(i%3), 2)
	}
	h := &history{start: time.Now()}
	fixtures.Eventually(t, "the buckets", func() bool {
		return h.claim(stores[0], 0, -1) != unknown && h.claim(stores[0], 0, -2) != unknown
	})
	c.AwaitHealthy()

	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for i, s := range stores {
		wg.Go(func() {
			r := rand.New(rand.NewPCG(seed, uint64(i)))
			pace := time.NewTicker(10 * time.Millisecond)
			defer pace.Stop()
			for ctx.Err() == nil {
				// Near the present all clients race for the same tokens; a tenth
				// of the time they try one that was decided long ago.
				token := int(time.Since(h.start) / (50 * time.Millisecond))
				if r.IntN(10) == 0 {
					token = r.IntN(token + 1)
				}
				h.claim(s, i, token)
				<-pace.C
			}
		})
	}
	faults, r := 0, rand.New(rand.NewPCG(seed, 99))
	for began := time.Now(); faults < 2 || time.Since(began) < *faultFor; faults++ {
		disturb(ctx, c, r)
	}
	fixtures.Eventually(t, "enough tokens are won", func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.count[won] >= 20
	})
	stop()
	wg.Wait()
	fixtures.Eventually(t, "a decision after the faults", func() bool { return h.claim(stores[0], 0, -3) != unknown })

	model := firstUse.ToModel()
	result := porcupine.CheckOperationsTimeout(model, h.ops, fixtures.Patience)
	t.Logf("%d faults; %d won, %d lost, %d unknown: %s", faults, h.count[won], h.count[lost], h.count[unknown], result)
	if result != porcupine.Ok {
		t.Errorf("the history is not linearizable: %s", result)
	}
}

// disturb pauses, kills or cuts off one server for a while, and restores it.
func disturb(ctx context.Context, c *natstest.Trio, r *rand.Rand) {
	retry.Pause(ctx, time.Duration(r.IntN(1500))*time.Millisecond)
	i := r.IntN(3)
	if r.IntN(2) == 0 {
		c.Kill(i)
		retry.Pause(ctx, time.Duration(r.IntN(3000))*time.Millisecond)
		c.Start(i)
		return
	}
	c.Isolate(i, true)
	retry.Pause(ctx, time.Duration(1000+r.IntN(4000))*time.Millisecond)
	c.Isolate(i, false)
}

// The checker finds two winners, and accepts a history that a lost answer explains.
func TestTheCheckerFindsTwoWinners(t *testing.T) {
	op := func(client int, out outcome, call, back int64) porcupine.Operation {
		return porcupine.Operation{ClientId: client, Input: 1, Output: out, Call: call, Return: back}
	}
	for name, c := range map[string]struct {
		ops  []porcupine.Operation
		want bool
	}{
		"one after the other":        {[]porcupine.Operation{op(1, won, 0, 1), op(2, lost, 2, 3)}, true},
		"two winners":                {[]porcupine.Operation{op(1, won, 0, 5), op(2, won, 1, 6)}, false},
		"lost before anybody won":    {[]porcupine.Operation{op(1, lost, 0, 1), op(2, won, 2, 3)}, false},
		"lost to a silent claim":     {[]porcupine.Operation{op(1, unknown, 0, 99), op(2, lost, 2, 3)}, true},
		"won against a silent claim": {[]porcupine.Operation{op(1, unknown, 0, 99), op(2, won, 2, 3)}, true},
		"lost to a later one":        {[]porcupine.Operation{op(1, lost, 0, 1), op(2, unknown, 2, 99)}, false},
	} {
		if got := porcupine.CheckOperations(firstUse.ToModel(), c.ops); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// Without a majority nobody wins; those who have one go on.
func TestNoQuorumNoWinner(t *testing.T) {
	if testing.Short() {
		t.Skip("takes a quarter of a minute")
	}
	t.Parallel()
	c := natstest.NewTrio(t)
	all := openBuckets(t, c.URLs(0), 1)
	alone := openBuckets(t, c.URLs(0)[:len("nats://127.0.0.1:00000")], 1)
	others := openBuckets(t, c.URLs(1)[:2*len("nats://127.0.0.1:00000")+1], 1)
	h := &history{start: time.Now()}
	fixtures.Eventually(t, "the bucket", func() bool { return h.claim(all, 0, 0) != unknown })
	fixtures.Eventually(t, "the same bucket elsewhere", func() bool {
		return h.claim(alone, 0, 0) == lost && h.claim(others, 0, 0) == lost
	})
	c.AwaitHealthy()
	c.Isolate(0, true)
	fixtures.Eventually(t, "a majority of two", func() bool { return h.claim(others, 1, 1) != unknown })
	if out := h.claim(alone, 2, 1); out == won {
		t.Error("a server without a majority let a second use win")
	}
	c.Kill(1)
	var claims sync.WaitGroup // Each claim waits for its timeout.
	for token := 10; token < 13; token++ {
		for client, s := range map[int]*onetime.Store{1: others, 2: alone} {
			claims.Go(func() {
				if h.claim(s, client, token) == won {
					t.Error("somebody won without a majority")
				}
			})
		}
	}
	claims.Wait()
	c.Start(1)
	c.Isolate(0, false)
	fixtures.Eventually(t, "the majority back", func() bool { return h.claim(alone, 2, 20) != unknown })
	if porcupine.CheckOperations(firstUse.ToModel(), h.ops) != true {
		t.Error("the history is not linearizable")
	}
}

// openBuckets opens a client of the servers at url. Each bucket has three replicas.
func openBuckets(t *testing.T, url string, buckets int) *onetime.Store {
	t.Helper()
	s, err := onetime.Open(onetime.Config{
		Cluster: "test", URL: url, Buckets: buckets, Replicas: 3, DangerouslyAssumeSync: true,
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}
