// Package feed lets programs in any language keep a cluster's revocations in their own memory by polling for changes
// over HTTP. This comment specifies the protocol for the authors of readers, together with two files:
// docs/reference/digests.json defines the digest of a name under the key D, and docs/reference/tokens.json defines how
// to parse claims. Both have test vectors. examples/feed has a complete reader.
//
// This package is not for applications, which use [rescind/guard].
//
// # Requests
//
// The key from "rescind keys follower" is a name, a colon and 96 bytes in Base64: D (32 bytes), C (32) and a public
// key. The reader token is 32 bytes of HKDF-SHA256 of C, with no salt and the info "rescind key 1 feed reader", in
// unpadded base64url.
//
//	GET /v1/feed?after=<cursor>&wait=250ms
//	Authorization: Bearer <reader token>
//
// Omit "after" to get everything, and to switch clusters, as after a restore. If nothing is new, the node waits for up
// to "wait", at most 30s. The response has these headers:
//
//   - Rescind-After is the next cursor, valid at every node of this cluster.
//   - Rescind-Bound is the node's staleness bound in seconds, absent if unknown.
//   - Rescind-Forget lets you drop the records that expire before this time. If it is absent, keep all.
//   - Rescind-Max-Lifetime is tokens.max-lifetime in seconds. If it is absent, keep your last value.
//
// After a 400, the cursor is invalid, so ask without it. A 401 means a wrong token, and a 501 a node without
// follow.listen. After a 503, ask another node or wait for Retry-After: the node is unready, busy or in another
// cluster, or has legacy records.
//
// # Records
//
// The body is a series of 32-byte records: a digest of 16 bytes, then issued_before and expires_at with 8 bytes each.
// Numbers are big-endian, and times are milliseconds since 1970.
//
// The last record has the digest 0, and the number of preceding records as its issued_before. If that record is
// missing, discard the response and repeat the request. You have 30 seconds to read each 512 KiB, and 15 minutes in
// all.
//
// The body has every record that a check below looks up, so one logout may bring several. It lacks Rescind's own
// records, except the list's start time and its raises. A response may have no records, even before "wait" has passed.
//
// Keep one record for each digest. Merge two by taking the later value of each time, so that order and repetition do
// not matter.
//
// After a full read, ask the same node next. Another node resends everything if over 131,072 revocations have arrived
// since that read began.
//
// # Staleness
//
// Before each request, note the time on a monotonic clock such as CLOCK_BOOTTIME. After merging the response, you hold
// everything that was acknowledged before that time minus Rescind-Bound. Keep the latest such time. Add a thousandth to
// your staleness for clock drift. A longer wait delays no revocation, but weakens this bound.
//
// A node that is cut off keeps serving the feed, even while it refuses checks. If its bound is missing or above 2
// seconds, send HEAD with your cursor to every node, at most once a second. Move to the node with the smallest bound if
// that gains over a second.
//
// Treat "not revoked" as "unknown" until you have read a complete response with a bound. If that bound is above 2
// seconds, first read from a fresher node, if there is one. A node that answers 503 may be fresher but busy, so retry
// it for 30 seconds.
//
// # Checks
//
// First verify the token's signature, exp, iss and aud. For an encrypted token, check the signed token inside. Refuse
// refresh tokens. Refuse a token whose exp plus refresh-window is more than Rescind-Max-Lifetime after its iat; for
// this rule, an absent time counts as now.
//
// The feed does not carry issuer settings. Give your reader the nodes' settings that concern claims, with any preset
// written out, and the URLs of the lists in publish-status. tokens.json has the rules for aliases, lenient claims and
// corrections of iat. For the nodes' own issuer.url, auth-time is true. Other issuers' status lists are not in the
// feed.
//
// The session, subject and client are the claims that those settings name. If a setting or its claim is absent or
// null, they are sid, sub, and client_id or else azp. The prefix is the subject-prefix-claim, with "%" and ":" as
// %25 and %3A. Where one of these four settings lists several claims, as "id or userId" does, take the first that is
// present and not null.
//
// The time of issue is iat. If the token has auth_time, and auth-time is not false, it is min(iat, max(auth_time,
// urn:rescind:session_iat)). With issued-at-precision, a nonzero multiple of the precision first becomes the last
// millisecond of its interval: with 1s, 5,000 becomes 5,999. With 1ms, auth_time has the precision 1s unless auth-time
// is true.
//
// A token of package sessions has iat and urn:rescind:login, a positive integer of milliseconds. Whatever the settings,
// its time of issue is the earlier of that claim and iat plus 999 ms, and issued-at-offset does not apply to it. A
// reader that skips this rule refuses the session that follows a change of the password.
//
// Refuse a token whose iat is before the list's start time, which is the later of two times. Both are in records of the
// scope jti and the issuer urn:rescind:retired-key, and either record may be absent. One time is the issued_before of
// "list start". The other is 2^43 minus the issued_before of "list creation". A start time of 1 refuses no token. A
// token without a time of issue counts as issued Rescind-Max-Lifetime before its exp.
//
// The same scope and issuer may have the records "lifetime raise 0", "lifetime raise 1" and so on, without gaps. Refuse
// a token whose iat is before such a record's issued_before, if it lives longer than that record's expiry minus 2^42.
//
// # Names
//
// Look up every name below whose value is present. A reader that omits a name accepts revoked tokens. A record covers
// the token if the time of issue is at or before its issued_before.
//
// Look each name up under every issuer name: the entry's issuer, each alias that does not end in /*, and iss. H(x) is
// a NUL, "sha256:", and the SHA-256 of x in unpadded base64url. Each item gives a scope and a value:
//
//   - jti: the claim jti, or H(the token's text before its second dot) if the token has no jti.
//   - sid: the session, and also sid. Without a session, the SHA-256 of the whole token in lower-case hexadecimal,
//     which a renewal gives to the token's successor. For an encrypted token, hash the outer text.
//   - sub: the subject, and also sub.
//   - sub: each of those two after the prefix and a colon, if the token has a prefix.
//   - sub: a colon followed by the subject, and the same for sub, if subject-prefix-claim is set and the token has no
//     prefix. This applies only to a value that itself contains a colon.
//   - client_id: the client, and also client_id or else azp.
//   - kid: the kid of the verifying key, or else of the header.
//   - iss: the issuer name.
//   - jti: H(the subject's length in 8 big-endian bytes, the subject, the client), if urn:rescind:client_session is
//     true.
//   - jti: H("logins" NUL subject), compared with auth_time, if auth-time is true and the token has
//     urn:rescind:session_iat.
//   - jti: status.status_list.idx in decimal, with status.status_list.uri as the issuer, if the cluster publishes that
//     list.
//
// In the derived names above and below, use each sub name as the subject, and each client_id name as the client.
//
// # Narrowed records
//
// If the record of the token's jti has the issued_before 253402214400000, look up these names of
// scope jti in its place. A reader that skips this rule refuses all tokens with that jti.
//
//   - H("content" NUL the decoded payload) and H("dated" NUL jti).
//   - H("siblings" NUL jti NUL user), for each user below. If the jti has one byte or equals S, append NUL time NUL
//     "false" to each text, with the time of issue in decimal milliseconds.
//
// S is the subject with its prefix or leading colon. L is the first of these paths that holds an identifier other than
// "0", read as for subject-claim: user_id, userId, userID, UserId, UserID, userid, uid, UID, id, ID, Id, user.id,
// data.id, account_id, username, userName, Username, UserName, user_name, user, and without S also email and Email.
// Skip a value of another form. L is absent if it equals S, or if S is present and subject-claim is set. The users are:
//
//   - S NUL "and" NUL L, S, and L, if both are present. If only one is present: that one, and that one NUL "of a pair".
//   - sub NUL "false", if sub, written as S is, is present and differs from S.
//   - S NUL "true", if the sub names have stand-ins.
//
// # Stand-ins
//
// If the token lacks the claim that session-claim, subject-claim or client-claim names, also look up the
// token's names of that scope under stand-in issuers. Each issuer name has one: "urn:rescind:stand-in:" followed by the
// SHA-256 of the issuer name in unpadded base64url. Do the same with the sub names if only subject-prefix-claim is set
// and the token has no prefix.
//
// # All sessions but one
//
// If auth-time is true, one more rule applies to tokens that have auth_time and the typ at+jwt or
// rt+jwt (in any case, with or without application/). Let E be H("except" NUL subject). The token is revoked if both E
// and one of 32 further names cover it. For i from 0 to 31, that name is E, a dot and the decimal 2i + b. Here b is bit
// i of the SHA-256 of the session (or of the empty string), read little-endian. All these names have the scope jti and
// are compared with auth_time.
//
// # Suspensions
//
// Each sub name has two more digests, which tokens.json specifies. A reader that ignores them accepts a
// suspended user's new tokens. Until a suspension ends, refuse its user's tokens even if they are dated after that end.
// Once your reader checks suspensions, send Rescind-Accept-Suspensions: 1; otherwise nodes report it.
//
// # Legacy records
//
// A cluster with data from release 0.1 holds records under a second digest until they expire. Meanwhile, a request
// without Rescind-Accept-Legacy: 1 gets 503. Send that header only if your reader does the following:
//
//  1. Before merging a response, decode the 32-byte key in Rescind-Legacy-Key, if present, from Base64.
//  2. Look up every name under both its digest and its legacy digest, which digests.json defines.
//  3. Drop the key once you hold no legacy records.
package feed
