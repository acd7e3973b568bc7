package sharedlog

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"rescind/internal/storage/durable"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/storetest"
)

// namedKey is a Sealer that decrypts only what a key of the same name has encrypted.
type namedKey string

func (k namedKey) Seal(b []byte) []byte { return append([]byte(k), b...) }

func (k namedKey) Open(b []byte) ([]byte, error) {
	if rest, ok := bytes.CutPrefix(b, []byte(k)); ok {
		return rest, nil
	}
	return nil, errors.New("sealed with another key")
}

// keySteps returns cfg before a change of the key, after its first step, and after its last.
func keySteps(cfg Config) (old, added, retired Config) {
	cfg.Keys = []durable.Sealer{namedKey("old"), namedKey("new")}
	old, added, retired = cfg, cfg, cfg
	old.Keys = cfg.Keys[:1]
	retired.Current, retired.Retired = 1, 1
	return old, added, retired
}

// deafMember has loaded the log and does not follow it.
func deafMember(t *testing.T, cfg Config) *member {
	l, held := loaded(t, cfg)
	return &member{Log: l, held: held, acked: storetest.Set{}}
}

func (m *member) mustRevoke(t *testing.T, n uint64) {
	if err := m.revoke(t.Context(), n); err != nil {
		t.Error(err)
	}
}

func (m *member) hasNotice(t *testing.T) bool {
	s := m.stream.Load()
	_, err := s.GetLastMsgForSubject(t.Context(), s.prefix+noticeSubject)
	return err == nil
}

// The other nodes read everything that a node acknowledges after it has missed a step of a key change, even what it
// writes after a notice that it has not read yet.
func TestNodeThatMissedAStepLosesNothing(t *testing.T) {
	t.Parallel()
	_, added, retired := keySteps(newSite(t, 0).cfg)
	late := deafMember(t, added)
	late.mustRevoke(t, 1)
	ahead := newMember(t, retired)
	fixtures.Eventually(t, "the notice", func() bool { return ahead.hasNotice(t) })

	var revoking, following sync.WaitGroup
	t.Cleanup(func() { revoking.Wait(); following.Wait() })
	revoking.Go(func() { late.mustRevoke(t, 2); late.mustRevoke(t, 3) })
	fixtures.Eventually(t, "a write behind the notice", func() bool { return ahead.Stats().Skipped > 0 })
	following.Go(func() { late.Follow(t.Context(), late.merge, late.holding, func() {}) })
	revoking.Wait()
	if _, got := loaded(t, retired); len(got) != 3 {
		t.Fatalf("a newcomer finds %d of 3 acknowledged revocations", len(got))
	}
	fixtures.Eventually(t, "marks that agree with the stream", func() bool {
		positions, _ := ahead.Held()
		return positions[late.identity.Origin].Seq == 3
	})
	if n := late.Stats().Losses; n > 0 {
		t.Errorf("%d times, something was lost after it had been acknowledged", n)
	}
}

// TestPurgedNotice: a node that reads the stream again still knows from when on the old key is
// refused, and a missing notice is written again.
func TestPurgedNotice(t *testing.T) {
	t.Parallel()
	old, _, retired := keySteps(newSite(t, 0).cfg)
	thief := deafMember(t, old)
	thief.mustRevoke(t, 1)
	m := newMember(t, retired)
	fixtures.Eventually(t, "the notice", func() bool { return m.hasNotice(t) })
	thief.mustRevoke(t, 2)
	fixtures.Eventually(t, "the old key is refused", func() bool { return m.Stats().Skipped > 0 })
	purge := func() {
		s := m.stream.Load()
		if err := s.Purge(t.Context(), jetstream.WithPurgeSubject(s.prefix+noticeSubject)); err != nil {
			t.Fatal(err)
		}
	}
	purge()
	fixtures.Eventually(t, "the notice is written again", func() bool { return m.hasNotice(t) })

	purge()
	age, _ := m.history.state()
	m.lose(age, ErrLost)
	fixtures.Eventually(t, "the stream is read again", func() bool { return m.Intact() && m.hasNotice(t) })
	if held := slices.Collect(m.holding); len(held) != 1 || m.Stats().Rewritten > 0 {
		t.Errorf("%d records are held and %d written back, want 1 and 0", len(held), m.Stats().Rewritten)
	}
}

func TestNewStreamHasItsNoticeOnceItIsLoaded(t *testing.T) {
	t.Parallel()
	_, _, retired := keySteps(newSite(t, 0).cfg)
	if !deafMember(t, retired).hasNotice(t) {
		t.Error("there is no notice")
	}
}
