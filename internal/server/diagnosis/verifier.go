package diagnosis

import (
	"slices"

	"rescind/cluster"
	"rescind/internal/tokens/readiness"
)

// These reasons come from a node's verifier, and not from the node.
const (
	reasonNoKeys        cluster.ReasonKind = "no-keys"
	reasonMismatch      cluster.ReasonKind = "issuers-mismatch"
	reasonChecksRefused cluster.ReasonKind = "checks-refused"
)

// WithVerifier returns the status of a program that has a node with the status st, and a verifier in the given state.
func WithVerifier(st cluster.Status, verifier readiness.State) cluster.Status {
	var first []cluster.Reason
	if verifier.Mismatch != nil {
		first = append(first, cluster.Reason{
			Kind: reasonMismatch,
			Text: "the issuers do not match the stored revocations: " + verifier.Mismatch.Error(),
		})
	}
	if verifier.LacksKeys {
		first = append(first, cluster.Reason{
			Kind: reasonNoKeys,
			Text: "this node can verify no token, because it has not fetched the keys of any issuer",
		})
	}
	st.Reasons = slices.Concat(first, st.Reasons)
	st.Ready = verifier.IsReady(st.Ready)

	isExplained := !st.Ready || cluster.Has(st.Reasons, cluster.ReasonOutOfTouch)
	lacksLease := st.UsesLeases && !st.Guaranteed // Strict checks then get 503 before the node is out of touch.
	isOver := verifier.WasStale && !lacksLease
	if verifier.Refusal != "" && !isExplained && !isOver {
		st.Reasons = append(st.Reasons, cluster.Reason{
			Kind: reasonChecksRefused,
			Text: "a check got 503 in the last five minutes: " + verifier.Refusal,
		})
	}
	return st
}
