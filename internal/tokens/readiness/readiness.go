// Package readiness defines what a verifier adds to the state of its node.
//
// A program is ready if its node is ready and its verifier can accept tokens. The readiness probes, the status, the
// dashboard and the metric rescind_ready all get that answer from [State.IsReady].
//
// A ready program can still answer checks with 503: its node may be out of touch, or the tokens may lack a claim. That
// must not fail a probe, because some platforms then kill every replica, and a client could cause it. The status and an
// alert report it instead.
package readiness

// State says why a verifier answers checks with 503. The zero value means that it knows of no cause.
type State struct {
	// LacksKeys is true if the verifier trusts issuers of access tokens, and has never fetched the keys of any. One issuer
	// with keys is enough, or an outage of one issuer would take the others down.
	LacksKeys bool

	// Mismatch says why the issuers' names and claims have not passed their comparison with the list, or is nil. It is
	// nil while the node loads.
	Mismatch error

	// Refusal describes the latest check that got 503 in the last minutes, with its cure if one is known. It is "" if
	// there was none, or if the cause is known to be over. It ignores a 503 that a client can cause, and contains no
	// part of the token.
	Refusal string

	// WasStale is true if the node's policy on staleness caused Refusal. Only the node knows whether that cause is over.
	WasStale bool
}

// IsReady reports whether a program is ready whose verifier has the state s. Ask the node before the verifier, because
// a verifier reports no mismatch while its node loads.
func (s State) IsReady(nodeIsReady bool) bool {
	return nodeIsReady && !s.LacksKeys && s.Mismatch == nil
}
