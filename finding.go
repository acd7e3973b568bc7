package rescind

// Finding is the result of looking up one claim of a token. A token's findings, one for each scope, explain why a
// node rejects it. A check does the same lookups, but stops at the first record that revokes the token and keeps no
// details.
type Finding struct {
	Scope  Scope
	Digest Digest // the digest that was looked up; zero if the token lacks the claim
	Held   bool   // whether the node has an unexpired record for Digest
	Record Record // the node's record for Digest; valid only if Held is true
	Covers bool   // whether Record revokes this token

	// Unconfirmed reports that the record covers the token only because of an unconfirmed revocation. This node has
	// accepted that revocation, but does not know whether it is as durable as its Ack requires: the call to Revoke
	// is still running, or has returned an error. The token's holder may repeat such a logout. During an outage,
	// Unconfirmed is also true for records that have arrived from other nodes since the outage began.
	Unconfirmed bool
}
