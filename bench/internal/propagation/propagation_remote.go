package propagation

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/token/issuer"
)

const (
	// remoteLifetime is the lifetime of the benchmark's revocations. It is short so that they do
	// not fill the cluster that it measures.
	remoteLifetime = 15 * time.Minute

	// pollInterval is the pause between two checks of one token on one node. It is short compared with the propagation
	// delay over a network, and leaves the processors to the nodes.
	pollInterval = 500 * time.Microsecond
)

// remoteBench measures the window of a running cluster by its HTTP API.
type remoteBench struct {
	Workload
	nodes  []*fixture.RemoteNode
	names  []string // of the nodes, and then of members that no URL was given for
	issuer string
	signer *issuer.Issuer // nil without keys: only acknowledgements are measured

	mu     sync.Mutex // guards the fields below
	failed int        // calls without a useful answer
	first  error      // the error of the first such call
	checks measure.Latencies
}

func measureRemote(ctx context.Context, a fixture.RemoteAccess, urls string, l Workload, r *report.Result) (err error) {
	b := &remoteBench{Workload: l, issuer: a.Issuer, checks: measure.NewLatencies()}
	if b.nodes, err = a.Nodes(urls); err == nil && a.KeyFile != "" {
		b.signer, err = a.NewIssuer(b.nodes[0], remoteLifetime)
	}
	if err != nil {
		return err
	}
	if err := b.identifyNodes(ctx, r); err != nil {
		return err
	}
	if _, err := b.round(ctx, l.Count(l.WarmUp)); err != nil {
		return err
	}
	if n := l.Count(l.WarmUp); b.failed >= n {
		return fmt.Errorf("none of %d calls of the warm-up had a useful answer; the first: %w", n, b.first)
	}
	b.checks = measure.NewLatencies()
	b.failed = 0
	b.first = nil
	var rounds []*Round
	var steps report.Steps
	steps.Add("revoke", func() error {
		c, err := b.round(ctx, l.Count(l.Duration))
		rounds = append(rounds, c)
		return err
	})
	if err := steps.Rounds(l.Rounds).Run(ctx); err != nil {
		return err
	}
	b.show(r, rounds)
	return nil
}

// identifyNodes asks every node for its name and its members.
func (b *remoteBench) identifyNodes(ctx context.Context, r *report.Result) error {
	var members []string
	for _, n := range b.nodes {
		n.AckWithin, n.Client.Timeout = b.Timeout, b.Timeout+10*time.Second
		s, err := n.Status(ctx)
		if err != nil {
			return err
		}
		if !s.Ready {
			return fmt.Errorf("%s is not ready", n.URL)
		}
		if slices.Contains(b.names, s.Name) {
			return fmt.Errorf("two of the URLs lead to node %q: give each node's own, not that of a load balancer",
				s.Name)
		}
		b.names = append(b.names, s.Name)
		r.Uses("rescind on "+s.Name, s.Version)
		for _, m := range s.Members {
			if m.State == "alive" {
				members = append(members, m.Name)
			}
		}
	}
	for _, m := range members {
		if !slices.Contains(b.names, m) {
			b.names = append(b.names, m) // This member acknowledges revocations, but the bench has no URL for it.
		}
	}
	return nil
}

// round revokes n tokens at the configured rate, rotating over the nodes.
func (b *remoteBench) round(ctx context.Context, n int) (c *Round, err error) {
	tokens := make([]fixture.Token, n)
	for i := range tokens {
		if tokens[i], err = b.mint(ctx); err != nil {
			return nil, fmt.Errorf("make a token: %w", err)
		}
	}
	acked := NewRound(n, len(b.nodes), len(b.names), b.Timeout)
	if c = acked; b.signer != nil {
		c = NewRound(n, len(b.nodes), len(b.nodes), b.Timeout)
	}
	c.Acked = acked
	b.countFirsts(ctx, c, -1)
	defer b.countFirsts(ctx, c, +1)
	return c, c.Run(ctx, b.Rate, func(i, from int) error {
		b.note(b.revoke(ctx, c, i, from, tokens[i])) // what fails counts as lost
		return nil
	})
}

func (b *remoteBench) countFirsts(ctx context.Context, c *Round, sign float64) {
	for _, n := range b.nodes {
		s, err := n.Status(ctx)
		b.note(err)
		for _, t := range s.Transports {
			c.FirstBy[slices.Index([]string{"gossip", t.Name}, t.Name)] += sign * t.First
		}
	}
}

