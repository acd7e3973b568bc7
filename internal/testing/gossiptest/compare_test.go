package gossiptest

import (
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// commonRecords is how many records two compared sets share. .ci/nightly passes -sim.large.
func commonRecords() int {
	if *large {
		return 1_000_000
	}
	return 100_000
}

// compareSets gives two nodes many common records plus the given ones, runs anti-entropy until they agree, and
// returns the bytes that it sent.
func compareSets(t *testing.T, first, second []rescind.Record) (bytes int) {
	t.Helper()
	s := newScenario(t, 2)
	for i := range commonRecords() {
		r := rescind.Record{
			Digest:       recordfmt.MakeDigest(rescind.ScopeJTI, s.rng.Uint64(), s.rng.Uint64()),
			IssuedBefore: rescind.Ever,
			ExpiresAt:    dawn.Add(time.Hour + time.Duration(i%(30*24*3600))*time.Second),
		}
		for _, n := range s.nodes {
			n.set.Merge(r)
		}
	}
	for i, records := range [][]rescind.Record{first, second} {
		for _, r := range records {
			s.nodes[i].set.Merge(r)
		}
	}
	for end := s.now + 30*time.Second; s.now < end; {
		if err := s.turn(); err != nil {
			t.Fatal(err)
		}
		if s.now%time.Second == 0 && s.equal() == nil && s.nodes[0].core.Stats().Compared.Equal > 0 {
			return s.compared
		}
	}
	t.Fatal("the two never hold the same")
	return 0
}

func extra(i uint64, hi uint64) rescind.Record {
	return rescind.Record{
		Digest:       recordfmt.MakeDigest(rescind.ScopeSID, hi, i<<8),
		IssuedBefore: rescind.Ever,
		ExpiresAt:    dawn.Add(90 * time.Minute),
	}
}

func TestComparisonOfEqualSetsIsCheap(t *testing.T) {
	t.Parallel()
	if bytes := compareSets(t, nil, nil); bytes > 300 {
		t.Errorf("%d bytes for at most two rounds", bytes)
	}
}

func TestComparisonFindsOneDifference(t *testing.T) {
	t.Parallel()
	bytes := compareSets(t, []rescind.Record{extra(1, 1<<63)}, nil)
	t.Logf("%d bytes", bytes)
	if bytes > 16<<10 {
		t.Errorf("%d bytes for one record", bytes)
	}
}

// Anti-entropy finds 100 differing records with neighbouring digests.
func TestComparisonFindsNeighbours(t *testing.T) {
	t.Parallel()
	var first, second []rescind.Record
	for i := range uint64(50) {
		first = append(first, extra(i, 1<<63+i))
		second = append(second, extra(100+i, 1<<63+i))
	}
	bytes := compareSets(t, first, second)
	t.Logf("%d bytes", bytes)
	if bytes > 64<<10 {
		t.Errorf("%d bytes for 100 records", bytes)
	}
}

// If two nodes hold the same revocation with different times, both end up with the merged record.
func TestComparisonFindsTwoAnswers(t *testing.T) {
	t.Parallel()
	older, newer := extra(1, 1<<63), extra(1, 1<<63)
	older.IssuedBefore, newer.IssuedBefore = dawn, dawn+1
	older.ExpiresAt += 5000
	if bytes := compareSets(t, []rescind.Record{older}, []rescind.Record{newer}); bytes > 16<<10 {
		t.Errorf("%d bytes for one record", bytes)
	}
}
