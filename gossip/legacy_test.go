package gossip

import (
	"reflect"
	"testing"
	"time"

	"rescind"
	"rescind/internal/recordfmt"
)

// A release that compares the whole first byte with its versions must refuse every message that
// has a legacy record.
func TestLegacyRecordsTravelUnderAnotherVersion(t *testing.T) {
	records := freshRecords(1, 1)
	recordfmt.AllToLegacy(records)
	for _, body := range []Body{
		&Batch{First: 1, Head: 1, Records: records},
		&RangeReply{Origin: 1, Epoch: 1, From: 1, Records: records},
		&StateReply{Done: true, Records: records},
		&Supply{Records: records},
		&Compare{Parts: []Part{{Listed: true, Records: records}}},
	} {
		wire := Message{From: 1, Epoch: 1, Body: body}.Append(nil)
		if checkVersion(wire) == nil {
			t.Errorf("%T has version %d", body, wire[0])
		}
		if _, compare := body.(*Compare); compare {
			continue // its range is not valid
		}
		if got, err := Decode(wire); err != nil || !reflect.DeepEqual(got.Append(nil), wire) {
			t.Errorf("%T: got %+v, %v", body, got, err)
		}
	}
}

func TestFormerOriginIsRetiredByItsSuccessor(t *testing.T) {
	const self, ownFormer, successor, former, named = 9, 8, 1, 2, 3
	r := &replayRig{now: time.Hour, wall: rescind.Millis(1_790_000_000_000)}
	r.Core = New(Config{
		Origin: self, Former: ownFormer, Epoch: 20, ForgetAfter: time.Hour,
		Watermarks: map[Origin]Position{ownFormer: {1, 1}, former: {1, 1}, named: {1, 1}},
		Notes:      map[Origin]Note{named: {Name: "named"}},
	}, r.now, r.wall)
	r.pass(time.Second)
	if got := r.answers(); !reflect.DeepEqual(got, []Answer{{Origin: ownFormer}}) {
		t.Errorf("heartbeats name %v as the former origin", got)
	}
	beat := &Heartbeat{N: 1, Name: "successor", Answers: []Answer{{Origin: former}, {Origin: named}}}
	r.say(successor, 0, beat)
	if _, listed := r.listedNow(former); !listed {
		t.Error("the former origin is retired before its successor counts")
	}
	beat.N, beat.Views = 2, []View{{Origin: self, At: Position{Epoch: 20}, Echo: r.heartbeats}}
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
		if founded := cores[1].named.want.Whole; founded != reads {
			t.Errorf("the others read legacy records: %v; the cluster is founded: %v", reads, founded)
		}
	}
}