// mint makes a token that the cluster accepts or, without keys, only the claims of one that nobody holds.
func (b *remoteBench) mint(ctx context.Context) (t fixture.Token, err error) {
	id := "bench-" + rand.Text()
	t.Claims = rescind.Token{Issuer: b.issuer, ID: id, Session: id, Subject: id}
	if b.signer == nil {
		return t, nil
	}
	pair, err := b.signer.Login(ctx, id, issuer.LoginOptions{ClientID: "bench"})
	if err != nil {
		return t, err
	}
	var claims jwt.RegisteredClaims
	_, _, err = jwt.NewParser().ParseUnverified(pair.AccessToken, &claims)
	t.Raw = pair.AccessToken
	t.Claims.ID = claims.ID
	t.Claims.Session = pair.SessionID
	return t, err
}

// revoke makes sure that the other nodes accept token i, revokes it, and asks them until they refuse it.
func (b *remoteBench) revoke(ctx context.Context, c *Round, i, from int, t fixture.Token) error {
	var asking sync.WaitGroup
	defer asking.Wait()
	err := measure.Parallel(ctx, len(b.nodes), len(b.nodes), func(to int) error {
		if to == from || b.signer == nil {
			return nil
		}
		if refused, err := b.nodes[to].Check(ctx, t.Raw); err != nil || refused {
			const hint = "does it trust --issuer, --audience and --signing-key-file?"
			return cmp.Or(err, fmt.Errorf("%s refuses a token that was made for it: %s", b.nodes[to].URL, hint))
		}
		asking.Go(func() { b.ask(ctx, c, i, to, t.Raw) })
		return nil
	})
	if err != nil {
		return err
	}
	rev := rescind.Revocation{Key: b.Scopes.Key(i, t.Claims), ExpiresAt: time.Now().Add(remoteLifetime)}
	c.Call(i)
	receipt, err := b.nodes[from].Revoke(ctx, rev, rescind.AckAll)
	c.Acked.Receipt(i, receipt, b.names)
	return err
}

// ask checks token i until it is refused or time is up.
func (b *remoteBench) ask(ctx context.Context, c *Round, i, to int, raw string) {
	end := time.Now().Add(b.Timeout + time.Second)
	for tick := time.Tick(pollInterval); time.Now().Before(end) && ctx.Err() == nil; <-tick {
		sent := time.Now()
		refused, err := b.nodes[to].Check(ctx, raw)
		b.mu.Lock()
		b.checks.Add(time.Since(sent))
		b.mu.Unlock()
		if refused {
			c.Arrive(i, to)
			return
		}
		b.note(err)
	}
}

// note counts a call that failed.
func (b *remoteBench) note(err error) {
	if err == nil || errors.Is(err, context.Canceled) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failed++
	if b.first == nil {
		b.first = err
	}
}

func (b *remoteBench) show(r *report.Result, rounds []*Round) {
	acked, refused := bothClocks("window.remote.", rounds...)
	all, names := []Series{acked}, b.names
	if b.signer != nil {
		all, names = append(all, refused), names[:len(b.nodes)]
	}
	main := all[len(all)-1]
	showMethod(r, b.Workload, main, rounds)
	r.Notef("%d of %d nodes are asked by HTTP. The revocations expire after %v.",
		len(b.nodes), len(b.names), remoteLifetime)
	r.HighlightZero(b.failed, "calls without a useful answer")
	if r.Set("window.remote.failed", float64(b.failed)) > 0 {
		r.Notef("%d calls had no useful answer, and what they missed counts as lost. The first: %v", b.failed, b.first)
	}
	showWindows(r, fmt.Sprint(len(b.names), " nodes"), all...)
	showPairs(r, main, names, len(b.nodes))
	showFirsts(r, main)
	if b.signer == nil {
		r.Note("Only acknowledgements were measured, which come after the other node's fsync. It refuses the token " +
			"before that. To see the first refusal, give --signing-key-file and --issuer.")
		return
	}
	showClocks(r, rounds...)
	r.Notef("Here the bench times the refusal, asking each node every %v. So that time includes the ways between "+
		"the bench and the nodes, where a check takes %.2f ms at p50. The time of the acknowledgement does not.",
		pollInterval, r.Set("window.remote.check_p50_ms", b.checks.MS(50)))
}
