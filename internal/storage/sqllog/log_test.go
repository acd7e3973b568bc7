package sqllog

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/durable"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqlmodel"
	"rescind/internal/testing/storetest"
)

func inWorld(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) { test(t, newWorld(t)) })
}

// lasts returns how long f takes.
func lasts(f func()) time.Duration {
	began := time.Now()
	f()
	return time.Since(began)
}

func TestOnlyTheFirstStartWaits(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		if d := lasts(func() { w.start().stop() }); d < 3*time.Second || d > 3500*time.Millisecond {
			t.Errorf("the start without a log takes %v", d)
		}
		if d := lasts(func() { w.start() }); d > 20*time.Millisecond {
			t.Errorf("the next start takes %v", d)
		}
	})
}

func TestIdleReplica(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start().commit(records(0, 3*maxRecords))
		n := w.start()
		w.change(func() { n.statements = 0 })
		for range 6000 {
			time.Sleep(100 * time.Millisecond)
			n.AwaitRead()
		}
		w.change(func() {
			if perSecond := float64(n.statements) / 600; perSecond > 6 || n.Waits() > 0 {
				t.Errorf("%.2f statements a second, and %d checks have waited", perSecond, n.Waits())
			}
		})
		if allocs := testing.AllocsPerRun(100, n.AwaitRead); allocs > 0 {
			t.Errorf("a check allocates %v times", allocs)
		}
	})
}

func TestOutageIsReportedAndTheCommitFollows(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		w.change(func() {
			n.failure = errDown
			n.statements = 0
		})
		changed, _ := n.Trouble()
		done := make(chan []rescind.Record)
		go func() { done <- n.commit(records(0, 1)) }()
		d := lasts(func() { <-changed })
		if _, err := n.Trouble(); !errors.Is(err, errDown) || d != reportOutageAfter {
			t.Errorf("after %v, the trouble is %v", d, err)
		}
		time.Sleep(briefOutage - d)
		w.change(func() {
			if n.statements > 90 { // The reads go on at their usual pace, which makes 50.
				t.Errorf("%d statements in the first %v of an outage", n.statements, briefOutage)
			}
			n.statements = 0
		})
		time.Sleep(time.Minute)
		w.change(func() {
			n.failure = nil
			if n.statements > 4*60 {
				t.Errorf("%d statements in a minute of outage", n.statements)
			}
		})
		w.wantStored(<-done)
		time.Sleep(2 * maxPause)
		if _, err := n.Trouble(); err != nil || n.ReadTrouble() != nil {
			t.Errorf("the trouble stays: %v, %v", err, n.ReadTrouble())
		}
	})
}

// An operator without an admin port learns only from the log that a restart is safe again.
func TestEndOfAWriteBackIsLogged(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		dump := w.dump()
		n.commit(records(0, 1))
		w.restore(dump)
		time.Sleep(5 * time.Second)
		_, afterLoss, _ := strings.Cut(n.logged.String(), "has lost rows")
		if strings.Count(afterLoss, "has all of this replica's records again") != 1 {
			t.Errorf("the log does not report one loss and its repair:\n%s", &n.logged)
		}
	})
}

// No reader has seen the lost row, so only its author can notice the loss.
func TestLossOfAnUnreadRow(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		time.Sleep(readEvery * 3 / 2)
		dump := w.dump()
		logout := n.commit(records(0, 1))
		w.restore(dump)
		time.Sleep(time.Second)
		w.wantStored(logout)
	})
}

