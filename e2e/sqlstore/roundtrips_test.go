package sqlstore

import (
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/go-sql-driver/mysql"

	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// wiretap records what a pool sends to MySQL. The driver awaits an answer to each packet, so it also shows the round
// trips that the driver adds, as for a prepared statement.
type wiretap struct {
	mu      sync.Mutex
	packets []string
}

type tappedConn struct {
	net.Conn
	tap *wiretap
}

func (c tappedConn) Write(packet []byte) (int, error) {
	c.tap.add(string(packet))
	return c.Conn.Write(packet)
}

func (w *wiretap) add(packet string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.packets = append(w.packets, packet)
}

// take returns the packets since the previous call.
func (w *wiretap) take() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	packets := w.packets
	w.packets = nil
	return packets
}

// tappedPool returns a pool with the driver's default settings.
func tappedPool(t *testing.T, d *sqltest.Database) (*sql.DB, *wiretap) {
	tap := new(wiretap)
	cfg := must(mysql.ParseDSN(d.DSN()))(t)
	cfg.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return tappedConn{Conn: conn, tap: tap}, nil
	}
	return closing(t, sql.OpenDB(must(mysql.NewConnector(cfg))(t))), tap
}

// A logout appends its record, and then lists the replicas, whose acknowledgements arrive meanwhile. Routine statements
// fall into some logouts, so the test judges the median.
func TestAppendAndListingAreTheOnlyRoundTrips(t *testing.T) {
	t.Parallel()
	for name, competitors := range map[string]int{"alone": 0, "beside busy replicas": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := sqltest.New(t, sqltest.MariaDB)
			db, tap := tappedPool(t, d)
			r := must(tryOpen(t, db, withGossip()))(t)
			others := openTogether(t, d, competitors, withGossip())
			fixtures.Eventually(t, "all replicas acknowledge a logout", func() bool {
				return len(r.revoke(t, rand.Text()).Acknowledged) == competitors // A repeat may get its earlier receipt.
			})
			defer competeForLog(t, others...)()

			const logouts = 41
			var sent [][]string
			for i := range logouts {
				tap.take()
				r.revoke(t, fmt.Sprint("counted-", i))
				sent = append(sent, slices.DeleteFunc(tap.take(), readsTheTail))
			}
			slices.SortFunc(sent, func(a, b []string) int { return len(a) - len(b) })
			if median := sent[logouts/2]; len(median) > 2 || !slices.ContainsFunc(median, isAppend) {
				t.Errorf("the median logout takes %d round trips, want an append and a listing:\n%q", len(median), median)
			}
		})
	}
}

// readsTheTail reports whether a packet is the read that a replica repeats by the clock.
func readsTheTail(packet string) bool { return strings.Contains(packet, "seq, id, CASE WHEN") }
