package cluster

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"rescind"
)

// This file gives a databaseWorld NATS in place of gossip.

var worldKey = bytes.Repeat([]byte("the key of a world "), 2)[:32]

type worldNATS struct {
	*virtualNATSServer
	isDown bool
}

// useNATS must precede the first replica.
func (w *databaseWorld) useNATS() {
	w.note("NATS is the only transport")
	w.nats = &worldNATS{virtualNATSServer: startVirtualNATS("127.0.0.1:0")}
	w.t.Cleanup(func() { w.nats.Shutdown() })
}

// restartNATS stops the server for the time d. It returns with another ID.
func (w *databaseWorld) restartNATS(d time.Duration) {
	w.t.Helper()
	w.note("NATS stops")
	w.nats.Shutdown()
	w.nats.isDown = true
	w.oracle.observe()
	w.pass(d)

	w.note("NATS starts")
	w.nats = &worldNATS{virtualNATSServer: startVirtualNATS(strings.TrimPrefix(w.nats.ClientURL(), "nats://"))}
}

func (w *databaseWorld) openInMemory() *Node {
	w.note("a replica in memory holds a list")
	return openReplica(w.t, Config{Name: "old", NATS: &NATS{URL: w.nats.ClientURL()}, Key: worldKey})
}

// takeOver starts the world's first replica beside one in memory, whose list it must continue. The new replica stalls
// for a while, as in startAndStall.
func (w *databaseWorld) takeOver(hasLoaded bool, stall time.Duration) {
	w.t.Helper()
	old := w.openInMemory()
	history := makeHistory(w.t, old)

	r := w.awaitReady(w.startAndStall(hasLoaded, stall))
	history.check(w.t, r.node)
	old.Close()
	w.pass(repairedWithin)
}

func TestAStalledStartTakesTheListOver(t *testing.T) {
	t.Parallel()
	for _, hasLoaded := range []bool{false, true} {
		runInVirtualTime(t, fmt.Sprint("loaded: ", hasLoaded), func(t *testing.T) {
			w := newDatabaseWorld(t, 0)
			w.useNATS()
			w.takeOver(hasLoaded, 12*time.Second)
		})
	}
}

// The new replica takes the old one's heartbeats for replays, unless it asks for an echo.
func TestAStartWithAWrongClockStartsNoSecondList(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newDatabaseWorld(t, 0)
		w.useNATS()
		old := w.openInMemory()
		history := makeHistory(t, old)

		r := w.startWithClock("", 2*time.Minute)
		wantThroughout(t, 2*pastTheLimit, rescind.Valid, old)
		staysUnready(t, "clock", r.node)
		w.setClock(r, 0)
		history.check(t, r.node)
	})
}

func TestAStalledStartWithoutPeersBecomesReady(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		w := newDatabaseWorld(t, 0)
		w.useNATS()
		w.awaitReady(w.startAndStall(true, 12*time.Second))
	})
}
