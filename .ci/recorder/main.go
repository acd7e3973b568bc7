//go:build ignore

// Record makes a released commit write everything that a node stores, and packs it into the zip file that its
// argument names. .ci/compat/record runs it inside the source of that commit.
// Package internal/testing/recorded reads the result, and repeats the key and the tokens of this program.
//
//	recorded-at   the time at which the recording ended, in RFC 3339
//	data/         the data directory of a member with strict one-time tokens
//	buckets/      the store of that member's NATS server
//	backup        that member's backup
//	outbox/       one security event that waits for the receiver "partner"
//	shared-log/   the store of a NATS server with the shared log and the buckets of a member without a disk
//
// For the later releases, the other files add to these.
package main

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/server/ssf"
	"rescind/internal/testing/sqltest"
)

const (
	issuer = "https://issuer.example"

	// lifetime is short on purpose: a test that depends on real time then fails at once, and not years later.
	lifetime = 5 * time.Minute
)

var revoked = []rescind.Key{
	{Scope: rescind.ScopeJTI, Issuer: issuer, ID: "an identifier that is longer than two blocks"},
	{Scope: rescind.ScopeSID, Issuer: issuer, ID: "phone"},
	{Scope: rescind.ScopeSub, Issuer: issuer, ID: "alice"},
	{Scope: rescind.ScopeClientID, Issuer: issuer, ID: "app"},
	{Scope: rescind.ScopeKID, Issuer: issuer, ID: "k1"},
	{Scope: rescind.ScopeIss, Issuer: "https://other.example"},
}

var (
	ctx        = context.Background()
	quiet      = slog.New(slog.DiscardHandler)
	clusterKey = bytes.Repeat([]byte{7}, 32)
)

var partner = ssf.Receiver{
	Name: "partner", Audience: "partner", SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte("partner"))),
}

// slowRecorders wait for minutes, and so run at the same time. The other files add to them.
var slowRecorders []func(dir string)

func main() {
	dir := must(os.MkdirTemp("", "record-"))
	defer os.RemoveAll(dir)

	recordLogins(dir, sqltest.Postgres, "pgx")
	recordLogins(dir, sqltest.MariaDB, "mysql")
	suspensionFiles(dir) // first, so that the later decisions win
	var slow sync.WaitGroup
	for _, record := range slowRecorders {
		slow.Go(func() { record(dir) })
	}
	slow.Wait()
	memoryFiles(dir)
	creationFiles(dir)
	backup := recordMember("disk", filepath.Join(dir, "buckets"), cluster.Config{DataDir: filepath.Join(dir, "data")})
	check(os.WriteFile(filepath.Join(dir, "backup"), backup, 0o600))
	recordMember("shared-log", filepath.Join(dir, "shared-log"), cluster.Config{
		SharedLog: &cluster.SharedLog{MaxBytes: 16 << 20, DangerouslyAssumeSync: true},
	})
	guardFiles(dir)
	recordOutbox(filepath.Join(dir, "outbox"), partner, map[string]ssf.Origin{"alice": {Txn: "t1"}})
	check(os.WriteFile(filepath.Join(dir, "recorded-at"), []byte(time.Now().UTC().Format(time.RFC3339Nano)), 0o600))

	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	check(archive.AddFS(os.DirFS(dir)))
	check(archive.Close())
	check(os.WriteFile(os.Args[1], packed.Bytes(), 0o644))
}

// recordMember runs a member and its NATS server, revokes and consumes tokens, and returns the member's backup.
func recordMember(store, natsDir string, cfg cluster.Config) []byte {
	url, stop := startNATS(natsDir)
	defer stop()
	cfg.NATS = &cluster.NATS{URL: url}
	cfg.OneTime = &cluster.OneTime{DangerouslyAssumeSync: true}
	cfg.RememberLifetime = true
	cfg.ServeStale = true // A disk with NATS is an open cluster.
	node := openMember(cfg)
	recordList(node, store)
	return backUpAndClose(node)
}

func startNATS(dir string) (url string, stop func()) {
	nats := must(server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: -1, JetStream: true, StoreDir: dir, SyncAlways: true, NoSigs: true,
	}))
	nats.Start()
	if !nats.ReadyForConnections(time.Minute) {
		log.Fatal("the NATS server did not start")
	}
	return nats.ClientURL(), func() {
		nats.Shutdown()
		nats.WaitForShutdown()
	}
}

// recordList makes node store every kind of record that the release has.
func recordList(node *cluster.Node, store string) {
	for _, key := range revoked {
		must(node.Revoke(ctx, rescind.Revocation{Key: key}, rescind.AckLocal))
	}
	check(node.Consume(ctx, oneTime("available"), rescind.Available))
	for i := range 10 {
		check(node.Consume(ctx, oneTime(fmt.Sprint("strict ", i)), rescind.Strict))
	}
	suspendAndReinstate(node)
	advanceCounter(node)
	useGuard(node, store)
}

// openMember opens a member. Its name, key and lifetime are those of the recording, unless cfg has others. A new list
// in a store gets no start time, so that tests can tell it from one that an upgrade has replaced.
func openMember(cfg cluster.Config) *cluster.Node {
	if cfg.Memory == nil && cfg.EmptyUntil.IsZero() {
		cfg.EmptyUntil = time.Now().Add(time.Hour)
	}
	cfg.Name = cmp.Or(cfg.Name, "n0")
	if cfg.Key == nil {
		cfg.Key = clusterKey
	}
	cfg.Drivers = drivers.All
	cfg.Logger = quiet
	cfg.MaxLifetime = cmp.Or(cfg.MaxLifetime, lifetime)
	cfg.JoinTimeout = time.Second
	return must(cluster.Open(ctx, cfg))
}

func backUpAndClose(node *cluster.Node) []byte {
	var backup bytes.Buffer
	must(node.Backup(ctx, &backup))
	check(node.Close())
	return backup.Bytes()
}

func oneTime(id string) rescind.Token {
	now := time.Now()
	return rescind.Token{
		Issuer: issuer, ID: id, IssuedAt: rescind.MillisOf(now), ExpiresAt: rescind.MillisOf(now.Add(lifetime)),
	}
}

// recordOutbox leaves the events about each subject waiting. A transmitter has no clock that a test could set, so the
// revocations in the events last for a century.
func recordOutbox(dir string, receiver ssf.Receiver, subjects map[string]ssf.Origin) {
	outbox := must(ssf.OpenLog(dir, quiet))
	transmitter := must(ssf.NewTransmitter(ssf.TransmitterConfig{
		Issuer: "https://rescind.example", Signer: unusedSigner{}, Log: outbox, Logger: quiet,
		Receivers: []ssf.Receiver{receiver},
	}))
	var receipt rescind.Receipt
	setTime(&receipt.IssuedBefore, time.Now())
	setTime(&receipt.ExpiresAt, time.Now().AddDate(100, 0, 0))
	for subject, origin := range subjects {
		key := rescind.Key{Scope: rescind.ScopeSub, Issuer: issuer, ID: subject}
		transmitter.Announce(rescind.Revocation{Key: key}, receipt, origin)
	}
	transmitter.Close()
	check(outbox.Close())
}

// setTime sets a field of a receipt. Release 0.1 has another type there than the later ones.
func setTime(field any, to time.Time) {
	switch field := field.(type) {
	case *rescind.Millis:
		*field = rescind.MillisOf(to)
	case *time.Time:
		*field = to
	}
}

// unusedSigner is never called, because an event is signed when it is delivered.
type unusedSigner struct{ ssf.Signer }

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
