// Package bans tests that a ban reaches an application's users, whatever the issuer names of the programs on its list.
//
//	go test -C e2e -count=1 ./bans                          # all tests, and a part of the matrix on PostgreSQL
//	go test -C e2e -count=1 ./bans -bans.all                # all set-ups, on PostgreSQL and MariaDB
//	go test -C e2e -count=1 ./bans -bans.all -bans.update   # rewrite the files in testdata
//
// What runs the last release needs -bans.previous, which ".ci/nightly bans" passes.
//
// The matrix combines an API, a second program on the same list, and the entrances at which a ban is made and lifted.
// A program is refused at its start, or else each of its calls works or fails. A false success fails the test, unless
// no program can tell the set-up from a correct one; see brokenPromise. The files in testdata hold each result, so a
// change of behaviour shows in their diff. Each file begins with its legend.
//
// setups_test.go has the dimensions, programs_test.go starts a set-up, and entrances_test.go sends the requests.
// cells_test.go plays and judges the cells, and golden_test.go writes their results. The other files test one set-up
// at a time.
package bans
