// Package sqlstore tests everything that keeps data in the application's database, against real PostgreSQL, MariaDB
// and PgBouncer servers: the log, the stored key, both imports, package sessions, each driver, and the commands.
//
// The replicas run inside the test's process, so that a test can reach into them. Package database runs replicas as
// processes, under faults.
package sqlstore
