//go:build ignore

// This file extends logins.go for the releases that have package guard/followguard. A login service with
// PostgreSQL bans one user before a follower connects, and another one afterwards. A proxy between the two services
// notes their frames.
//
// The zip file gets the entry feed.json, which holds the type feed.
package main

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"io"
	"math/big"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"rescind/follow"
	"rescind/follow/stream"
	"rescind/guard/auto"
	"rescind/guard/followguard"
	derivation "rescind/internal/protocol/keys"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

// feed is one connection between a parent and a follower.
type feed struct {
	FollowerKey string // This is the follower's RESCIND_FOLLOW_KEY.
	Frames      []frame

	mu sync.Mutex // mu guards Frames.
}

type frame struct {
	At         time.Time
	FromParent bool
	Bytes      []byte
}

func init() {
	slowRecorders = append(slowRecorders, func(dir string) {
		time.Sleep(30 * time.Second) // By then the other recorders only wait, and cannot make the parent late.
		recordFeed(dir)
	})
}

func recordFeed(dir string) {
	_, cfg, stop := startApplicationDatabase(sqltest.Postgres, "pgx")
	defer stop()
	address := must(proc.FreeAddr())
	cfg.Getenv = environment(map[string]string{
		"RESCIND_CLUSTER_KEY":   base64.StdEncoding.EncodeToString(clusterKey),
		"RESCIND_GOSSIP_OFF":    "true",
		"RESCIND_FOLLOW_LISTEN": address,
	})
	parent := must(auto.Open(ctx, cfg))
	defer parent.Close()
	check(parent.Suspend(ctx, "banned before"))

	keys := stream.DeriveKeys(clusterKey, "rescind")
	recorded := &feed{FollowerKey: keys.FollowerText()}
	listener := listenAsParent(keys)
	var proxy sync.WaitGroup
	proxy.Go(func() {
		fromFollower := must(listener.Accept())
		check(listener.Close()) // The recording has one connection.
		recorded.relay(fromFollower, must(must(stream.NewDialer([]string{address}, keys)).Dial(ctx)))
	})

	cfg.DB = nil
	cfg.Getenv = environment(map[string]string{
		"RESCIND_CLUSTER_FOLLOW": listener.Addr().String(),
		"RESCIND_FOLLOW_KEY":     recorded.FollowerKey,
	})
	opening, cancel := context.WithTimeout(ctx, time.Minute) // A follower that loses the connection finds no second one.
	defer cancel()
	follower := must(followguard.Open(opening, cfg))
	time.Sleep(3 * time.Second) // The parent's first reads for a new follower give no lease.
	check(parent.Suspend(ctx, "banned later"))
	time.Sleep(time.Second)
	check(follower.Close())

	proxy.Wait()
	writeFile(filepath.Join(dir, "feed.json"), must(json.Marshal(recorded)))
}

func environment(values map[string]string) func(string) string {
	return func(name string) string { return values[name] }
}

// listenAsParent returns a listener that followers take for a parent. A relay's key ends with the parents' seed.
// The certificate also carries a check value of the digests' key.
func listenAsParent(keys stream.Keys) net.Listener {
	_, encoded, _ := strings.Cut(keys.RelayText(), ":")
	decoded := must(base64.StdEncoding.DecodeString(encoded))
	key := ed25519.NewKeyFromSeed(decoded[len(decoded)-ed25519.SeedSize:])

	checkValue := derivation.Derive(keys.Digests[:], "feed certificate")
	template := &x509.Certificate{SerialNumber: big.NewInt(1), SubjectKeyId: checkValue[:8]}
	certificate := must(x509.CreateCertificate(nil, template, template, key.Public(), key))
	return must(tls.Listen("tcp", "127.0.0.1:0", &tls.Config{
		MinVersion:   tls.VersionTLS13,
		NextProtos:   []string{"rescind-feed"},
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}},
	}))
}

// relay passes frames in both directions, until the follower hangs up.
func (f *feed) relay(follower net.Conn, parent *stream.Conn) {
	var downstream sync.WaitGroup
	defer downstream.Wait()
	defer parent.Close()

	downstream.Go(func() {
		for {
			received, err := parent.Receive()
			if err != nil {
				return
			}
			encoded := follow.Append(nil, received)
			f.note(frame{FromParent: true, Bytes: encoded})
			prefix := binary.BigEndian.AppendUint32(nil, uint32(len(encoded)))
			if _, err := follower.Write(append(prefix, encoded...)); err != nil {
				return
			}
		}
	})

	for {
		var length uint32
		if binary.Read(follower, binary.BigEndian, &length) != nil {
			return
		}
		encoded := make([]byte, length)
		must(io.ReadFull(follower, encoded))
		f.note(frame{Bytes: encoded})
		check(parent.Send(must(follow.Decode(encoded))))
	}
}

func (f *feed) note(passing frame) {
	f.mu.Lock()
	defer f.mu.Unlock()
	passing.At = time.Now()
	f.Frames = append(f.Frames, passing)
}
