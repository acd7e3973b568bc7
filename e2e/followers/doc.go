// Package followers tests followers against real members.
//
// This package is not for applications, which use [rescind/guard].
//
// These tests are not in package follower because go mod tidy records the dependencies of an imported package's
// tests. There, they would add Pebble, memberlist and NATS to the go.sum of every program that only follows.
package followers
