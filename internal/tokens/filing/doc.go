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
//   - It has only issuers that the list does not know.
//   - It is a member, adds an issuer, and lacks another that has live records.
//   - It changes or removes a claim by which live records are filed.
//
// A follower must also fit its parent's issuers, even before the first logout.
//
// # What the rule cannot see
//
// These look like correct set-ups, so a logout can still miss, or reach too far:
//
//   - Two applications have one issuer name, such as app, and one cluster name. A ban hits that ID in both.
//   - A service has the API's name only as an alias. The API misses the logouts that this service takes.
//   - A guard without a name has the secret of a separate application on its list. It adopts that name, so bans hit
//     both.
//   - A back office with the API's name checks tokens, and adds a UserClaim. It looks like a new release of the API,
//     which misses its bans, and reports issuer-setting-changed.
//   - A program omits the API's SessionClaim while no session is logged out. Its logout then ends only the one token.
//   - A replica that still runs with only the former name misses the logouts under the new one, and reports that.
//   - A script has another cluster name, and so bans on a list of its own.
//   - A token.Verifier that the application builds itself is not checked, and states nothing.
package filing
