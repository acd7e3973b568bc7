package transport

import (
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/natstest"
)

// wantConnectionKept waits until n has tried its new files, and checks that it still has its first connection.
func wantConnectionKept(t *testing.T, n natsNode, log *lockedBuffer) {
	t.Helper()
	fixtures.Eventually(t, "the files are tried", func() bool { return strings.Contains(log.String(), "files changed") })
	s := n.Status()
	if !s.Connected || s.Reconnects > 0 || !strings.Contains(log.String(), "keeping the current connection") {
		t.Fatalf("the node has given up its connection: %+v\n%s", s, log)
	}
}

func awaitReconnection(t *testing.T, n natsNode) {
	t.Helper()
	fixtures.Eventually(t, "the node reconnects", func() bool {
		s := n.Status()
		return s.Reconnects > 0 && s.Connected
	})
}

func awaitFirstProbe(t *testing.T, n natsNode) {
	t.Helper()
	fixtures.Eventually(t, "the subjects work", func() bool { return n.probes.heard[probeOwn].Load() > 0 })
}

func TestNATSKeepsItsConnectionWhileNewCredentialsAreRefused(t *testing.T) {
	t.Parallel()
	for _, d := range natstest.Doors(t, nil) {
		t.Run(d.Name, func(t *testing.T) {
			t.Parallel()
			log := new(lockedBuffer)
			a := startNATS(t, d.URL(), 1, func(c *NATSConfig) {
				c.Login = d.Login
				c.Logger = slog.New(slog.NewTextHandler(log, nil))
			})
			b := startNATS(t, d.URL(), 2, func(c *NATSConfig) { c.Login = d.Login })
			awaitFirstProbe(t, a)
			awaitFirstProbe(t, b)

			d.Write(natstest.Wrong)
			wantConnectionKept(t, a, log)
			a.Broadcast([]byte("logout"))
			b.in.await(t, []byte("logout"))

			d.Write(2)
			d.Accept(2)
			awaitReconnection(t, a)
		})
	}
}

func TestNATSKeepsItsConnectionUntilTheNewUserHasItsPermissions(t *testing.T) {
	t.Parallel()
	deny := &server.SubjectPermission{Deny: []string{">"}}
	for name, lacking := range map[string]*server.Permissions{"subscribe": {Subscribe: deny}, "publish": {Publish: deny}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			oldKey, oldSeed := newNKey(t)
			newKey, newSeed := newNKey(t)
			url, reload := reloadableServer(t)
			grant := func(p *server.Permissions) {
				reload(func(o *server.Options) {
					o.Nkeys = []*server.NkeyUser{{Nkey: oldKey}, {Nkey: newKey, Permissions: p}}
				})
			}
			grant(lacking)

			file := filepath.Join(t.TempDir(), "user.nk")
			fixtures.ReplaceFile(t, file, oldSeed)
			log := new(lockedBuffer)
			n := startNATS(t, strings.Replace(url, "node:secret@", "", 1), 1, func(c *NATSConfig) {
				c.Login.NKeyFile = file
				c.Logger = slog.New(slog.NewTextHandler(log, nil))
			})
			awaitFirstProbe(t, n)

			fixtures.ReplaceFile(t, file, newSeed)
			wantConnectionKept(t, n, log)
			if err := n.probe(t.Context()); err != nil {
				t.Errorf("the self-test blames the working connection: %v", err)
			}
			grant(nil)
			awaitReconnection(t, n)
		})
	}
}

func newNKey(t *testing.T) (public, seed string) {
	user, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	public, _ = user.PublicKey()
	secret, _ := user.Seed()
	return public, string(secret)
}

// The proxy ends the connection, and then each new one, as Docker's does while its server restarts.
func TestNATSGuessesNoCauseForARestart(t *testing.T) {
	t.Parallel()
	proxy := natstest.NewLink(t, strings.TrimPrefix(startServer(t, "127.0.0.1:0").ClientURL(), "nats://"))
	log := new(lockedBuffer)
	n := startNATS(t, proxy.Addr(), 1, func(c *NATSConfig) { c.Logger = slog.New(slog.NewTextHandler(log, nil)) })
	awaitFirstProbe(t, n)

	proxy.Break()
	fixtures.Eventually(t, "an attempt fails", func() bool { return strings.Contains(log.String(), "connection error") })
	if text := log.String() + n.Status().LastError; strings.Contains(text, "max_connections") {
		t.Error(text)
	}
}

