package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
)

// observedNode is a node as an observer sees it.
type observedNode interface {
	// claims returns what it says of its staleness against each member that it
	// lists, by name, and against all of them together.
	claims(ctx context.Context) (each map[string]measure.Claim, all measure.Claim, err error)

	// check returns the status of a check, 0 if there was no answer.
	check(ctx context.Context, token string) int
}

// observer revokes probes at every node and watches every other for them.
type observer struct {
	nodes  []observedNode
	names  []string
	clock  measure.Clock
	live   string // a token that nobody revokes
	phase  func() string
	sample func(observation) // is told of every sample; called by several at once

	streams []*measure.ProbeLog  // by node
	seen    [][]*measure.Auditor // by node, then stream

	mu      sync.Mutex // guards answers
	answers map[answerKey]int
}

// observation is what one look at one node brought.
type observation struct {
	node    int
	moments map[int]measure.Audit // by the node that it is about
	all     measure.Audit         // what it says of all, and the worst of the truth
}

// answerKey says what a check was about and what it answered.
type answerKey struct {
	phase   string
	node    int
	revoked bool
	status  int
}

func newObserver(nodes []observedNode, names []string, live string, phase func() string, sample func(observation)) *observer {
	o := &observer{
		nodes: nodes, names: names, clock: measure.NewClock(), live: live, phase: phase, sample: sample,
		answers: map[answerKey]int{},
	}
	for range nodes {
		o.streams = append(o.streams, new(measure.ProbeLog))
	}
	for range nodes {
		var row []*measure.Auditor
		for k := range nodes {
			row = append(row, measure.NewAuditor(o.streams[k]))
		}
		o.seen = append(o.seen, row)
	}
	return o
}

// look takes one sample of one node.
func (o *observer) look(ctx context.Context, i int) {
	phase := o.phase()
	asked := o.clock.Now()
	each, all, err := o.nodes[i].claims(ctx)
	answered := o.clock.Now()
	s := observation{node: i, moments: map[int]measure.Audit{}}
	if err == nil {
		stamp := func(c measure.Claim) measure.Claim {
			c.Asked, c.Answered = asked, answered
			return c
		}
		s.all.Claim = stamp(all)
		for k, name := range o.names {
			claim, listed := each[name]
			if k == i || !listed {
				continue
			}
			m, ok := o.seen[i][k].Compare(stamp(claim), o.clock.Now, func(p measure.Probe) measure.ProbeResult {
				return answerOf(o.nodes[i].check(ctx, p.Token))
			})
			if !ok {
				continue
			}
			s.moments[k] = m
			s.all.True, s.all.Slack = max(s.all.True, m.True), max(s.all.Slack, m.Slack)
		}
	}
	o.userChecks(ctx, i, phase)
	if ctx.Err() == nil {
		o.sample(s)
	}
}

func answerOf(status int) measure.ProbeResult {
	switch status {
	case 0:
		return measure.ProbeUnanswered
	case http.StatusUnauthorized:
		return measure.ProbeRefused
	default:
		return measure.ProbeNotRefused // a token that is known to be revoked is 401 whatever else is wrong
	}
}

// userTimeout is how long a user waits for an answer.
const userTimeout = time.Second

// recentLogout is how old a logout is at the most that users are asked about.
const recentLogout = 5 * time.Second

// userChecks asks as a user would: about a live token, and about one that was
// revoked lately somewhere else.
func (o *observer) userChecks(ctx context.Context, i int, phase string) {
	o.count(ctx, answerKey{phase: phase, node: i}, o.live)
	k := (i + 1 + rand.N(len(o.nodes)-1)) % len(o.nodes)
	now := o.clock.Now()
	last, first := o.streams[k].Before(now), o.streams[k].Before(now-recentLogout)
	if last > first {
		p, _ := o.streams[k].At(first + rand.N(last-first))
		o.count(ctx, answerKey{phase: phase, node: i, revoked: true}, p.Token)
	}
}

func (o *observer) count(ctx context.Context, k answerKey, token string) {
	asked := o.clock.Now()
	k.status = o.nodes[k.node].check(ctx, token)
	if ctx.Err() != nil {
		return
	}
	if o.clock.Now()-asked > userTimeout {
		k.status = 0 // the user has gone
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.answers[k]++
}

// missing names the nodes that aren't known to refuse every probe that another had
// acknowledged by then.
func (o *observer) missing(then time.Duration) (who []string) {
	for i := range o.nodes {
		for k := range o.nodes {
			if seen, told := o.seen[i][k].Refused(), o.streams[k].Before(then); i != k && seen < told {
				who = append(who, fmt.Sprintf("%s is not seen to refuse %d of %d tokens revoked at %s",
					o.names[i], told-seen, told, o.names[k]))
			}
		}
	}
	return who
}

// processNode asks a node of a site.
type processNode struct{ *fixture.RemoteNode }

func (p processNode) claims(ctx context.Context) (each map[string]measure.Claim, all measure.Claim, err error) {
	view, err := p.Status(ctx)
	each = map[string]measure.Claim{}
	for _, m := range view.Members {
		each[m.Name] = claimOf(m.StalenessMS)
	}
	return each, claimOf(view.StalenessMS), err
}

func claimOf(ms *float64) measure.Claim {
	if ms == nil {
		return measure.Claim{}
	}
	return measure.Claim{Known: true, Bound: time.Duration(*ms * float64(time.Millisecond))}
}

func (p processNode) check(ctx context.Context, token string) int {
	status, _ := p.Do(ctx, http.MethodGet, "/v1/check", token, "", nil)
	return status
}