func TestReplicasWriteBackWhatIsMissing(t *testing.T) {
	t.Parallel()
	for name, isDropped := range map[string]bool{"restored": false, "dropped": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				nodes := []*node{w.start(), w.start(), w.start(), w.start()}
				all := nodes[0].commit(records(0, 4*maxRecords))
				dump := w.dump()
				lost := 4 * maxRecords
				all = append(all, nodes[1].commit(records(len(all), lost))...)
				time.Sleep(time.Second)
				if isDropped {
					dump = sqlmodel.Tables{}
					lost = len(all)
				}
				for _, n := range nodes {
					w.change(func() { n.latency = 50 * time.Millisecond })
				}
				w.restore(dump)
				if !isDropped { // The replicas need a read to notice a restore. Dropped tables are obvious.
					time.Sleep(time.Second)
				}
				w.start().wantAll(all)
				time.Sleep(10 * time.Second)
				written := 0
				for _, n := range nodes {
					written += int(n.Stats().Rewritten)
					if n.Stats().Losses != 1 || !n.Intact() {
						t.Errorf("stats %+v, intact: %v", n.Stats(), n.Intact())
					}
				}
				if written < lost || written > lost+len(nodes)*maxRecords {
					t.Errorf("%d records were written back for %d lost ones", written, lost)
				}
			})
		})
	}
}

// The starting replica may reach the new primary before the running one has noticed what that primary lacks.
func TestStartDuringAFailover(t *testing.T) {
	for extra := range 10 {
		inWorld(t, func(t *testing.T, w *world) {
			running := w.start()
			dump := w.dump()
			logout := running.commit(records(0, 1))
			w.change(func() {
				w.Tables = dump
				w.downUntil = time.Now().Add(5*time.Second + time.Duration(extra)*100*time.Millisecond)
			})
			w.start().wantAll(logout)
		})
	}
}

// refresh advances count counters, as many sessions do.
func (n *node) refresh(count int) []rescind.Record {
	all := records(0, count)
	for i := range all {
		all[i].IssuedBefore = rescind.MillisOf(time.Now())
	}
	return n.commit(all)
}

// startCopy makes n append a copy of its list in the background, however short the log is.
func (n *node) startCopy() {
	ctx, cancel := n.whileOpen(n.world.t.Context())
	var copying sync.WaitGroup
	n.world.t.Cleanup(copying.Wait)
	copying.Go(func() {
		defer cancel()
		for n.recovery.isInProgress() || n.copyList(ctx, n, 0, n.progress.Load().trim) != nil {
			if !retry.Pause(ctx, time.Second) {
				return
			}
		}
	})
}

func TestCompaction(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const sessions = 2000
		nodes := []*node{w.start(), w.start(), w.start()}
		frozen := w.start()
		thaw := frozen.freeze()
		expiring := nodes[0].commit([]rescind.Record{storetest.Record(sessions, rescind.MillisOf(time.Now()))})
		var latest []rescind.Record
		for i := range 60 {
			latest = nodes[i%3].refresh(sessions)
			time.Sleep(5 * time.Second)
		}
		time.Sleep(3 * trimAfter)
		if size := w.logSize(); size > 3*sessions*recordfmt.Size {
			t.Errorf("the log has %d bytes for a list of %d", size, sessions*recordfmt.Size)
		}
		if last := w.dump().Log; last[len(last)-1].Seq > 60+30 {
			t.Errorf("the compactions took the log to row %d", last[len(last)-1].Seq)
		}
		thaw()
		time.Sleep(time.Second)
		frozen.wantAll(latest)
		for _, n := range append(nodes, frozen) {
			if s := n.Stats(); s.Losses > 0 || s.Rewritten > 0 {
				t.Errorf("a compaction looks like a loss: %+v", s)
			}
			n.stop()
		}
		later := &node{set: storetest.Set{}}
		if err := w.start().Load(t.Context(), 0, later.set.Join); err != nil || len(later.set) != sessions {
			t.Errorf("%v; the log has %d records, the expired one: %v", err, len(later.set), later.set[expiring[0].Digest])
		}
	})
}

// Replicas that live for less than a minute still get the old rows deleted.
func TestCompactionByShortLivedReplicas(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		for range 30 {
			n := w.start()
			n.refresh(1000)
			time.Sleep(10 * time.Second)
			n.stop()
			time.Sleep(10 * time.Minute)
		}
		if size := w.logSize(); size > 5*1000*recordfmt.Size {
			t.Errorf("the log has %d bytes", size)
		}
	})
}