// The log's rate limit holds the latest error back, so it could follow the line that says that all is well.
func TestNATSLogsNoOldErrorAfterItHasReconnected(t *testing.T) {
	t.Parallel()
	proxy := natstest.NewLink(t, strings.TrimPrefix(startServer(t, "127.0.0.1:0").ClientURL(), "nats://"))
	log := new(lockedBuffer)
	n := startNATS(t, proxy.Addr(), 1, func(c *NATSConfig) { c.Logger = slog.New(slog.NewTextHandler(log, nil)) })
	awaitFirstProbe(t, n)

	proxy.Break()
	fixtures.Eventually(t, "several attempts fail", func() bool { return n.Status().Errors > 3 })
	proxy.Restore()
	awaitReconnection(t, n)

	before := len(log.String())
	n.logLimiter.Flush(time.Now().Add(time.Hour))
	if late := log.String()[before:]; strings.Contains(late, "connection error") {
		t.Error(late)
	}
}

func TestNATSNamesHandshakeFirst(t *testing.T) {
	t.Parallel()
	d := natstest.CertDoor(t, func(o *server.Options) { o.TLSHandshakeFirst = true })
	n := startNATS(t, d.URL(), 1, func(c *NATSConfig) { c.Login = d.Login })
	fixtures.Eventually(t, "an attempt fails", func() bool { return n.Status().LastError != "" })
	if why := n.Status().LastError; !strings.Contains(why, "handshake_first: auto") {
		t.Error(why)
	}

	auto := natstest.CertDoor(t, func(o *server.Options) {
		o.TLSHandshakeFirst = true
		o.TLSHandshakeFirstFallback = server.DEFAULT_TLS_HANDSHAKE_FIRST_FALLBACK_DELAY
	})
	awaitFirstProbe(t, startNATS(t, auto.URL(), 1, func(c *NATSConfig) { c.Login = auto.Login }))
}

func TestNATSStartsAndClosesWithoutWaitingForEachServer(t *testing.T) {
	t.Parallel()
	const servers = 10
	var dials atomic.Int64
	var silent []string
	for range servers {
		silent = append(silent, impostor(t, func(conn net.Conn) {
			dials.Add(1)
			io.Copy(io.Discard, conn)
		}))
	}

	cfg := NATSConfig{Cluster: "prod", URL: strings.Join(silent, ","), Handler: newInbox().handle, Logger: quiet}
	n, err := NewNATS(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if n.Send(2, []byte("x")) || n.Status().Connected || n.Survey(t.Context()) == nil {
		t.Error("the transport claims to have a connection")
	}
	if err := closeNow(n); err != nil || dials.Load() >= servers {
		t.Errorf("the start and the stop have waited for %d servers: %v", dials.Load(), err)
	}
}

// The NATS client calls its handlers asynchronously, so it may have reconnected before it reports the loss.
func TestLinkNoticesAReconnectionThatItNeverSawDown(t *testing.T) {
	t.Parallel()
	conn, err := nats.Connect(startServer(t, "127.0.0.1:0").ClientURL())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	const longAgo = 1
	var l link
	countsAsNew := func() bool {
		l.upSince.Store(longAgo)
		l.refresh(conn)
		return l.upSince.Load() != longAgo
	}
	l.refresh(conn)

	if err := conn.ForceReconnect(); err != nil {
		t.Fatal(err)
	}
	fixtures.Eventually(t, "the client reconnects", func() bool {
		return conn.Stats().Reconnects > 0 && conn.IsConnected()
	})
	if !countsAsNew() {
		t.Error("the new connection has the age of the old one")
	}
	if countsAsNew() {
		t.Error("the same connection counts as new twice")
	}
}
