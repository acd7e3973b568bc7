//go:build ignore

// This file extends main.go for the releases that have refresh counters and the store in memory. The data directory,
// the backup and the shared log get a counter with the value 3, and the buckets get the claims of its values.
//
// The zip file gets this entry:
//
//	memory-backup   the backup of a list in memory, which has a start time and the same records as the other backup
package main

import (
	"os"
	"path/filepath"

	"rescind"
	"rescind/cluster"
)

const counterID = rescind.DerivedIDPrefix + "refreshes"

func advanceCounter(node *cluster.Node) {
	key := rescind.Key{Scope: rescind.ScopeSID, Issuer: issuer, ID: counterID}
	for value := rescind.Counter(1); value <= 3; value++ {
		claim := oneTime("refresh")
		claim.Session, claim.IssuedAt = counterID, value.IssuedBefore()
		check(node.Consume(ctx, claim, rescind.Strict))
		must(node.Revoke(ctx, rescind.Revocation{Key: key, Counter: value}, rescind.AckLocal))
	}
}

func memoryFiles(dir string) {
	scratch := must(os.MkdirTemp("", "record-"))
	defer os.RemoveAll(scratch)
	backup := recordMember("memory", scratch, cluster.Config{Memory: &cluster.Memory{}})
	check(os.WriteFile(filepath.Join(dir, "memory-backup"), backup, 0o600))
}
