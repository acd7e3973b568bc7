package gossiptest

import (
	"slices"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/recordfmt"
)

// behindAfterRestart returns three members, of which n2 is down and will need a snapshot.
func behindAfterRestart(t *testing.T) scenario {
	s := scenario{New(1, Options{Nodes: 3}), t}
	s.scanPart, s.lasting = 16384, true
	s.run(3 * time.Second)
	s.down(2)
	s.writes(0, 500)
	s.run(time.Second)
	s.down(0)
	s.up(0)
	s.run(3 * time.Second)
	return s
}

// A node sweeps nothing before it is ready, so it holds records that its peers have swept. That difference cannot
// be repaired, and must not keep the node from becoming ready.
func TestReadyWhileRecordsExpire(t *testing.T) {
	t.Parallel()
	s := behindAfterRestart(t)
	for range 40_000 {
		r := rescind.Record{
			Digest: recordfmt.MakeDigest(rescind.ScopeJTI, s.rng.Uint64(), s.rng.Uint64()), IssuedBefore: rescind.Ever,
			ExpiresAt: s.trueTime().Add(-rescind.RetentionMargin - time.Second),
		}
		s.nodes[2].disk.records[r.Digest], s.written[r.Digest] = r, r
	}
	s.nodes[2].disk.clock = dawn.Add(-time.Minute)
	transfers := 0
	s.lose = func(b gossip.Body) bool {
		if r, is := b.(*gossip.StateReply); is && r.Done {
			transfers++
		}
		return false
	}
	s.up(2)
	if s.complete(2); transfers != 1 {
		t.Errorf("%d transfers of the state, and only n2 needs one", transfers)
	}
}

// A ready node excludes records that expire soon from anti-entropy, so it must find them all before it becomes
// ready.
func TestExpiringRecordsAreRepairedFirst(t *testing.T) {
	t.Parallel()
	s := behindAfterRestart(t)
	var missed []rescind.Record
	s.lose = func(b gossip.Body) bool { // Simulate a snapshot that omits these records.
		for r, is := b.(*gossip.StateReply); is && r.Done && len(missed) < 20_000; {
			one := rescind.Record{
				Digest: recordfmt.MakeDigest(rescind.ScopeJTI, s.rng.Uint64(), s.rng.Uint64()), IssuedBefore: rescind.Ever,
				ExpiresAt: s.trueTime().Add(3 * time.Minute),
			}
			s.nodes[0].set.Merge(one)
			s.nodes[1].set.Merge(one)
			missed, s.written[one.Digest] = append(missed, one), one
		}
		return false
	}
	s.up(2)
	s.run(time.Second)
	for end := s.now + time.Minute; !s.nodes[2].core.Synced() && s.now < end; {
		s.run(tick)
	}
	if len(missed) == 0 || !s.nodes[2].core.Synced() {
		t.Fatal("there was no transfer, or n2 is not ready")
	}
	if lacks := slices.DeleteFunc(missed, s.nodes[2].refuses); len(lacks) > 0 {
		t.Errorf("n2 is ready and lacks %d", len(lacks))
	}
}

// The requester decides the size of a snapshot page. Earlier timeouts of the source's own requests must not turn a
// transfer into thousands of round trips.
func TestSourceSendsWhatIsAskedFor(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 2)
	s.scanPart, s.lasting = 16384, true
	s.lose = func(b gossip.Body) bool { _, is := b.(*gossip.Compare); return is }
	s.writes(0, 500)
	s.run(3 * time.Second)
	s.down(0)
	s.up(0)
	s.run(time.Minute)
	parts := 0
	s.lose = func(b gossip.Body) bool {
		if _, is := b.(*gossip.StateReply); is {
			parts++
		}
		return false
	}
	s.down(1)
	s.wipe(1)
	s.up(1)
	if s.complete(1); parts == 0 || parts > 3 {
		t.Errorf("some 1,000 records came in %d parts", parts)
	}
}
