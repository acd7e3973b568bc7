// Package bans tests that a ban reaches an application's users, and that lifting it lets them in again. It takes every
// combination of an API, a second program on the same list, and the entrances at which a ban is made and lifted.
//
//	go test -C e2e -count=1 ./bans                          # a part, on PostgreSQL
//	go test -C e2e -count=1 ./bans -bans.all                # all set-ups, on PostgreSQL and MariaDB
//	go test -C e2e -count=1 ./bans -bans.all -bans.update   # rewrite the files in testdata
//
// The set-ups with the last release need -bans.previous, which ".ci/nightly bans" passes.
//
// Some set-ups look the same to a program and need opposite results, so not every cell can work. The files in testdata
// therefore hold each cell's result, and a change of behaviour shows in their diff. Each file begins with its legend.
// Some results fail the test whatever those files say, and then no file is rewritten; see brokenPromise.
//
// setups_test.go has the dimensions, programs_test.go starts a set-up, and entrances_test.go sends the requests.
// cells_test.go plays and judges the cells, and golden_test.go writes their results.
package bans
