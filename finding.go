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

	// Unconfirmed reports that the record covers the token, and that this node does not know whether the record is as
	// durable as its Ack required. A node keeps no such knowledge, so the field equals Covers, except that it is false
	// for a suspension.
	//
	// Deprecated: Call Revoke again, which is always safe and reports whether the record is confirmed.
	Unconfirmed bool
}
