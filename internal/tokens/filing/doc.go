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
//
// # What the rule refuses
//
//   - The program lacks a name of its issuer that has live records, or moves an alias or allow-no-iss to another
//     issuer.
//   - It runs beside other members, and lacks the name under which its issuer now files.
//   - It has only issuers that the list does not know, or has retired.
//   - It is a member, adds an issuer, and lacks another that has live records.
//   - It changes or removes a claim by which live records are filed, or by which another running member may file.
//
// A follower must also fit its parent's issuers, even before the first logout. For a name that the statement lacks, the
// row that an earlier release has left in rescind_settings counts instead; see [List.CompletedBy].
//
// docs/library/names.md lists the mistakes that look like correct set-ups.
package filing
