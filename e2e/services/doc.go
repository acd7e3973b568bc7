// Package services tests several services as real processes: a login service with a database, and services that follow
// it. After a logout, a ban or a role change has returned, the next request must get 401 in each of them.
//
//	go test -C e2e -count=1 ./services                 # the short scenarios, on PostgreSQL
//	go test -C e2e -count=1 ./services -services.long  # all scenarios, also on MySQL or MariaDB
//
// The short scenarios share a busy machine with other tests, so they excuse a follower that admits an expired lease.
// With -services.long, the judge excuses nothing. Package shop tests the faults of the network.
package services
