// Package issuer issues revocable access and refresh tokens without keeping a table of sessions. The application
// authenticates the user and then calls [Issuer.Login]:
//
//	sessions, err := issuer.New(issuer.Config{Issuer: "https://shop.example", Keys: keys, Checker: node, Revoker: node})
//	pair, err := sessions.Login(ctx, "alice", issuer.LoginOptions{})
//	pair, err = sessions.Refresh(ctx, pair.RefreshToken)
//
// keys come from [rescind/token/signing]. To accept the tokens, give a verifier the result of [Issuer.Trust].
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
// generation of the last refresh token that was used. A wrapper that hides the node's counters makes each refresh add
// a record instead; see [Issuer.Refresh].
//
// # Sources
//
// RFC 6749 section 6 (refreshing), RFC 9700 section 4.14 (rotation and reuse), RFC 9068
// (access tokens).
//
// # Why it works this way
//
// The next refresh token's jti is a plain hash of the previous one's, so a retry gets the same successor on any node,
// across key rotations.
//
// A lost response is not theft. By default, a used refresh token returns its successor until the successor is used. The
// stricter rule would log out every user with a sleeping browser tab.
//
// Logouts are dated by the clock that is furthest ahead, and logins by their own. A hybrid logical clock would date
// every token by the fastest clock, and APIs without leeway would refuse them all.
//
// Signing keys carry the time from which they sign. Nodes therefore switch together without talking, and a key is
// published before its first use.
package issuer
