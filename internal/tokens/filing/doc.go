// Package filing has the one rule that decides whether a program's issuers fit a list.
//
// A record holds only a digest, so a node cannot see which issuer name or claim it came from. The list therefore has a
// statement. For each issuer name, it holds the name under which that issuer now files its records, and the claims by
// which it files them. A record is live until it expires, and the statement's own records never count.
//
//   - [Admit] compares a program with the statement. Guards, servers, followers and 'rescind config check' use it.
//   - [MayFile] judges one write of a program that must not change the statement.
//   - [Due] returns the facts by which a member states its own issuers.
//
// The package does no I/O, and has no clock. Package namekeeper decides when to call it.
package filing
