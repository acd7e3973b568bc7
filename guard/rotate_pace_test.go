package guard_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

// withAndWithoutRetries runs test on a virtual clock, once for each value of Config.RetryUntilUsed.
func withAndWithoutRetries(t *testing.T, test func(*testing.T, guard.Config)) {
	for _, retry := range []bool{false, true} {
		t.Run(fmt.Sprint("RetryUntilUsed ", retry), func(t *testing.T) {
			log := captureLog(t)
			synctest.Test(t, func(t *testing.T) { test(t, guard.Config{RetryUntilUsed: retry}) })
			wantLogged(t, log, 0, "level=ERROR")
			wantLogged(t, log, 0, "costs a record")
		})
	}
}

func TestClientsThatRefreshAfter50SecondsDoNotFillTheList(t *testing.T) {
	const devices = 25
	withAndWithoutRetries(t, func(t *testing.T, cfg guard.Config) {
		node := must(cluster.Open(t.Context(), cluster.Config{
			Drivers: drivers, Memory: &cluster.Memory{}, MaxRevocations: 400, Logger: slog.Default(),
		}))
		defer node.Close()
		g := newGuard(t, node, cfg)
		issue := func(device int) string { return refreshToken(fmt.Sprint("s", device), claims{"sub": device}) }

		var held, used, usedBefore [devices]string
		for device := range devices {
			held[device] = issue(device)
		}
		for range 40 {
			time.Sleep(50 * time.Second)
			usedBefore = used
			used = held
			for device := range devices {
				wantErr(t, errOf(g.Rotate(t.Context(), held[device])), nil)
				held[device] = issue(device)
			}
		}

		if n := records(g); n != 2*devices {
			t.Errorf("%d sessions take %d records", devices, n)
		}
		for device := range devices {
			wantErr(t, errOf(g.CheckRefresh(t.Context(), used[device])), token.ErrReused)
			wantErr(t, errOf(g.Rotate(t.Context(), usedBefore[device])), token.ErrReused)
		}
	})
}

// unstoredNode enforces each record, and reports that its store is unreachable.
type unstoredNode struct{ *rescindtest.Node }

func (n unstoredNode) Revoke(ctx context.Context, r rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	if _, err := n.Node.Revoke(ctx, r, ack); err != nil {
		return rescind.Receipt{}, err
	}
	return rescind.Receipt{}, rescind.ErrUnavailable
}

func TestQuickRefreshesPassWhileTheStoreIsUnreachable(t *testing.T) {
	withAndWithoutRetries(t, func(t *testing.T, cfg guard.Config) {
		g := newGuard(t, unstoredNode{rescindtest.NewNode(time.Now)}, cfg)
		for range 60 {
			wantErr(t, errOf(g.Rotate(t.Context(), refreshToken("phone"))), nil)
			time.Sleep(time.Second)
		}
	})
}
