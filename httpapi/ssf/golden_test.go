package ssf

import (
	"log/slog"
	"testing"
	"time"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// TestGoldenOutbox: an event that waited when an earlier release stopped is delivered.
func TestGoldenOutbox(t *testing.T) {
	with := func(t *testing.T, dir string, use func(*Transmitter)) {
		log, err := OpenLog(dir, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		defer log.Close()
		tx := startTransmitter(t, log, nil, nil, pollBy("b"))
		defer tx.Close()
		use(tx)
	}
	fixtures.GoldenStored(t, func(t *testing.T, dir string) {
		with(t, dir, func(tx *Transmitter) {
			alice := rescind.Revocation{Key: rescind.Key{Scope: rescind.ScopeSub, Issuer: idp, ID: "alice"}}
			now := time.Now() // the transmitter has no other clock, so the sample must outlive the project
			tx.Announce(alice, rescind.Receipt{IssuedBefore: now, ExpiresAt: now.AddDate(100, 0, 0)}, Origin{Txn: "t1"})
		})
	}, func(t *testing.T, dir string) {
		with(t, dir, func(tx *Transmitter) {
			sets := poll(t, tx, "b", `{"returnImmediately":true}`).Sets
			if len(sets) != 1 {
				t.Errorf("%d events wait, want 1", len(sets))
			}
			for jti, raw := range sets {
				c := plainClaims(t, raw)
				if c.SubID.Sub != "alice" || c.Txn != "t1" || c.Jti != jti || len(c.Events) != 1 {
					t.Errorf("the event is delivered as %+v", c)
				}
			}
		})
	})
}