// After each statement of a compaction in turn, the database goes back to an older state.
func TestRestoreDuringACompaction(t *testing.T) {
	for at := range 8 {
		inWorld(t, func(t *testing.T, w *world) {
			n := w.start()
			dump := w.dump()
			all := slices.Concat(n.commit(records(0, maxRecords+1)), n.refresh(maxRecords))
			writes := 0
			w.change(func() {
				n.after = func(s statement) {
					if s == appendRow || s == firstRow {
						writes++
						if writes == at+1 {
							w.Tables = dump.Clone()
						}
					}
				}
			})
			n.startCopy()
			time.Sleep(5 * trimAfter)
			w.wantStored(all)
		})
	}
}

// The restored log holds every record, so nothing is written back. It lacks the copy's first part, so the rest of that
// copy must not replace the older rows.
func TestCopyStopsAfterARestore(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		all := n.commit(records(0, 3*maxRecords))
		time.Sleep(time.Second)
		dump := w.dump()
		w.change(func() {
			n.after = func(s statement) {
				if s == appendRow {
					w.Tables = dump.Clone()
					n.after = nil
				}
			}
		})
		n.startCopy()
		time.Sleep(5 * trimAfter)
		w.wantStored(all)
	})
}

// A dump of MySQL creates the table before it locks and fills it. A row that is appended in between gets a lower number
// than the dump's rows, so a copy in the dump appears to replace that row.
func TestAppendInTheMiddleOfARestore(t *testing.T) {
	for _, emptyFor := range []time.Duration{0, readEvery, 5 * time.Second} {
		t.Run(emptyFor.String(), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				n := w.start()
				w.start()
				var all []rescind.Record
				for i := range 20 {
					all = append(all, n.commit(records(i, 1))...)
				}
				n.startCopy()
				time.Sleep(2 * trimAfter)
				dump := w.dump()
				w.change(func() { w.Log = nil })
				all = append(all, n.commit(records(len(all), 1))...)
				time.Sleep(emptyFor)
				w.change(func() { w.Log = append(w.Log, dump.Log...) })
				time.Sleep(5 * trimAfter)
				w.wantStored(all)
			})
		})
	}
}

func TestClockThatWasAheadCompactsNothing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		logout := n.commit([]rescind.Record{storetest.Record(9999, rescind.MillisOf(time.Now().Add(time.Hour)))})
		w.change(func() {
			n.ahead = 24 * time.Hour
			n.set = storetest.Set{}
		})
		time.Sleep(2 * time.Second)
		w.change(func() { n.ahead = 0 })
		for range 5 {
			n.refresh(1000)
		}
		time.Sleep(5 * trimAfter)
		w.wantStored(logout)
	})
}

func TestDamagedRow(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		damage := func() { w.change(func() { w.Log[len(w.Log)-1].Data = []byte("damaged") }) }
		running := w.start()
		logout := running.commit(records(0, 1))
		time.Sleep(time.Second)
		damage()
		w.start().wantAll(logout)

		w = &world{t: t, began: w.began}
		last := w.start()
		last.commit(logout)
		last.stop()
		damage()
		if _, err := w.tryStart(1); !errors.Is(err, errDamaged) {
			t.Errorf("a start without a running replica: %v", err)
		}
	})
}

// A replica never skips, or compacts away, a row that a newer key or release has written.
func TestNewerRowStopsTheReader(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		outdated := w.start()
		all := outdated.commit(records(0, 1))
		rotated, err := w.tryStart(2)
		if err != nil {
			t.Fatal(err)
		}
		rotated.wantAll(all)
		all = append(all, rotated.commit(records(1, 1))...)
		rotated.stop()
		outdated.startCopy()
		time.Sleep(5 * trimAfter)
		if _, err := w.tryStart(1); !errors.Is(err, errNewerKey) || !errors.Is(outdated.ReadTrouble(), errNewerKey) {
			t.Errorf("with an old key, a start fails with %v, and a running replica has %v", err, outdated.ReadTrouble())
		}
		rotated, _ = w.tryStart(2)
		rotated.wantAll(all)

		w.change(func() { w.Log[0].Data[len(magic)]++ })
		if _, err := w.tryStart(2); !errors.Is(err, durable.ErrFormat) {
			t.Errorf("a start with a row of a newer format: %v", err)
		}
	})
}

