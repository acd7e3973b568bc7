package follow

import (
	"fmt"
	"slices"
	"time"

	"rescind/internal/freshness"
	"rescind/internal/lease"
)

// A member with a database follows the records of each complete read with a readProof: "that read began D after your
// probe N arrived". The probe arrived after it was sent, so the child then holds everything that was committed up to D
// after it sent the probe. D may be negative, and no clocks are compared. Package internal/lease describes the purpose.
//
// A readProof does not lower Child.Staleness, which also covers members that do not write to the database.

const (
	// proofVersion is the first version that has the frames terms and readProof.
	proofVersion = 8

	// maxSettings is the size in bytes of the largest terms.settings. That is enough for thousands of issuers.
	maxSettings = 1 << 20
)

// terms answers a child that asks for proofs. The parent sends it before its first Echo, and again after each change.
type terms struct {
	offersProofs bool
	settings     string // See lease.Feed.SetSettings.
}

func (*terms) kind() byte { return 21 }

func (f *terms) code(c *coder) {
	c.flag(&f.offersProofs)
	c.textUpTo(&f.settings, maxSettings)
}

// readProof dates the parent's latest read of its database. The parent sends one after each read. It also sends one
// after each Probe, because a probe that was delayed makes every read look older than it is.
type readProof struct {
	isLate bool // The child should not wait for proofs. The other fields are then zero.

	probe         uint64
	before, after time.Duration // The read began this long before or after that probe arrived. One of the two is 0.
	last          lease.Row
}

func (*readProof) kind() byte { return 22 }

func (f *readProof) code(c *coder) {
	c.flag(&f.isLate)
	c.number(&f.probe)
	c.span(&f.before)
	c.span(&f.after)
	c.number(&f.last.Number)
	c.number(&f.last.ID)
}

// logState is what a Feed knows of its member's database. Feed.mu guards it.
type logState struct {
	wanted func() // See lease.Feed.OfferProofs.
	rows   rowIndex

	statements uint64 // This counts the changes of the fields below.
	isLate     bool
	read       lease.Read // This is the latest read that is a proof.
	readAt     uint64     // The feed has all records of that read before this position.
}

// logFeed implements lease.Feed.
type logFeed struct{ *Feed }

func (f logFeed) OfferProofs(wanted func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.terms.offersProofs = true
	f.log.wanted = wanted
}

func (f logFeed) NoteRead(read lease.Read) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.log.rows.logged = read.Logged
	f.log.isLate = false
	if read.IsProof {
		f.log.read = read
		f.log.readAt = f.ring.end
		f.log.statements++
		f.wakeLocked()
	}
}

func (f logFeed) NoteLate() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.log.isLate = true
	f.log.statements++
	f.wakeLocked()
}

func (f logFeed) SetSettings(text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.terms.settings = text
	f.wakeLocked()
}

// prover is the state of a Parent whose child asks for proofs. The zero value is for a child that does not.
type prover struct {
	isAsked bool
	terms   *terms   // The child has been sent these terms. The pointer is nil before that.
	members []string // The latest Echo has named these members.

	probe     uint64        // This is the number of the latest probe, or 0.
	probeAt   time.Duration // That probe had arrived by this time.
	statement uint64        // The child has been sent this statement since that probe; see logState.statements.
}

// noteProbeLocked makes probe n, which has arrived by now, the one to which the proofs refer.
func (p *prover) noteProbeLocked(f *Feed, n uint64, now time.Duration) {
	p.probe = n
	p.probeAt = now
	p.statement = 0
	p.requestLocked(f)
}

// omitKnownMembers leaves an unchanged list of members out of e. The names of 50 replicas would be most of an idle
// connection's bytes.
func (p *prover) omitKnownMembers(e *Echo) {
	if p.isAsked && slices.Equal(e.Members, p.members) {
		e.Members = nil
		return
	}
	p.members = e.Members
}

// requestLocked reports to the member that the child wants proofs, if it does.
func (p *prover) requestLocked(f *Feed) {
	if p.isAsked && f.terms.offersProofs {
		f.log.wanted()
	}
}

// nextLocked returns the terms or the proof that is due, or nil. The child has been sent the records before position
// at.
func (p *prover) nextLocked(f *Feed, at uint64) Frame {
	switch {
	case !p.isAsked:
		return nil
	case p.terms == nil || *p.terms != f.terms:
		p.terms = new(f.terms)
		return p.terms
	case p.probe == 0 || p.statement == f.log.statements:
		return nil
	case f.log.isLate:
		p.statement = f.log.statements
		return &readProof{isLate: true}
	case !f.log.read.IsProof || at < f.log.readAt:
		return nil
	}

	p.statement = f.log.statements
	delay := f.log.read.Began - p.probeAt
	return &readProof{
		probe:  p.probe,
		before: max(-delay, 0),
		after:  max(delay, 0).Truncate(time.Microsecond), // The coder would round up.
		last:   f.log.read.Last,
	}
}

// takeProof dates p on the child's clock. The caller has merged all records that preceded p.
func (c *Child) takeProof(now Now, p *readProof) error {
	if p.isLate {
		c.cfg.Leases.NoteLate()
		return nil
	}
	if !c.remembersProbe(p.probe) {
		return fmt.Errorf("%w: a proof for an unknown probe", ErrUnexpected)
	}

	sinceProbe := now.since(c.sent[p.probe%maxProbes])
	age := max(sinceProbe+longer(p.before)-shorter(p.after), 0)
	c.cfg.Leases.Prove(now.Steady - age + shorter(freshness.Window))
	c.rows.add(p.last)
	return nil
}

// shorter returns a lower bound on the true length of the measured duration d. See drift.
func shorter(d time.Duration) time.Duration { return d - d/drift }
