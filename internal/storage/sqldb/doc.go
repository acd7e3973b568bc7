// Package sqldb runs statements in an application's PostgreSQL, MySQL or MariaDB database, as a guest. It imports no
// driver, keeps at most one idle connection, changes no session state, and never closes or reconfigures the pool.
//
// It opens connections beside the pool in two cases. A replica keeps one there while the pool is stuck. And while the
// database is silent, statements log in there, so that the pool's places stay free. Those logins belong to the Pools
// that [Open] has returned, and end when the last of them is released.
//
// # Guarantees
//
// A call returns even if the driver does not. It gives the server 2 s for each answer, and up to 8 s after a timeout.
// Time in which the process is frozen counts only towards the wait for a connection. A call whose context has ended
// sends nothing, but a statement that has been sent gets another second, because cancelling it would cost the
// application a connection. If the statement succeeds in that second, so does the call. Otherwise the call returns the
// context's error.
//
// A write that is given up may go on at the server, and keep a connection there. Such writes never outnumber the
// pool's connections, because further ones are held back. A locked row holds back only the writes that name it; see
// [Pool.ExecOnRows].
//
// Connections that a failover has left broken, read-only, silent or without a quorum are removed from the pool. No
// error holds a password.
//
// A query sees every earlier commit, also on Galera and behind a proxy that splits reads from writes. Where it cannot,
// it fails, or [Pool.Lag] says why. Only a former primary that stays writable can mislead queries, until the next
// survey; see topology.go.
//
// # What the caller must do
//
// Each statement runs in a transaction of its own, and is repeated if its connection breaks. It must therefore be safe
// to run twice. After an error, a statement may or may not have taken effect.
//
// A query must have the condition [PostgresIsPrimary] or [MySQLIsPrimary], so that a former primary returns no rows.
// The pool has the primary confirm an empty result. A write that must survive a crash needs [PostgresDurably] and
// [MySQLCommits], or [MySQLCommitsAtPrimary].
//
// # Map of the source
//
//	pool.go         runs statements
//	absence.go      makes sure that an empty result comes from the primary
//	mark.go         asks proxies for the primary, and Galera for current data
//	topology.go     finds out whether the database is a cluster, and whether reads and writes meet one server
//	shared.go       what all users of one *sql.DB share
//	pgxpool.go      finds the size of a pgxpool, and how full it is
//	dialect.go      finds out what the server is, and adapts a statement to it
//	values.go       gives statements the values of the context with which the node was opened
//	arguments.go    passes the arguments of a statement
//	connections.go  borrows connections, and replaces those that a failover has spoiled
//	backlog.go      holds statements back while abandoned ones go on at the server
//	label.go        labels statements, and finds them at the server
//	binlog.go       keeps values out of MySQL's error log, and lets a standby replay a write
//	handover.go     passes connections on during a burst
//	kept.go         keeps one connection for the replicas, in case the application fills the pool
//	crowding.go     keeps that connection beside the pool while the pool is stuck
//	progress.go     finds out whether the pool's connections change hands
//	silence.go      logs in beside the pool while the database does not answer
//	connector.go    opens a connection beside the pool
//	call.go         one use of one connection
//	drivers.go      makes up for what drivers do with a cancelled context and a bad connection
//	errors.go       classifies the drivers' errors
//	tables.go       creates a table
//	restore.go      leaves a missing table to a restore that is running
//	access.go       decides which of PostgreSQL's roles may use the tables
package sqldb
