package sqllog

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/internal/storage/sqldb"
	"rescind/internal/testing/sqlmodel"
	"rescind/internal/testing/storetest"
)

// withSettings makes a replica record its settings during its start, as a guard does.
func withSettings(n *node) { n.SetSettings(n.world.t.Context(), loginSettings(`{}`)) }

func asVisitor(endsAllTokens bool) func(*node) {
	return func(n *node) {
		n.cfg.Setup = Setup{IsVisitor: true, EndsAllTokens: endsAllTokens}
		n.Log = open(n.cfg, n)
	}
}

func (w *world) startWith(beforeLoad ...func(*node)) *node {
	w.t.Helper()
	n, err := w.tryStart(1, beforeLoad...)
	if err != nil {
		w.t.Fatal(err)
	}
	return n
}

func (w *world) wantEmptied(beforeLoad ...func(*node)) {
	w.t.Helper()
	n, err := w.tryStart(1, beforeLoad...)
	n.stop()
	if rows := len(w.dump().Log); !errors.Is(err, errEmptied) || rows > 0 {
		w.t.Errorf("a start on an emptied log returns %v, and leaves %d rows", err, rows)
	}
}

func TestEmptiedLogFailsEveryStartUntilItIsRestored(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.startWith(withSettings)
		logouts := n.commit(records(0, 3))
		n.leave()
		saved := w.dump().Log

		w.change(func() { w.Log = nil })
		w.wantEmptied(withSettings)
		w.wantEmptied()
		w.wantEmptied(asVisitor(false))
		w.change(func() { w.Cluster = sqlmodel.Cluster{} })
		w.wantEmptied()

		w.change(func() { w.Log = saved })
		w.start().wantAll(logouts)
	})
}

func TestOutageHidesNoEmptiedLog(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.startWith(withSettings).leave()
		w.change(func() { w.Log = nil })
		w.wantEmptied(func(n *node) { n.lose = readSettings })
	})
}

func TestEndingAllTokensReopensAnEmptiedLog(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.startWith(withSettings).leave()
		w.change(func() { w.Log = nil })

		command := w.startWith(asVisitor(true))
		if !command.HasGap() {
			t.Error("the command finds no gap, so it would end the tokens of only one issuer")
		}
		ending := command.commit(records(0, 1))
		if err := command.CloseGap(t.Context(), command); err != nil {
			t.Fatal(err)
		}
		command.stop()
		w.start().wantAll(ending)
	})
}

func TestStartWaitsForTheWriteBackOfAnEmptiedLog(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		running := w.startWith(withSettings)
		logouts := running.commit(records(0, 3))
		time.AfterFunc(2*time.Second, running.freeze())
		w.change(func() { w.Log = nil })
		w.start().wantAll(logouts)
	})
}

func TestFirstStartMayCrashAfterAnyStatement(t *testing.T) {
	for statements, hasCrashed := 1, true; hasCrashed; statements++ {
		inWorld(t, func(t *testing.T, w *world) {
			var atCrash sqlmodel.Tables
			first := w.startWith(withSettings, func(n *node) {
				n.after = func(statement) {
					if n.statements == statements {
						atCrash = w.Clone()
					}
				}
			})
			first.stop()
			hasCrashed = first.statements >= statements

			w.restore(atCrash)
			if _, err := w.tryStart(1, withSettings); err != nil {
				t.Errorf("after a crash at statement %d, the next start returns %v", statements, err)
			}
		})
	}
}

// The slow replica reads an empty log, and then the settings that the fast one has recorded meanwhile.
func TestFirstStartsMayRace(t *testing.T) {
	for delay := time.Duration(0); delay < 2*time.Second; delay += 50 * time.Millisecond {
		inWorld(t, func(t *testing.T, w *world) {
			var starts sync.WaitGroup
			defer starts.Wait()
			start := func(latency time.Duration) {
				asFounder := func(n *node) { n.latency, n.cfg.EmptyWait = latency, time.Millisecond }
				if _, err := w.tryStart(1, asFounder, withSettings); err != nil {
					t.Errorf("with a delay of %v, a start returns %v", delay, err)
				}
			}
			starts.Go(func() { start(100 * time.Millisecond) })
			time.Sleep(delay)
			start(time.Millisecond)
		})
	}
}

func TestLogWhoseRecordsHaveExpiredIsNotEmptied(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.startWith(withSettings)
		expiry := rescind.MillisOf(time.Now().Add(time.Hour))
		n.commit([]rescind.Record{storetest.Record(1, expiry)})
		if err := n.Compact(t.Context(), n, expiry.Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
		n.stop()
		if held := w.start().Len(); held != 0 {
			t.Errorf("the compaction has kept %d records", held)
		}
	})
}

// settingsRefused is a database whose table rescind_settings the replica cannot use.
type settingsRefused struct {
	*node
	err error
}

func (d settingsRefused) query(ctx context.Context, s statement, args, columns []any, each func() error) (int, error) {
	if s == readSettings {
		return 0, fmt.Errorf("rescind_settings: %w", d.err)
	}
	return d.node.query(ctx, s, args, columns, each)
}

func TestFirstStartNeedsNoSettings(t *testing.T) {
	for _, err := range []error{sqldb.ErrNoTable, sqldb.ErrRights} {
		inWorld(t, func(t *testing.T, w *world) {
			w.startWith(func(n *node) { n.Log = open(n.cfg, settingsRefused{node: n, err: err}) })
		})
	}
}
