// Package filing decides whether a program's issuer settings are compatible with the logouts that a list holds.
//
// A logout is stored under a digest of two things: the issuer's name, and the value of a claim such as sub. A program
// with another name or claim computes another digest, and would accept the logged-out token. No node can tell from a
// digest which settings made it. So the list also describes its issuers, in special records that refuse no token.
// These are the recorded issuers. For each issuer name, they give the name under which that issuer stores its logouts
// at present, and the claims that it uses for them.
//
//   - [Check] compares a program with the recorded issuers. Guards, servers, followers and 'rescind config check'
//     use it.
//   - [CheckWrite] checks one write of a program that must not change the recorded issuers.
//   - [Due] returns what a member must store to record its own issuers.
//
// The package does no I/O, and has no clock. Package namekeeper decides when to call it.
//
// # Terms
//
//   - An [Entry] is one issuer in a program's settings. A [Fact] is one recorded value about one issuer name.
//   - A live record is a logout or a ban that has not expired. The records that hold facts never count.
//   - A recorded name is active until a change of the settings gives it up. It is then retired.
//   - The [Rows] are the settings that members have written to the table rescind_settings. Only a list in a database
//     has them. Unlike facts, they have the text of each name and claim.
//   - The default name is recordfmt.GuardIssuer. A guard whose settings name no issuer uses it, unless that guard
//     adopts the name of another program.
//
// # What the rule refuses
//
//   - The program lacks a name of its issuer that has live records, or moves an alias or allow-no-iss to another
//     issuer.
//   - It runs beside other members, and lacks its issuer's current name.
//   - It has only issuers that the list does not know, or has retired.
//   - It is a member, adds an issuer, and lacks another that has live records.
//   - It changes or removes a claim that live records depend on, or that another running member may use for a logout.
//
// A follower must also match its parent's issuers, even before the first logout. For a name that is not recorded, the
// row that an earlier release has left in rescind_settings counts instead; see [List.CompletedBy].
//
// docs/library/names.md lists the mistakes that look like correct set-ups.
package filing
