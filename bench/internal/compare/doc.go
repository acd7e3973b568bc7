// Package compare measures Rescind beside its alternatives in the same run. Each alternative is configured as its own
// documentation recommends.
//
//   - bench compare ([Run]) compares ways to refuse logged-out tokens: speed, correctness, and behaviour while the
//     store is down. It begins with the cost of a check, and of a whole request, by the number of active tokens,
//     and with PostgreSQL as the store.
//   - bench replicas ([Replicas]) follows a logout through API replicas that are separate processes and have no disks,
//     for Rescind's memory store and for Redis. It also measures the next request after a logout, packet loss,
//     idle replicas, a killed process, and joining. Further trials use PostgreSQL as the store, beside a
//     blacklist table, or a large fleet beside one of another build.
//   - bench services ([Services]) compares followers of a login service with a Redis look-up and a NATS KV watch: the
//     next request after a logout, and a check. It also measures what followers cost the network and the database.
//   - bench contention ([Contention]) lets replicas log out at a high rate into one MariaDB or PostgreSQL, beside
//     plain inserts into a blacklist table. It fails on a deadlock or a failed logout.
//   - bench imports ([Imports]) compares auto, gossipguard and sqlguard on one PostgreSQL: a check, a start, a logout.
//   - bench size ([Size]) compares what those packages add to a program.
//   - bench fleet ([Fleet]) follows a logout from one API node through the servers to all other API nodes, for Rescind,
//     Redis and NATS. It also counts what each system loses when a server or a connection fails.
//   - bench sessions ([Sessions]) compares the requests, logins, refreshes and lists of package guard/sessions with
//     a hand-written table in PostgreSQL or MariaDB.
//   - bench issuer ([Issuer]) compares the logins, refreshes and logouts of package token/issuer with sessions in
//     PostgreSQL and Redis.
//   - bench front ([Front]) compares /v1/check over HTTP with nginx, and with golang-jwt and Redis.
package compare
