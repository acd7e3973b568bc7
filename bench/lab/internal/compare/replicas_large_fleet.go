package compare

// This file takes one fleet of the large-fleet trial through its phases.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http/httptrace"
	"os"
	"os/exec"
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

	// A logout that waits for a lease is slow, and its time hardly varies. So a phase has at most slowLogouts if any
	// replica runs the baseline, and frozenLogouts if one is frozen.
	slowLogouts   = 50
	frozenLogouts = 20

	// dropNothing is the chain to which the phase lossy adds dropDatagrams. TCP loses nothing.
	dropNothing   = "chain input {\ntype filter hook input priority 0\n}"
	dropDatagrams = "meta l4proto udp numgen random mod 100 0 drop"
)

// largeFleet is a running fleet.
type largeFleet struct {
	b      *replicasBench
	key    string
	d      *deployment
	client *appClient

	idle *fleetUsage // This is what the fleet has used during the phase idle, or nil.
}

// LargeReplicas is the hidden command "replicas-large FLEET FLAG...", which lab replicas runs in a network namespace.
func LargeReplicas(ctx context.Context, args []string, r *report.Result) error {
	if len(args) == 0 || phasesOfFleet[args[0]] == nil {
		return errors.New("only lab replicas starts this command")
	}
	b, err := newReplicasBench(ctx, args[1:], r)
	if err != nil {
		return err
	}
	return fixture.With("", func(f *fixture.Fixture) error {
		l := &largeFleet{b: b, key: args[0]}
		var steps report.Steps
		steps.Add(fmt.Sprintf("%s: %d replicas start", l.key, b.fleet), func() error { return l.start(ctx, f) })
		steps.Add(l.key+": they join each other", func() error { return l.settle(ctx) })
		for _, phase := range b.phasesOf(l.key) {
			steps.Add(l.key+": "+phase, func() error { return l.measure(ctx, phase) })
		}
		return steps.Run(ctx)
	})
}

// start returns when all replicas are ready.
func (l *largeFleet) start(ctx context.Context, f *fixture.Fixture) error {
	b := l.b
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if l.d, err = b.onPostgres(rescindList, b.large.transport != "nats")(ctx, f, b.fleet); err != nil {
		return err
	}
	if b.large.transport != "gossip" {
		variable, err := l.d.addNATS(ctx)
		if err != nil {
			return err
		}
		l.d.database.environ = append(l.d.database.environ, variable)
	}
	if l.client, err = l.d.serveApp(replicaSystem{}); err != nil {
		return err
	}

	l.d.programs = map[string][]string{baselineFleet: {b.large.baseline}, mixedFleet: {b.large.baseline, self}}[l.key]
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

func (l *largeFleet) prefixOf(phase string) string {
	return l.b.largePrefix() + l.key + "." + phase + "."
}

func (l *largeFleet) measure(ctx context.Context, phase string) error {
	switch phase {
	case idlePhase:
		return l.measureIdle(ctx)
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
		l.d.programs = nil // The deploy of the baseline's fleet is an upgrade.
		return l.b.replaceFleet(ctx, l.prefixOf(phase), l.d, l.client)
	}
}

// changeLoss changes the chain dropNothing. It fails outside the namespace, because lossTable does not exist there.
func changeLoss(ctx context.Context, verb, rule string) error {
	command := fmt.Sprintf("%s inet %s input %s", verb, lossTable, rule)
	if out, err := exec.CommandContext(ctx, "nft", command).CombinedOutput(); err != nil {
		return fmt.Errorf("nft %s: %w: %s", command, err, out)
	}
	return nil
}

func (l *largeFleet) measureIdle(ctx context.Context) error {
	measure.Sleep(ctx, l.b.idle) // PostgreSQL counts the last statements of a quiet connection up to 10 s late.
	used, err := l.d.usageDuring(ctx, func() error {
		measure.Sleep(ctx, 3*l.b.idle)
		return nil
	})
	if err != nil {
		return err
	}
	l.idle = &used
	used.record(l.b.r, l.prefixOf(idlePhase), used.seconds*float64(l.b.fleet))
	return nil
}

// measureLogouts makes n logouts, one after the other, so that none waits for a processor because of another.
func (l *largeFleet) measureLogouts(ctx context.Context, phase string, n int) error {
	users := newRollout(l.client)
	if l.key != currentFleet {
		n = min(n, slowLogouts)
	}
	if l.key == mixedFleet {
		users.asked = l.b.fleet // Each logout is then tested at both builds.
	}

	used, err := l.d.usageDuring(ctx, func() error {
		return measure.Parallel(ctx, 1, n, func(int) error { return users.visit(ctx) })
	})
	if err != nil {
		return err
	}

	r, prefix := l.b.r, l.prefixOf(phase)
	r.Set(prefix+"bench_percent_cpu", 100*used.benchSeconds/used.seconds)
	if used.datagrams > 0 {
		r.Set(prefix+"dropped_percent", 100*max(0, 1-used.received/used.datagrams))
	}
	if l.idle != nil {
		used.minus(*l.idle, used.seconds/l.idle.seconds).record(r, prefix, float64(n))
	}
	return users.record(r, prefix)
}

func (l *largeFleet) measureFrozen(ctx context.Context) error {
	users := newRollout(l.client)
	for range frozenLogouts {
		frozen := rand.N(l.b.fleet) // #nosec G404 -- it only spreads the load
		if err := users.visitFrozen(ctx, frozen, l.d.replicas[frozen]); err != nil {
			return err
		}
	}
	return users.record(l.b.r, l.prefixOf(frozenPhase))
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
		return err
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
	answered := make(chan error)
	go func() {
		passed, err := c.ask(httptrace.WithClientTrace(ctx, trace), frozen, "/hello", raw)
		r.requests.Add(1)
		r.passed.Add(int64(passed))
		noteSent() // The request may have failed earlier.
		answered <- err
	}()
	<-isSent
	return errors.Join(replica.Continue(), <-answered)
}
