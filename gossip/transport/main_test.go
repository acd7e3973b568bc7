package transport

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"

	"go.uber.org/goleak"
)

const patience = fixtures.Patience

// TestMain checks that no goroutine is left. memberlist.Shutdown does not wait
// for a probe under way, which ends by its own time-out: one second, times up
// to eight on a busy machine. goleak's own retries are shorter.
func TestMain(m *testing.M) {
	addressEvery = time.Second
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: dialNameServer}
	fixtures.RunInParallel(16)
	code := m.Run()
	deadline := time.Now().Add(patience)
	for err := goleak.Find(); err != nil && code == 0; err = goleak.Find() {
		if time.Now().After(deadline) {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

// inbox is a handler that stores the messages that it receives.
type inbox chan []byte

func newInbox() inbox { return make(inbox, 1<<14) }

func (in inbox) handle(_ string, msg []byte) {
	select {
	case in <- bytes.Clone(msg):
	default: // a handler must not block
	}
}

// await discards messages until want arrives.
func (in inbox) await(t *testing.T, want []byte) {
	t.Helper()
	timeout := time.After(patience)
	for {
		select {
		case got := <-in:
			if bytes.Equal(got, want) {
				return
			}
		case <-timeout:
			t.Fatalf("message of %d bytes starting %.20q did not arrive", len(want), want)
		}
	}
}

// drain returns what has arrived.
func (in inbox) drain() (all [][]byte) {
	for {
		select {
		case msg := <-in:
			all = append(all, msg)
		default:
			return all
		}
	}
}

type closer interface{ Close(context.Context) error }

func closeNow(c closer) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return c.Close(ctx)
}

var quiet = slog.New(slog.DiscardHandler)

func big(n int) []byte { return bytes.Repeat([]byte("large "), n/6+1)[:n] }
