package sqllog

import (
	"maps"
	"slices"
	"testing"
	"time"
)

func TestWhoHasASuccessor(t *testing.T) {
	const listedBy = 10
	row := func(origin uint64, address string, listedFrom, wroteAfter time.Duration) Peer {
		p := Peer{Origin: origin, Address: address, listedFrom: listedFrom}
		if wroteAfter != 0 {
			p.wroteAfter = momentOf(wroteAfter)
		}
		return p
	}
	for name, c := range map[string]struct {
		replicas []Peer
		want     []uint64
	}{
		"a restart":                        {[]Peer{row(1, "a", 1, 3), row(2, "a", 5, 4)}, []uint64{1}},
		"two restarts":                     {[]Peer{row(1, "a", 1, 0), row(2, "a", 3, 2), row(3, "a", 5, 4)}, []uint64{1, 2}},
		"another address":                  {[]Peer{row(1, "a", 1, 3), row(2, "b", 5, 4)}, nil},
		"no address":                       {[]Peer{row(1, "", 1, 3), row(2, "", 5, 4)}, nil},
		"listed together":                  {[]Peer{row(1, "a", 1, 0), row(2, "a", 1, 0)}, nil},
		"listed together, and one renews":  {[]Peer{row(1, "a", 1, 0), row(2, "a", 1, 1)}, []uint64{1}},
		"both write":                       {[]Peer{row(1, "a", 1, 5), row(2, "a", 5, 4)}, nil},
		"two write, and a third is silent": {[]Peer{row(1, "a", 1, 5), row(2, "a", 5, 4), row(3, "a", 1, 0)}, nil},
		"listed long after the last read":  {[]Peer{row(1, "a", 1, 3), row(2, "a", listedBy+1, 4)}, nil},
	} {
		if got := slices.Sorted(maps.Keys(succeededAmong(c.replicas, listedBy))); !slices.Equal(got, c.want) {
			t.Errorf("%s: the replicas %v have a successor, want %v", name, got, c.want)
		}
	}
}

// After an outage, a start waits for seconds between its hello and the end of its load.
func TestAReplicaIsMuteUntilItHasLoaded(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		observer := w.start()
		time.Sleep(meetFor)
		w.change(func() { w.downUntil = time.Now().Add(readEvery) })
		time.AfterFunc(defaultEmptyWait/2, func() {
			if peers := observer.Peers(); len(peers) != 1 || !peers[0].IsMute || peers[0].Address == "" {
				t.Errorf("a loading replica is listed as %+v, want it mute, and with its address", peers)
			}
		})

		w.start()
		time.Sleep(2 * readEvery)
		if peers := observer.Peers(); len(peers) != 1 || peers[0].IsMute {
			t.Errorf("a replica that has loaded is listed as %+v, want it not mute", peers)
		}
	})
}
