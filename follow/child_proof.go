package follow

import (
	"fmt"
	"slices"
	"time"

	"rescind"
)

// This file has what a child concludes from its parent's echoes: how stale its set may be, and how the clocks differ.

// Proof records a time as of which a set is known to have every revocation that the parents' staleness bounds
// cover. The zero value proves nothing.
type Proof struct {
	asOf  Now
	given bool
}

// Staleness bounds how far the set lags. The set has every revocation that the members' bound covers and that was
// acknowledged more than bound ago. known is false for the zero Proof.
func (p Proof) Staleness(now Now) (bound time.Duration, known bool) {
	if !p.given {
		return 0, false
	}
	return longer(now.since(p.asOf)), true
}

// improve sets the time of p to sent minus bound, unless p is more recent. sent is when the probe was sent.
func (p *Proof) improve(now, sent Now, bound time.Duration) {
	b := longer(bound)
	asOf := Now{sent.Steady - b, sent.Wall - rescind.Millis((b+time.Millisecond-1)/time.Millisecond)}
	if !p.given || now.since(asOf) < now.since(p.asOf) {
		*p = Proof{asOf, true}
	}
}

// longer returns an upper bound on the true length of the measured duration d. See drift.
func longer(d time.Duration) time.Duration { return d + d/drift }

// echo updates the child's staleness proof from e. When the parent answered the probe, it held every revocation
// acknowledged more than e.Bound earlier, and it sent those records ahead of the echo. The parent answered after the
// probe was sent, so the proof is dated e.Bound before the probe.
func (c *Child) echo(now Now, e *Echo) error {
	if !c.remembersProbe(e.N) {
		return fmt.Errorf("%w: an echo of what was not asked", errUnexpected)
	}
	if slices.Contains(e.Path, c.cfg.Instance) || len(e.Path) >= maxPath {
		return fmt.Errorf("%s has started to follow this node", c.parent)
	}
	sent, kind := c.sent[e.N%maxProbes], c.report.Kind
	members := c.report.Members
	c.report, c.failures = e.ParentState, 0
	if c.cfg.Leases != nil && len(e.Members) == 0 { // see grantor.omitKnownMembers
		c.report.Members = members
	}
	c.noteBound(now, e)
	if !e.Known { // a parent without a bound may also have a wrong clock
		c.report.Kind = kind // the existing proof stays in effect, so keep its kind
		return nil
	}
	if e.Kind != kind {
		c.proof, c.contact = Proof{}, Proof{} // the old proof covers different revocations; see ParentState.Kind
	}
	clock := time.Duration(e.Clock) * time.Millisecond
	c.skew = [2]time.Duration{
		clock - time.Duration(now.Wall)*time.Millisecond,
		clock + time.Millisecond - time.Duration(sent.Wall)*time.Millisecond,
	}
	c.offset = min(max(c.offset, c.skew[0]), c.skew[1])
	c.proof.improve(now, sent, e.Bound)
	c.contact.improve(now, sent, e.Bound-e.Excused)
	return nil
}

// remembersProbe reports whether c.sent holds the time of probe n.
func (c *Child) remembersProbe(n uint64) bool {
	return n > 0 && n <= c.probes && n+maxProbes > c.probes
}

// Proof returns the strongest proof that the child has received.
func (c *Child) Proof() Proof { return c.proof }

// Contact is like Proof, but dates when the member was last in touch; see ParentState.Excused. It is never older than
// Proof.
func (c *Child) Contact() Proof { return c.contact }

// Staleness returns the staleness bound from the child's Proof.
func (c *Child) Staleness(now Now) (bound time.Duration, known bool) { return c.proof.Staleness(now) }

// ClockOff returns an estimate of how far this machine's wall clock is behind the parent's. off is true if the
// clocks are proven to differ by more than rescind.MaxClockSkew.
func (c *Child) ClockOff() (behind time.Duration, off bool) {
	return c.skew[0] + (c.skew[1]-c.skew[0])/2, c.skew[0] > rescind.MaxClockSkew || c.skew[1] < -rescind.MaxClockSkew
}

// ClockAhead returns how far the parent's wall clock is proven to be ahead of this machine's, or 0.
func (c *Child) ClockAhead() time.Duration { return max(0, c.skew[0]) }

// ClockBehind returns how far the parent's wall clock may be behind this machine's, or 0.
func (c *Child) ClockBehind() time.Duration { return max(0, -c.skew[0]) }

// ClockOffset returns what to add to this machine's wall clock to get the parent's. The estimate starts at 0, and moves
// only as far as an echo proves it wrong, so a delayed echo cannot spoil it.
func (c *Child) ClockOffset() time.Duration { return c.offset }
