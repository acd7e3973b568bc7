// Package sessions tests package guard/sessions with real clients and servers: bursts of refreshes in Chromium, the
// promotion of a streaming standby behind PgBouncer, and rollouts, also beside an earlier release.
//
// The replicas run examples/sessions, or bench/internal/sessionapp where a test needs many users or MariaDB. The judge
// hears the answer to each check and to each refresh.
//
//	fleet_test.go    the replicas and their load balancer
//	device_test.go   the client of one session
//	user_test.go     the ways to log out, and users who keep taking them
//	browser_test.go  Chromium, which runs testdata/page.js
package sessions
