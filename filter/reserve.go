package filter

import "rescind"

// reservedScopes are the scopes with which an operator stops a leaked key, a rogue issuer or a broken client. They have
// their own reserve, because each record covers many tokens, few are ever needed, and token holders cannot create
// them.
const reservedScopes = 1<<rescind.ScopeKID | 1<<rescind.ScopeIss | 1<<rescind.ScopeClientID

// source says where a record comes from, which determines the limit that applies to it.
type source uint8

const (
	replicated    source = iota // accepted by another node; never rejected
	ordinary                    // a record that any token holder can cause
	administrator               // may use the administrators' reserve
)

// reserve returns how many records administrators may add beyond the limit. It is also how many records of
// reservedScopes are allowed however full the set is.
func reserve(limit int) int { return max(1024, limit/64) }

// takes reports whether a record of scope may be added. The caller holds mu.
func (c *recordCounts) takes(scope rescind.Scope, by source) bool {
	if by == replicated {
		return true
	}
	total := int(c.total.Load())
	tooMany := c.max > 0 && total >= c.max
	tooLarge := c.maxBytes > 0 && c.bytes.Load() >= int64(c.maxBytes)
	if !tooMany && !tooLarge {
		c.fullAt = 0
		return true
	}
	if reservedScopes>>scope&1 != 0 &&
		c.held[rescind.ScopeKID]+c.held[rescind.ScopeIss]+c.held[rescind.ScopeClientID] < reserve(c.max) {
		return true
	}
	// The administrators' reserve begins at the limit on records. If memory is the limit, it begins at the number of
	// records at which that limit was reached, because tables and filters grow in steps.
	if c.fullAt == 0 || total < c.fullAt {
		c.fullAt = total
	}
	from := c.fullAt
	if tooMany && !tooLarge {
		from = c.max
	}
	return by == administrator && total < from+reserve(c.max)
}

// auxiliaryPerFree is how many auxiliary records a set may hold for each record that it still has capacity for.
const auxiliaryPerFree = 9

// TakesAuxiliary reports whether the set has capacity for one more auxiliary record. pending is the number of such
// records that the caller is about to add first.
//
// Auxiliary records log nobody out, and a client can cause any number of them. They mark one-time tokens, DPoP proofs
// and assertions as consumed, or are provisional reinstatements. Together they may occupy nine tenths of the capacity
// that the other records leave, so that they cannot fill the set.
func (s *Set) TakesAuxiliary(pending int) bool {
	held := s.Len() + pending
	allowed := auxiliaryPerFree * min(s.counts.free()-pending, held+1) // min prevents an overflow

	// Counting the auxiliary records locks every shard, so first try the total as an upper bound.
	if held < allowed {
		return true
	}
	auxiliary := pending
	for shard := range s.writers {
		w := &s.writers[shard]
		w.mu.Lock()
		auxiliary += w.decisions.provisional + int(w.uses)
		w.mu.Unlock()
	}
	return auxiliary < allowed
}

// uses is the number of records of one shard that hold a rescind.Use.
type uses int

func (u *uses) add(r rescind.Record, delta uses) {
	if _, ok := r.Use(); ok {
		*u += delta
	}
}
