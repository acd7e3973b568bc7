//go:build ignore

// This file extends main.go for the releases that give a new list in a store a start time.
//
// The zip file gets these entries:
//
//	creation/data/         the data directory of such a list
//	creation/shared-log/   the store of a NATS server with the shared log of a second one
//	creation/start.json    the start time of the first list, which the second follows by seconds
package main

import (
	"encoding/json"
	"path/filepath"
	"time"

	"rescind/cluster"
)

func creationFiles(dir string) {
	dir = filepath.Join(dir, "creation")
	longAgo := time.Now().AddDate(-1, 0, 0) // As EmptyUntil, this time has no effect.

	onDisk := openMember(cluster.Config{DataDir: filepath.Join(dir, "data"), EmptyUntil: longAgo})
	writeFile(filepath.Join(dir, "start.json"), must(json.Marshal(onDisk.ListStart())))
	check(onDisk.Close())

	url, stop := startNATS(filepath.Join(dir, "shared-log"))
	defer stop()
	onStream := openMember(cluster.Config{
		NATS:       &cluster.NATS{URL: url},
		SharedLog:  &cluster.SharedLog{MaxBytes: 16 << 20, DangerouslyAssumeSync: true},
		EmptyUntil: longAgo,
	})
	check(onStream.Close())
}
