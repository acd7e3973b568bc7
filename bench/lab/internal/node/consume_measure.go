package node

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/cluster"
	"rescind/internal/network/embedded"
)

// oneTimeToken returns a token that lives long enough for a measurement.
func oneTimeToken(id string) rescind.Token {
	now := time.Now()
	return rescind.Token{
		Issuer: fixture.Issuer, ID: id, Subject: "ada",
		IssuedAt: rescind.MillisOf(now), ExpiresAt: rescind.MillisOf(now.Add(time.Hour)),
	}
}

// measure uses more tokens twice, r.gap apart.
func (r *doubleResult) measure(ctx context.Context, nodes []*cluster.Node, pairs int) error {
	for i := range pairs {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		accepted, apart, err := usePair(ctx, nodes[i%2], nodes[1-i%2], fmt.Sprint(r.gap, " ", r.pairs), r.gap)
		if err != nil {
			return err
		}
		r.pairs++
		r.byAccepted[accepted]++
		r.measured = append(r.measured, measure.Millis(apart))
	}
	return nil
}

// spin is how long before the second use the sleep ends and busy waiting begins.
const spin = 300 * time.Microsecond

// usePair uses one token on both nodes, the second time a gap after the first has
// begun. It spins at the end, because a timer is not that exact, and yields,
// because the nodes need the processors.
func usePair(
	ctx context.Context, first, second *cluster.Node, id string, gap time.Duration,
) (accepted int, apart time.Duration, err error) {
	token := oneTimeToken(id)
	var began atomic.Int64
	start := time.Now()
	var errs [2]error
	var wg sync.WaitGroup
	wg.Go(func() {
		began.Store(int64(time.Since(start)))
		errs[0] = first.Consume(ctx, token, rescind.Available)
	})
	if gap > 2*spin {
		time.Sleep(gap - spin)
	}
	for began.Load() == 0 || time.Since(start) < time.Duration(began.Load())+gap {
		runtime.Gosched()
	}
	apart = time.Since(start) - time.Duration(began.Load())
	errs[1] = second.Consume(ctx, token, rescind.Available)
	wg.Wait()
	for _, e := range errs {
		switch {
		case e == nil:
			accepted++
		case !errors.Is(e, rescind.ErrConsumed):
			return 0, 0, e
		}
	}
	return accepted, apart, nil
}

// rate measures one round on a fresh node; 0 buckets mean mode available.
func (s consumeBench) rate(
	ctx context.Context, f *fixture.Fixture, r *report.Result, prefix string, buckets int,
) error {
	mode := rescind.Available
	n, err := f.OpenNode(ctx, func(cfg *cluster.Config) {
		if buckets > 0 {
			mode, cfg.JoinTimeout = rescind.Strict, time.Millisecond
			cfg.NATS, cfg.OneTime = &cluster.NATS{Embed: embedded.At("127.0.0.1:0")}, &cluster.OneTime{Buckets: buckets}
		}
	})
	if err != nil {
		return err
	}
	use := func(caller, i int) error { return n.Consume(ctx, oneTimeToken(fmt.Sprint(caller, " ", i)), mode) }
	for i := range 4 * buckets { // makes the buckets
		if err := use(-1, i); err != nil {
			return err
		}
	}
	return s.Sample(ctx, r, prefix, use)
}
