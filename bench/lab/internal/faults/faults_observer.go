package faults

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
)

// observedNode is the observer's view of a node.
type observedNode interface {
	// claims returns the staleness that the node reports relative to each member,
	// by name, and relative to all members.
	claims(ctx context.Context) (each map[string]measure.Claim, all measure.Claim, err error)

	// check returns the status of a check, 0 if there was no answer.
	check(ctx context.Context, token string) int
}

// observer tracks the probes that each node has acknowledged, and checks them at every other node.
type observer struct {
	nodes  []observedNode
	names  []string
	clock  measure.Clock
	sample func(observation) // receives every observation, concurrently

	probes   []*measure.ProbeLog  // by node
	auditors [][]*measure.Auditor // by the audited node, then by the origin of the probes
}

// observation is the result of querying one node once.
type observation struct {
	node   int
	audits map[int]measure.Audit // by the origin of the probes
	all    measure.Audit         // the claim about all members, with the largest lag
}

func newObserver(nodes []observedNode, names []string, sample func(observation)) *observer {
	o := &observer{nodes: nodes, names: names, clock: measure.NewClock(), sample: sample}
	for range nodes {
		o.probes = append(o.probes, new(measure.ProbeLog))
	}
	for range nodes {
		var row []*measure.Auditor
		for k := range nodes {
			row = append(row, measure.NewAuditor(o.probes[k]))
		}
		o.auditors = append(o.auditors, row)
	}
	return o
}

// observe queries node i once.
func (o *observer) observe(ctx context.Context, i int) {
	asked := o.clock.Now()
	each, all, err := o.nodes[i].claims(ctx)
	answered := o.clock.Now()
	s := observation{node: i, audits: map[int]measure.Audit{}}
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
			m, ok := o.auditors[i][k].Compare(stamp(claim), o.clock.Now, func(p measure.Probe) measure.ProbeResult {
				return answerOf(o.nodes[i].check(ctx, p.Token))
			})
			if !ok {
				continue
			}
			s.audits[k] = m
			s.all.True, s.all.Slack = max(s.all.True, m.True), max(s.all.Slack, m.Slack)
		}
	}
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

// missing describes the nodes that are not known to refuse every probe that another node had acknowledged by then.
func (o *observer) missing(then time.Duration) (who []string) {
	for i := range o.nodes {
		for k := range o.nodes {
			if refused, acked := o.auditors[i][k].Refused(), o.probes[k].Before(then); i != k && refused < acked {
				who = append(who, fmt.Sprintf("%s is not seen to refuse %d of %d tokens revoked at %s",
					o.names[i], acked-refused, acked, o.names[k]))
			}
		}
	}
	return who
}

// processNode observes a node through its HTTP API.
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
