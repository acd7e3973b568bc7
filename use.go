package rescind

// Mode selects how strictly a cluster enforces that a one-time token is used only once. See [ErrConsumed].
type Mode uint8

const (
	// Available lets the node that receives the request decide from its local state, so no other machine has to be
	// reachable. Two nodes may both accept a token before either learns of the other's use. They detect and report
	// the double use when the records replicate.
	Available Mode = 1

	// Strict consults a store that all nodes share. At most one use succeeds in the whole cluster. If the store
	// cannot decide, the use fails.
	Strict Mode = 2
)

// ParseMode parses "available" or "strict".
func ParseMode(s string) (Mode, error) {
	switch s {
	case "available":
		return Available, nil
	case "strict":
		return Strict, nil
	}
	return 0, &InvalidError{Field: "mode", Problem: "must be available or strict"}
}

// Valid reports whether m is one of the declared modes.
func (m Mode) Valid() bool { return m == Available || m == Strict }

// String returns m in the form that [ParseMode] accepts.
func (m Mode) String() string {
	switch m {
	case Available:
		return "available"
	case Strict:
		return "strict"
	default:
		return "mode(?)"
	}
}

// A consumed one-time token is stored as a jti record whose IssuedBefore encodes a Use instead of a time: 42 bits
// for the time in milliseconds, and 21 bits for the node. The number is greater than any issue time and less than
// Ever, so the record always covers its token and merges like any other. Two separate uses have different values,
// so a node can distinguish a double use from one use that is delivered twice.
const (
	useNodeBits = 21
	useNodeMask = 1<<useNodeBits - 1
	leastUse    = Millis(1) << 60 // a use in 1987; far greater than any issue time
	lastUseTime = 1<<42 - 2       // 2109
)

// Use records when and on which node a one-time token was consumed.
type Use struct {
	At   Millis
	Node uint32 // the lowest 21 bits of the node's ID (its origin)
}

// IssuedBefore encodes u as the IssuedBefore of the consumed token's record.
func (u Use) IssuedBefore() Millis {
	at := min(max(u.At, leastUse>>useNodeBits), lastUseTime)
	return at<<useNodeBits | Millis(u.Node&useNodeMask)
}

// Use returns the use that r encodes. It returns false if r is an ordinary revocation.
func (r Record) Use() (Use, bool) {
	if !r.IssuedBefore.isUse() || r.Digest.Scope() != ScopeJTI {
		return Use{}, false
	}
	return Use{At: r.IssuedBefore >> useNodeBits, Node: uint32(r.IssuedBefore & useNodeMask)}, true
}

func (m Millis) isUse() bool { return m >= leastUse && m != Ever }
