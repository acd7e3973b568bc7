//go:build ignore

// This file extends main.go for the releases that have suspensions. The data directory, the backup and the shared log
// get these subjects:
//
//	suspended            suspended without an end
//	suspended for a day  suspended until 24 hours after the recording
//	reinstated           suspended and then reinstated
//	reinstated unseen    reinstated by a member that knew of no suspension, which has a stored form of its own
//
// The zip file gets these entries:
//
//	earlier-backup       the backup of an earlier member, in which both reinstated subjects are suspended
//	account-outbox/      the security events of a suspension and of a reinstatement, which wait for "partner"
package main

import (
	"os"
	"path/filepath"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/server/ssf"
)

func suspensionFiles(dir string) {
	scratch := must(os.MkdirTemp("", "record-"))
	defer os.RemoveAll(scratch)
	node := openMember(cluster.Config{DataDir: scratch})
	suspend(node, "reinstated", time.Time{})
	suspend(node, "reinstated unseen", time.Time{})
	check(os.WriteFile(filepath.Join(dir, "earlier-backup"), backUpAndClose(node), 0o600))

	receiver := partner
	receiver.Suspensions = true
	recordOutbox(filepath.Join(dir, "account-outbox"), receiver, map[string]ssf.Origin{
		"suspended": {Txn: "t2", Suspended: true}, "reinstated": {Txn: "t3", Reinstated: true},
	})
}

func suspendAndReinstate(node *cluster.Node) {
	suspend(node, "suspended", time.Time{})
	suspend(node, "suspended for a day", time.Now().Add(24*time.Hour))
	suspend(node, "reinstated", time.Time{})
	for _, subject := range []string{"reinstated", "reinstated unseen"} {
		must(node.Reinstate(ctx, rescind.Reinstatement{Issuer: issuer, Subject: subject}, rescind.AckLocal))
	}
}

func suspend(node *cluster.Node, subject string, until time.Time) {
	must(node.Suspend(ctx, rescind.Suspension{Issuer: issuer, Subject: subject, Until: until}, rescind.AckLocal))
}
