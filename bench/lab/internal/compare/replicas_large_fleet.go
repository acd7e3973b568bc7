package compare

// This file takes the fleet of the large-fleet trial through its phases.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http/httptrace"
	"slices"
	"sync"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

const (
	// settleWithin is how long the replicas may take to reach each other, and settleAtOnce is how many of them are
	// tested at a time.
	settleWithin = 2 * time.Minute
	settleAtOnce = 4

	// frozenLogouts is small, because a logout that waits for a lease is slow, and its time hardly varies.
	frozenLogouts = 20
)

// largeFleet is a running fleet.
type largeFleet struct {
	b      *replicasBench
	d      *deployment
	client *appClient
}

// LargeReplicas is the hidden command "replicas-large FLAG...", which lab replicas runs in a network namespace.
func LargeReplicas(ctx context.Context, args []string, r *report.Result) error {
	b, err := newReplicasBench(ctx, args, r)
	if err != nil {
		return err
	}
	return fixture.With("", func(f *fixture.Fixture) error {
		l := &largeFleet{b: b}
		var steps report.Steps
		steps.Add(fmt.Sprintf("%d replicas start", b.fleet), func() error { return l.start(ctx, f) })
		steps.Add("they join each other", func() error { return l.settle(ctx) })
		for _, phase := range b.phases() {
			steps.Add(phase, func() error { return l.measure(ctx, phase) })
		}
		return steps.Run(ctx)
	})
}

// start returns when all replicas are ready.
func (l *largeFleet) start(ctx context.Context, f *fixture.Fixture) (err error) {
	b := l.b
	if l.d, err = b.onPostgres(rescindList, true)(ctx, f, b.fleet); err != nil {
		return err
	}
	if l.client, err = l.d.serveApp(replicaSystem{}); err != nil {
		return err
	}

	for _, n := range []int{1, b.fleet - 1} { // The first replica creates the tables.
		if _, err := l.d.add(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

func (l *largeFleet) settle(ctx context.Context) error {
	measure.Sleep(ctx, 2*l.b.idle) // A burst of starts postpones gossip for up to 10 s.
	if err := l.client.awaitFleet(ctx, settleWithin); err != nil {
		return err
	}
	measure.Sleep(ctx, l.b.idle) // The news of the last joins is still spreading.
	return nil
}

// awaitFleet returns when a logout at each replica has been acknowledged by all others. A replica that is ready may
// not have joined the others yet, and its logouts would then wait for their leases.
func (c *appClient) awaitFleet(ctx context.Context, limit time.Duration) error {
	deadline := time.Now().Add(limit)
	others := len(c.addrs) - 1
	return measure.Parallel(ctx, settleAtOnce, len(c.addrs), func(i int) error {
		for {
			raw, err := c.logIn()
			if err != nil {
				return err
			}
			status, body, err := c.post(ctx, c.addrs[i], "/logout", raw)
			if err != nil {
				return err
			}

			var receipt struct{ Acknowledged []any }
			if json.Unmarshal(body, &receipt) == nil && len(receipt.Acknowledged) == others {
				return nil
			}
			if time.Now().After(deadline) {
				return fmt.Errorf("cannot measure: the fleet has not settled within %v; a logout at replica %d got "+
					"%d, with %d of %d acknowledgements", limit, i, status, len(receipt.Acknowledged), others)
			}
			measure.Sleep(ctx, time.Second)
		}
	})
}

func (l *largeFleet) measure(ctx context.Context, phase string) error {
	switch phase {
	case calmPhase:
		return l.measureLogouts(ctx, phase, l.b.next)
	case lossyPhase:
		if err := changeLoss(ctx, "add rule", dropDatagrams); err != nil {
			return err
		}
		err := l.measureLogouts(ctx, phase, l.b.lossy)
		return errors.Join(err, changeLoss(ctx, "flush chain", ""))
	case frozenPhase:
		return l.measureFrozen(ctx)
	default:
		return l.b.replaceFleet(ctx, l.b.largePrefix(phase), l.d, l.client)
	}
}

// measureLogouts makes n logouts, one after the other, so that none waits for a processor because of another.
func (l *largeFleet) measureLogouts(ctx context.Context, phase string, n int) error {
	users := newRollout(l.client)
	if err := measure.Parallel(ctx, 1, n, func(int) error { return users.visit(ctx) }); err != nil {
		return err
	}
	return users.record(l.b.r, l.b.largePrefix(phase))
}

func (l *largeFleet) measureFrozen(ctx context.Context) error {
	users := newRollout(l.client)
	for range frozenLogouts {
		frozen := rand.N(l.b.fleet) // #nosec G404 -- it only spreads the load
		if err := users.visitFrozen(ctx, frozen, l.d.replicas[frozen]); err != nil {
			return err
		}
	}
	return users.record(l.b.r, l.b.largePrefix(frozenPhase))
}

// pausable is a process that can be frozen.
type pausable interface {
	Pause() error
	Continue() error
}

// visitFrozen freezes the replica with the given index, and logs a new user out at another one. After the logout's
// answer, it sends the token to the frozen replica, and only then resumes it. So the replica has no time to catch up.
func (r *rollout) visitFrozen(ctx context.Context, index int, replica pausable) error {
	c := r.client
	frozen := r.serving[index : index+1]
	others := slices.Concat(r.serving[:index], r.serving[index+1:])
	raw, err := c.logIn()
	if err != nil {
		return err
	}
	if err := c.mustPass(ctx, frozen, "/hello", raw); err != nil { // This also opens the connection.
		r.errors.Add(1)
		return ctx.Err()
	}

	if err := replica.Pause(); err != nil {
		return err
	}
	if !r.logOut(ctx, others[rand.N(len(others))], raw) { // #nosec G404 -- it only spreads the load
		return errors.Join(ctx.Err(), replica.Continue())
	}

	isSent := make(chan struct{})
	noteSent := sync.OnceFunc(func() { close(isSent) })
	trace := &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { noteSent() }}
	var asking sync.WaitGroup
	defer asking.Wait()
	asking.Go(func() {
		r.countRequest(c.ask(httptrace.WithClientTrace(ctx, trace), frozen, "/hello", raw))
		noteSent() // The request may have failed earlier.
	})
	<-isSent
	return replica.Continue()
}
