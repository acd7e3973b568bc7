package rescind

import "strings"

// Counter is the value of a record that revokes no token and only moves forward. An issuer keeps one counter for each
// session, to remember the latest refresh. Counters merge by maximum and replicate like every record, so advancing one
// takes no further capacity in the list. A node's Watch does not report them.
//
// A counter is named by a [Key] with ScopeSID and an ID that starts with [DerivedIDPrefix], so no token has that name.
// [Revocation.Counter] advances the counter. To test whether the counter has reached c, check a [Token] whose Session
// is that ID and whose IssuedAt is c.IssuedBefore(): the verdict is then Revoked.
//
// Consuming that same Token in the mode [Strict] claims the value c. The claim succeeds at most once in the cluster,
// and only if c exceeds all values that were claimed before. A claim does not advance the counter.
type Counter int64

// MaxCounter is the greatest value of a Counter. The least is 1.
const MaxCounter = Counter(Ever - 1 - leastUse)

// IssuedBefore encodes c as the IssuedBefore of its record. The result is greater than any issue time.
func (c Counter) IssuedBefore() Millis { return leastUse + Millis(c) }

// Counter returns the counter that r holds. It returns false if r is another kind of record.
func (r Record) Counter() (Counter, bool) {
	if !r.IssuedBefore.isUse() || r.Digest.Scope() != ScopeSID {
		return 0, false
	}
	return Counter(r.IssuedBefore - leastUse), true
}

// validateCounter returns an [*InvalidError] unless r may advance a counter.
func (r Revocation) validateCounter() error {
	switch {
	case r.Counter < 1 || r.Counter > MaxCounter:
		return &InvalidError{Field: "counter", Problem: "must be from 1 to MaxCounter"}
	case r.Scope != ScopeSID || !strings.HasPrefix(r.ID, DerivedIDPrefix):
		return &InvalidError{Field: "counter", Problem: "requires scope sid and an ID that starts with DerivedIDPrefix"}
	case r.Withdraw || !r.IssuedBefore.IsZero():
		return &InvalidError{Field: "counter", Problem: "cannot be combined with issued_before or withdraw"}
	}
	return nil
}
