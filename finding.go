package rescind

// Finding is what a node holds against one claim of a token: the answer to "why
// is it refused?", scope by scope. A check asks the same questions, but stops at
// the first that refuses and keeps nothing.
type Finding struct {
	Scope  Scope
	Digest Digest // what is looked up; empty where the token lacks the claim
	Held   bool   // a live record of it is here
	Record Record // that record, if Held
	Covers bool   // the record refuses this token

	// Unconfirmed reports that only an unconfirmed revocation makes the record cover the token. This node has
	// accepted that revocation, but does not know it to be as durable as its ack requires: the call to Revoke is
	// still running, or has returned an error. The token's holder may repeat such a logout.
	// During an outage Unconfirmed is also true for records that have arrived from other nodes since it began.
	Unconfirmed bool
}
