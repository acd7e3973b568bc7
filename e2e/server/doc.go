// Package server tests the command rescind as operators and other services use it. The tests that call the command
// within their own process are in cmd/node.
//
// A test of a cluster uses type cluster, which is a site of "rescind serve". A test that is about the command line or
// about single settings uses a workspace, which is an operator's directory.
//
// Some tests need a flag:
//
//	-drills     the drills, which follow docs/reference/upgrade.md, keys.md and backup.md under load; see .ci/step drills
//	-blacklist  the commands of docs/server/import-blacklist.md, beside Redis and PostgreSQL; see .ci/step blacklist
package server
