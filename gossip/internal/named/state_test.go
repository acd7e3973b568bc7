package named

import (
	"testing"
)

func TestOnlyAPeersVectorMayWaitForItsCommit(t *testing.T) {
	s := newMember(nil)
	m := s.state
	m.finishCommit(m.beginCommit(0))
	s.tally.takeStale()
	if m.recordVector("b", nil); m.needsCommit(lazyDelay-1) || !m.needsCommit(lazyDelay) {
		t.Error("a peer's version vector must be committed after lazyDelay")
	}
	if m.markIntact(); !m.needsCommit(0) || !s.tally.takeStale() {
		t.Error("a change must be committed at once, and must invalidate the tally")
	}
	commit := m.beginCommit(0)
	if m.isIntact() {
		t.Error("the directory counts as intact before that is durable")
	}
	if m.finishCommit(commit); !m.isIntact() || m.beginCommit(0) != nil {
		t.Error("after the commit, the directory must be intact, and nothing is left to commit")
	}
}
