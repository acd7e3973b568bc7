package measure

import (
	"sync"
	"time"
)

// Probe is a token that was revoked.
type Probe struct {
	Token         string
	Called, Acked time.Duration
}

// ProbeLog is the probes that one member has acknowledged, in that order. The zero
// value is empty. Safe for concurrent use.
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

// ProbeResult is what a node says to a probe.
type ProbeResult uint8

const (
	ProbeUnanswered ProbeResult = iota
	ProbeRefused                // it knows of the revocation
	ProbeNotRefused             // it does not: it accepts the token, or can't tell
)

// Auditor knows which probes of one stream one node refuses. Safe for concurrent
// use.
type Auditor struct {
	stream *ProbeLog

	// asking is held while the node is asked about probes. Many claims can wait at
	// once, after a pause or a split; if each asked about all that was missed, the
	// questions alone would keep the node busy.
	asking sync.Mutex

	mu      sync.Mutex // guards refused
	refused int        // all probes before this one are
}

// NewAuditor returns one that has seen nothing.
func NewAuditor(s *ProbeLog) *Auditor { return &Auditor{stream: s} }

// Refused returns how many probes of the stream, from the first on, the node is
// known to refuse.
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

// Claim is what a node says of its staleness against one member.
type Claim struct {
	Known bool // false: it says that it does not know, which is never too little
	Bound time.Duration

	Asked, Answered time.Duration // when the observer asked, and had the answer
}

// Audit is a claim beside the truth.
type Audit struct {
	Claim
	True  time.Duration // at least; 0: it refuses everything
	Slack time.Duration // by how much more it may have been behind, unseen
}

// Understated reports whether the claim was below the truth.
func (m Audit) Understated() bool { return m.Known && m.True > m.Bound }

// Compare asks about the oldest probe that had been acknowledged before the claim
// and is not known to be refused. now returns the time. It fails where the node does
// not answer.
func (w *Auditor) Compare(c Claim, now func() time.Duration, ask func(Probe) ProbeResult) (m Audit, ok bool) {
	m.Claim = c
	w.asking.Lock()
	defer w.asking.Unlock()
	for i := w.Refused(); ; i++ {
		p, there := w.stream.At(i)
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
