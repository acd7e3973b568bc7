// Package database tests replicas that keep their logouts in PostgreSQL or MariaDB. Each replica runs site.API.
//
// TestDatabaseFaults gives the replicas and their database a network namespace each, without a route out. It kills and
// freezes replicas, cuts gossip, crashes the database, restores dumps, exhausts pools and locks the log, while the log
// is being compacted and users log out. TestDatabaseFaultsCatchAutoIncrement shows that the judge finds a broken log.
// Both tests need root, and run only with -faults short or long:
//
//	go test -C e2e ./database -v -timeout 1h -run DatabaseFaults -faults long -faults.seed 7 -faults.for 10m
//
// TestDatabaseFaultsGuest compares applications with and without a guard, whose pools a migration tool shares, while
// the database freezes, restarts and fails over. With -faults long, the freeze lasts 100 s.
//
// The tests in machines_test.go check that gossip finds its way on rented machines, and after restarts that overlap.
//
// A seed fixes the faults, but not their timing. A replica states its own staleness with each answer, and measures a
// wait in ticks of its own, which stop while the process does not run. So no verdict depends on the machine's speed.
//
// With -faults long, the tests also play what a database's other users do. Each scenario has a site of its own:
//
//	TestDatabaseFaultsBackup                 a role that can only read dumps the database
//	TestDatabaseFaultsRotatedLogins          the replicas move to another login, and the first one is dropped
//	TestDatabaseFaultsMigrationRole          another role runs the manual's DDL
//	TestDatabaseFaultsPromotion              a MySQL primary crashes, and its real standby takes over
//	TestDatabaseFaultsFailover               pooled connections stay at a former primary, with each driver
//	TestDatabaseFaultsFrozenBetweenRequests  replicas run only during requests, with each driver
//
// These run one after another, and before the random faults. TestDatabaseFaultsFrozenBetweenRequests needs an idle
// machine, because most reads must take under 500 ms.
package database