// A commit or a renewal may come before the replica has noticed the other installation's dump. A row of the log would
// be unreadable there, and would stop that installation's next start.
func TestTablesOfAnotherKeyAreLeftAlone(t *testing.T) {
	for _, commitAfter := range []time.Duration{0, time.Second} {
		inWorld(t, func(t *testing.T, w *world) {
			n := w.start()
			time.Sleep(readEvery / 2)
			foreign := w.dump()
			foreign.Cluster.KeyCheck = []byte("another key")
			foreign.Log = []sqlmodel.Row{{Seq: 1, ID: 1, Data: []byte("theirs")}}
			clear(foreign.Peers)
			w.restore(foreign)

			n.ownRow.change(func() { n.ownRow.isAsked = true })
			signal(n.ownRow.wake)
			time.Sleep(commitAfter)
			ctx, cancel := context.WithTimeout(t.Context(), 5*trimAfter)
			defer cancel()
			err := n.Commit(ctx, durable.Batch{Records: records(0, 1)})
			_, _, claimErr := n.Claim(t.Context(), useOf(time.Hour))
			if !errors.Is(err, errOtherKey) || claimErr == nil || !errors.Is(n.Promise(), errOtherKey) {
				t.Errorf("the commit ends with %v, the claim with %v, and the promise with %v", err, claimErr, n.Promise())
			}
			n.stop()
			if found := w.dump(); !reflect.DeepEqual(found, foreign) {
				t.Errorf("the tables have changed to %+v", found)
			}
		})
	}
}

func TestTablesOfANewerFormatAreLeftAlone(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		time.Sleep(readEvery * 3 / 2)
		newer := w.dump()
		newer.Cluster.Format++
		newer.Log = nil
		w.restore(newer)
		time.Sleep(time.Second)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := n.Commit(ctx, durable.Batch{Records: records(0, 1)})
		if rows := len(w.dump().Log); !errors.Is(err, durable.ErrFormat) || rows > 0 {
			t.Errorf("the commit ends with %v, and the log has %d rows", err, rows)
		}
	})
}

func TestCommitWritesTheClustersRowBack(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		w.change(func() { w.Cluster = sqlmodel.Cluster{} })
		var logout []rescind.Record
		if d := lasts(func() { logout = n.commit(records(0, 1)) }); d > time.Second {
			t.Errorf("the commit takes %v", d)
		}
		w.wantStored(logout)
	})
}

// One replica always runs. No committed record is lost, whatever happens to the others and to the database.
func TestRandomFaults(t *testing.T) {
	t.Parallel()
	for seed := range fixtures.Sample[uint64](4, 20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				random := rand.New(rand.NewPCG(seed, 1))
				nodes := []*node{w.start(), w.start(), w.start()}
				dumps := []sqlmodel.Tables{{}}
				var all []rescind.Record
				for range 40 {
					i := random.IntN(len(nodes))
					switch n := nodes[i]; random.IntN(8) {
					case 0:
						dumps = append(dumps, w.dump())
					case 1:
						w.restore(dumps[random.IntN(len(dumps))])
					case 2: // A replica stops only when the others have had time to read its rows.
						time.Sleep(15 * time.Second)
						n.stop()
						nodes[i] = w.start()
						nodes[i].wantAll(all)
					case 3:
						thaw := n.freeze()
						nodes[(i+1)%3].startCopy()
						time.Sleep(time.Duration(random.IntN(90)) * time.Second)
						thaw()
					case 4:
						w.change(func() { n.lose = []statement{appendRow, readRows, deleteRows}[random.IntN(3)] })
						n.startCopy()
					default:
						all = append(all, n.commit(records(len(all), 1+random.IntN(200)))...)
					}
					time.Sleep(time.Duration(random.IntN(3000)>>random.IntN(10)) * time.Millisecond)
				}
				time.Sleep(2 * trimAfter)
				w.wantStored(all)
			})
		})
	}
}
