// Package stacks runs the commands of docs/performance/your-logout.md against real login libraries, without Rescind.
//
// Three parties must agree about each set-up: the page's table, the bench, and testdata/truth/steal, which copies a
// login with curl. ".ci/nightly stacks" installs the libraries from npm and Debian, and runs the tests.
//
// To add a stack, write its application in testdata and its requests in testdata/truth. Then add its row and its
// command to the page, and its entry to setups.
package stacks
