package natsconn_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"rescind/internal/network/natsconn"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/natstest"
)

// lastLine is a log that keeps only its latest line.
type lastLine struct{ atomic.Value }

func (l *lastLine) Write(line []byte) (int, error) {
	l.Store(string(line))
	return len(line), nil
}

// The second address leads nowhere, and a reconnection would ordinarily try it first.
func TestLinkMovesOnlyToAServerThatAcceptsItsNewFiles(t *testing.T) {
	t.Parallel()
	nowhere := natstest.NewLink(t, "")
	d := natstest.CredsDoor(t, 0, nil)
	log := new(lastLine)
	link, err := natsconn.Dial(natsconn.Config{
		URL: d.URL() + "," + nowhere.Addr(), Login: d.Login, Logger: slog.New(slog.NewTextHandler(log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer link.Close()
	fixtures.Eventually(t, "it connects", link.Conn().IsConnected)
	before := link.Conn().Stats().Reconnects // This counts the attempts.

	d.Write(natstest.Wrong)
	fixtures.Eventually(t, "the files are tried", func() bool { return log.Load() != nil })
	if line := log.Load().(string); link.Down() != nil || !strings.Contains(line, "keeping the current connection") {
		t.Fatalf("the link has given up its connection: %s", line)
	}

	d.Write(2)
	fixtures.Eventually(t, "it reconnects", func() bool {
		return link.Conn().Stats().Reconnects > before && link.Down() == nil
	})
	if attempts := link.Conn().Stats().Reconnects - before; attempts != 1 {
		t.Errorf("the link has needed %d attempts", attempts)
	}
}

// Files that stayed new until the NATS client begins to redial could cause a second reconnection.
func TestRenewalNotesTheFilesBeforeTheRedial(t *testing.T) {
	t.Parallel()
	d := natstest.CredsDoor(t, 0, nil)
	dialer := natsconn.Dialer{URL: d.URL(), Login: d.Login}
	conn, err := dialer.Connect(t.Context(), func(*nats.Conn) {})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fixtures.Eventually(t, "it connects", conn.IsConnected)

	var wereNew atomic.Pointer[bool]
	conn.Opts.ReconnectToServerCB = func([]nats.Server, nats.ServerInfo) (*nats.Server, time.Duration) {
		wereNew.Store(new(dialer.HasNewFiles()))
		return nil, 0
	}
	d.Write(2)

	var renewing sync.WaitGroup
	t.Cleanup(renewing.Wait)
	renewing.Go(func() {
		dialer.KeepRenewing(t.Context(), natsconn.Renewal{
			IsWorking:   conn.IsConnected,
			UseSubjects: func(*nats.Conn) error { return nil },
			Logger:      slog.New(slog.DiscardHandler),
		})
	})

	fixtures.Eventually(t, "it redials", func() bool { return wereNew.Load() != nil })
	if *wereNew.Load() {
		t.Error("the files are still new when the redial begins")
	}
}

func TestAServerInProcessReplacesTheURL(t *testing.T) {
	t.Parallel()
	s, err := server.NewServer(&server.Options{DontListen: true, NoLog: true, NoSigs: true})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	defer s.Shutdown()

	dialer := natsconn.Dialer{URL: natstest.NewLink(t, "").Addr(), InProcess: s}
	_, hangUp, err := dialer.ConnectOnce(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	hangUp()
}

func TestEndOfTheContextInterruptsAHandshake(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error, 1)
	go func() {
		dialer := natsconn.Dialer{URL: silent.Addr().String()}
		_, _, err := dialer.ConnectOnce(ctx)
		result <- err
	}()
	conn, err := silent.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.Write([]byte("INFO {}\r\n"))
	conn.Read(make([]byte, 1)) // The client has sent its login, and waits for the answer.

	cancel()
	if err := <-result; !errors.Is(err, net.ErrClosed) {
		t.Errorf("the handshake ends with %v", err)
	}
}

func TestSeveralRedialsFitIntoALogout(t *testing.T) {
	var paused time.Duration
	for pass := 1; pass <= 3; pass++ {
		paused += natsconn.RedialDelay(pass, 2*time.Second)
	}
	if paused > 150*time.Millisecond {
		t.Errorf("three attempts pause for %v", paused)
	}
}
