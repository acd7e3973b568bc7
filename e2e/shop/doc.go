// Package shop runs the programs of examples/services under traffic and faults. Two login replicas stand behind one
// address of HAProxy. They, their database and each follower have a network namespace without a route out. The tests
// need root, and run on PostgreSQL, and on MariaDB or MySQL:
//
//	go test -C e2e -count=1 ./shop -v -faults short              # a few random faults, with strict checks
//	go test -C e2e -count=1 ./shop -v -faults long -timeout 1h   # all but the soak
//	go test -C e2e -count=1 ./shop -v -faults long -timeout 3h -run Soak -shop.soak 2h
//
// These are the tests:
//
//	TestSickLoginReplica      one replica hangs, loses its packets or its database, or is killed
//	TestKeyRotation           the cluster key changes, as docs/library/changes.md describes
//	TestStrictRollingRestart  both replicas restart in turn, and no strict check gets 503
//	TestRandomFaults          no logged-out token passes a strict check, whatever fails
//	TestSoak                  memory, goroutines, files, connections and rows stay flat
//
// The tests run one after another, because each starts nine servers. TestStrictRollingRestart and TestSoak need a
// machine that is not overloaded, because a check waits for only about a second.
package shop
