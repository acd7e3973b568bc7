package gossip

import (
	"reflect"
	"testing"
	"time"

	"rescind"
)

func TestFormerOriginIsRetiredByItsSuccessor(t *testing.T) {
	const self, ownFormer, successor, former, named = 9, 8, 1, 2, 3
	r := &replayRig{now: time.Hour, wall: rescind.Millis(1_790_000_000_000)}
	r.Core = New(Config{
		Origin: self, Former: ownFormer, Epoch: 20, ForgetAfter: time.Hour,
		Watermarks: map[Origin]Position{ownFormer: pos(1, 1), former: pos(1, 1), named: pos(1, 1)},
		Notes:      map[Origin]StoredPeer{named: {Name: "named"}},
	}, r.now, r.wall)
	r.pass(time.Second)
	if got := r.heartbeats.answers(); !reflect.DeepEqual(got, []Answer{{Origin: ownFormer}}) {
		t.Errorf("heartbeats name %v as the former origin", got)
	}
	beat := &Heartbeat{N: 1, Name: "successor", Answers: []Answer{{Origin: former}, {Origin: named}}}
	r.say(successor, 0, beat)
	if _, listed := r.listedNow(former); !listed {
		t.Error("the former origin is retired before its successor counts")
	}
	beat.N, beat.Views = 2, []VectorEntry{{Origin: self, At: Position{Epoch: 20}, Echo: r.heartbeats.sent()}}
	r.say(successor, 0, beat)
	for origin, want := range map[Origin]bool{ownFormer: false, former: false, named: true} {
		if _, listed := r.listedNow(origin); listed != want {
			t.Errorf("%v is listed: %v", origin, listed)
		}
	}
}

func TestLegacyRecordsNeedFoundersThatReadThem(t *testing.T) {
	for _, reads := range []bool{false, true} {
		now, wall, names := time.Hour, rescind.Millis(1_790_000_000_000), []string{"a", "b", "c"}
		var cores []*Core
		for i, name := range names {
			cores = append(cores, New(Config{
				Origin: Origin(i + 1), Name: name, Epoch: 1, ForgetAfter: time.Hour,
				Members:     &Membership{Names: names, Fresh: ClusterID{1}},
				HoldsLegacy: func() bool { return i == 0 },
			}, now, wall))
		}
		for range 100 {
			now, wall = now+100*time.Millisecond, wall+100
			for _, from := range cores {
				from.Tick(now, wall)
				ready := from.Ready(now)
				if ready.Commit != nil {
					from.Advance()
				}
				for _, out := range ready.Send {
					if beat, ok := out.Message.Body.(*Heartbeat); ok {
						beat.ReadsLegacy = reads || from == cores[0]
					}
					for _, to := range cores {
						if to != from && (out.To == 0 || out.To == to.cfg.Origin) {
							to.Step(now, out.Message)
						}
					}
				}
			}
		}
		if founded := cores[1].membership.(*staticMembership).state.pending.Whole; founded != reads {
			t.Errorf("the others read legacy records: %v; the cluster is founded: %v", reads, founded)
		}
	}
}
