// Package sessions logs users in, refreshes their tokens, lists their devices and applies role changes at once.
//
// The guard needs a database, or in tests a node of [rescind/rescindtest].
//
//	s, err := sessions.New(ctx, g, sessions.Config{MaxPerUser: 5, Claims: currentRoles})
//	mux.Handle("/auth/", http.StripPrefix("/auth", s.Handler()))
//	mux.Handle("GET /me", g.Protect(me))
//
// The application's login route takes these steps:
//
//	options := sessions.From(r) // Call From first, so that a password change meanwhile ends this login.
//	// Check the password here. user is the stored ID, and not the typed name.
//	tokens, err := s.Login(ctx, user, options)
//	s.Respond(w, tokens, err)
//
// [rescind/token.Status] gives the HTTP status of every error. Tokens that the application mints itself keep working
// beside these sessions.
//
// # Guarantees
//
//   - A check reads no row of a session. An access token is an ordinary JWT, which the guard checks in memory.
//   - A session that has ended yields no token that passes. That holds for every way to log out or to suspend a user,
//     at every replica, and also for a refresh or a login that races the logout.
//   - An honest client keeps its session through parallel tabs, lost answers, restarts, an outage of the database and
//     a change of the guard's Secret. It gets 401 from a refresh only if it must log in again.
//   - A stolen refresh token ends its session once it is two rotations old. A session rotates at most once in ten
//     seconds, so a page's burst of refreshes is no theft. A thief who always stays within one rotation of the owner
//     goes unnoticed.
//   - A burst of refreshes does not delay logouts, because sessions leave two connections of the pool to the list.
//   - A dump of the database mints nothing, because it holds only hashes of the refresh tokens.
//   - A live session is one row of the table rescind_sessions. It takes no record in the list of revocations, and no
//     memory beyond a cache of a few megabytes. The package creates the table, and deletes the rows that it does not
//     need.
//
// # How it works
//
// The list says what has ended, and the table says what may be refreshed. A refresh needs the consent of both. Every
// token of a session is dated by its login, so the logout of a user also covers the tokens that are minted later.
package sessions

// Map of the source
//
//	manager.go       the settings, and New
//	login.go         starts a session
//	browser.go       finds the session whose cookie a login replaces
//	failedlogins.go  deletes the rows of logins that have failed
//	refresh.go       rotates a refresh token
//	refreshtoken.go  the format of that token
//	salt.go          what a row remembers of its latest rotation
//	access.go        mints an access token, and forces a refresh
//	claims.go        joins the application's claims with the session's own
//	list.go          decides whether a session is live, and lists those that are
//	timeout.go       decides when a session times out
//	foreign.go       handles the rows of an unknown issuer
//	end.go           ends sessions
//	logout.go        lets the guard's logouts take a refresh token
//	limit.go         ends the sessions that a login displaces
//	crowds.go        spares such a login the reading of hundreds of rows
//	sweep.go         deletes the rows that are not needed
//	tokens.go        the result of a login or a refresh
//	handler.go       the HTTP routes
//	cookie.go        sets, reads and clears the cookie
