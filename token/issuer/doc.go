// Package issuer issues revocable access and refresh tokens without keeping a table of sessions. The application
// authenticates the user and then calls [Issuer.Login].
//
// # What it guarantees
//
//   - A refresh token has one successor. Presenting the token again returns the same
//     successor until that has been used. After that, it ends the session on every node;
//     see [Issuer.Refresh].
//   - A session ends at its absolute expiry, however often it was refreshed. A logout
//     ends it at once. A logout can cover this session ([Issuer.Logout]), all
//     ([Issuer.LogoutAll]), all others ([Issuer.LogoutOthers]), those with the old
//     password ([Issuer.PasswordChanged]), or those that a new login displaces ([Only]).
//   - A one-time token ([Issuer.OneTime]) grants no other access, and is used with
//     token.Verifier.Consume.
//   - Rotating the signing keys logs nobody out; see signing.Rotation.
//
// # What it costs
//
// A live session has no table, because its state is in its tokens. Its refreshes share one record, which holds the
// generation of the last refresh token that was used. While the cluster has nodes that read no such counters, each
// refresh adds one record instead.
//
// # Sources
//
// RFC 6749 section 6 (refreshing), RFC 9700 section 4.14 (rotation and reuse), RFC 9068
// (access tokens).
package issuer
