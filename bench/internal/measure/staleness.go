package measure

import (
	"sync"
	"time"
)

// Probe is a token that was revoked to test the staleness of other nodes.
type Probe struct {
	Token         string
	Called, Acked time.Duration
}

// ProbeLog lists the probes that one member has acknowledged, in the order of acknowledgement. The zero value is empty.
// It is safe for concurrent use.
type ProbeLog struct {
	mu     sync.Mutex // guards probes
	probes []Probe
}

// Add appends a probe whose acknowledgement has just arrived; now returns the time.
func (s *ProbeLog) Add(p Probe, now func() time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.Acked = now() // under the lock, so that they are in order
	s.probes = append(s.probes, p)
}

// Before returns how many probes had been acknowledged at a time.
func (s *ProbeLog) Before(at time.Duration) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.probes)
	for n > 0 && s.probes[n-1].Acked > at {
		n--
	}
	return n
}

// At returns probe i, and whether there is one.
func (s *ProbeLog) At(i int) (Probe, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i < 0 || i >= len(s.probes) {
		return Probe{}, false
	}
	return s.probes[i], true
}

// ProbeResult is a node's answer to the check of a probe.
type ProbeResult uint8

const (
	ProbeUnanswered ProbeResult = iota
	ProbeRefused                // the node knows of the revocation
	ProbeNotRefused             // the node accepts the token or cannot decide
)

// Auditor checks the staleness that one node reports against its real lag behind one member. It is safe for concurrent
// use.
//
// The lag is the age of the oldest probe that the member has acknowledged and the node does not refuse yet. A claim is
// understated if the lag exceeds it. All times come from the observer's clock, and each is read so that a true claim
// cannot look false. A probe counts as acknowledged when the response arrives, which is late. A claim counts as made
// when it was requested, which is early. The node is asked about a probe after the claim has arrived, and because a
// refusal is permanent, a probe that it accepts then was not refused earlier.
//
// An understatement can therefore go unnoticed only if it is smaller than a revocation's round trip plus two requests
// on loopback. [Audit.Slack] reports that margin.
type Auditor struct {
	log *ProbeLog

	// asking is held while the node is asked about probes. Many claims can wait at once after a pause or a partition.
	// If each asked about every missed probe, those requests alone would keep the node busy.
	asking sync.Mutex

	mu      sync.Mutex // guards refused
	refused int        // the node refuses all probes before this index
}

// NewAuditor returns an auditor that knows of no refusal yet.
func NewAuditor(s *ProbeLog) *Auditor { return &Auditor{log: s} }

// Refused returns how many leading probes of the log the node is known to refuse.
func (w *Auditor) Refused() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.refused
}

func (w *Auditor) refuses(i int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refused = max(w.refused, i+1)
}

// Claim is the staleness that a node reports relative to one member.
type Claim struct {
	Known bool // false if the node reports no bound, which is never an understatement
	Bound time.Duration

	Asked, Answered time.Duration // when the observer sent the request and received the response
}

// Audit is a claim together with the lag that was observed.
type Audit struct {
	Claim
	True  time.Duration // a lower bound on the lag; 0 if the node refuses every probe
	Slack time.Duration // how much larger the lag may have been without being observed
}

// Understated reports whether the observed lag exceeds the claimed bound.
func (m Audit) Understated() bool { return m.Known && m.True > m.Bound }

// Compare audits a claim. It asks the node about the probes that were acknowledged before the claim and are not yet
// known to be refused, oldest first, until the node does not refuse one. ok is false if the node does not answer.
func (w *Auditor) Compare(c Claim, now func() time.Duration, ask func(Probe) ProbeResult) (m Audit, ok bool) {
	m.Claim = c
	w.asking.Lock()
	defer w.asking.Unlock()
	for i := w.Refused(); ; i++ {
		p, there := w.log.At(i)
		if !there || p.Acked > c.Asked {
			m.Slack = now() - c.Asked
			return m, true
		}
		switch ask(p) {
		case ProbeRefused:
			w.refuses(i)
		case ProbeNotRefused:
			m.True = c.Asked - p.Acked
			m.Slack = p.Acked - p.Called + c.Answered - c.Asked
			return m, true
		default:
			return m, false
		}
	}
}
