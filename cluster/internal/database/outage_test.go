package database

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/cluster/internal/store"
	"rescind/gossip"
	"rescind/internal/network/seal"
	"rescind/internal/protocol/keys"
	"rescind/internal/replica"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/sqllog"
	_ "rescind/internal/testing/cleanenv"
	"rescind/internal/testing/sqlmodel"
)

func TestANewMemberGetsTheWholeLimitToAnswer(t *testing.T) {
	const old, added = gossip.Origin(1), gossip.Origin(2)
	roll := rollCall{readAt: time.Minute, asOf: time.Hour, answered: map[gossip.Origin]time.Duration{old: time.Hour}}
	members := []gossip.Member{{Origin: old, Alive: true}, {Origin: added, Alive: true}}
	roll.addMembers(&store.View{At: time.Hour + time.Second, Members: members})
	if roll.moveToOldest(time.Hour + time.Second); roll.asOf != time.Hour || len(roll.answered) != 2 {
		t.Errorf("the roll call is %+v, want it to call both members, and to stay as recent as it was", roll)
	}
}

// The first read after the outage has waited long for a connection, so another roll call follows it.
func TestASlowReadUndoesNoRollCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := new(sqlmodel.Database)
		peer := gossip.Origin(loadedLog(t, db).Identity().Origin)
		log := loadedLog(t, db)
		if !log.IsRegistered(uint64(peer)) {
			t.Fatal("the replica does not know its peer")
		}

		earlier := &rollCall{asOf: replica.SteadyClock(), answered: map[gossip.Origin]time.Duration{peer: store.Forever}}
		d := &Store{Log: log, roll: earlier}
		next := d.nextRollCall(replica.SteadyClock()-time.Minute, &store.View{}, replica.DefaultMaxStaleness)
		if next.asOf != earlier.asOf || next.answered[peer] != store.Forever {
			t.Errorf("the next roll call is %+v, want it to know what %+v knew", next, earlier)
		}
	})
}

// loadedLog returns the log of a new replica that has registered in db.
func loadedLog(t *testing.T, db *sqlmodel.Database) *sqllog.Log {
	t.Helper()
	sealer, err := seal.NewSealer(keys.Derive(make([]byte, 32), "database"), "test")
	if err != nil {
		t.Fatal(err)
	}
	log := sqllog.Open(sqllog.Config{
		DB: db.Connect(t).DB, Cluster: "test", Keys: []durable.Sealer{sealer},
		Address: func() string { return "10.0.0.1:7946" },
		Now:     time.Now, Steady: replica.SteadyClock, Logger: slog.New(slog.DiscardHandler),
	})
	t.Cleanup(func() { log.Close() })
	if err := log.Load(t.Context(), 0, func(rescind.Record) {}); err != nil {
		t.Fatal(err)
	}
	return log
}
