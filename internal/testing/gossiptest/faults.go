package gossiptest

import (
	"errors"
	"math"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// trouble draws the random events of one step: the nodes' ordinary writes, and then the faults that Options allows.
func (s *Sim) trouble() {
	for _, n := range s.nodes {
		if n.core != nil && s.rng.Float64() < s.opt.Write {
			s.write(n)
		}
	}
	if s.rng.Float64() < s.opt.Cut {
		a, b := s.rng.IntN(len(s.nodes)), s.rng.IntN(len(s.nodes))
		s.cut[[2]int{a, b}] = s.now + time.Duration(s.rng.Int64N(int64(2*time.Second)))
		s.note("nothing goes from n%d to n%d until %v", a, b, s.cut[[2]int{a, b}])
	}
	if s.opt.Part > 0 && s.rng.Float64() < s.opt.Part {
		s.part()
	}
	if s.rng.Float64() < s.opt.Step {
		if n := s.nodes[s.rng.IntN(len(s.nodes))]; n.rightAt == 0 {
			n.right, n.rightAt = n.skew, s.now+s.upTo(2*time.Second)
			n.skew += time.Duration(s.rng.Int64N(int64(48*time.Hour))) - 24*time.Hour
			s.note("the clock of n%d jumps by %v until %v", n.index, n.skew-n.right, n.rightAt)
		}
	}
	if s.rng.Float64() < s.opt.StepAll {
		s.jump()
	}
	s.replay(s.recorded)
	if s.rng.Float64() < s.opt.Crash {
		if n := s.nodes[s.rng.IntN(len(s.nodes))]; n.core != nil {
			s.crash(n)
		}
	}
	if s.opt.Rogue > 0 && s.rng.Float64() < s.opt.Rogue {
		s.lie(s.rng.IntN(len(lies)), s.nodes[s.rng.IntN(len(s.nodes))])
	}
	if s.rng.Float64() < s.opt.Wipe {
		s.replaceDataDir(s.nodes[s.rng.IntN(s.opt.Nodes)])
	}
	if s.opt.Change > 0 && s.rng.Float64() < s.opt.Change {
		s.changeList()
	}
	if s.opt.Resize > 0 && s.rng.Float64() < s.opt.Resize {
		s.resize()
	}
	if s.opt.Edit > 0 && len(s.inEffect) > 0 && s.rng.Float64() < s.opt.Edit {
		s.editSetting()
	}
	if s.rng.Float64() < s.opt.Leave {
		if n := s.nodes[s.rng.IntN(len(s.nodes))]; n.core != nil {
			s.leave(n)
		}
	}
}

// part partitions the nodes into two random groups.
func (s *Sim) part() {
	until, side := s.now+s.upTo(3*time.Second), make([]bool, len(s.nodes))
	for i := range side {
		side[i] = s.rng.IntN(2) == 0
	}
	for i := range side {
		for j := range side {
			if side[i] != side[j] {
				s.cut[[2]int{i, j}] = max(until, s.cut[[2]int{i, j}])
			}
		}
	}
	s.note("parts until %v: %v", until, side)
}

// jump temporarily moves all wall clocks forward or back by minutes to years, as happens to containers on one host.
func (s *Sim) jump() {
	by := time.Duration(float64(10*time.Minute) * math.Pow(2, 17*s.rng.Float64()))
	if s.rng.IntN(2) == 0 {
		by = -by
	}
	until := s.now + s.upTo(2*time.Second)
	for _, n := range s.nodes {
		if n.rightAt == 0 {
			n.right = n.skew
			n.rightAt = until
			n.skew += by
		}
	}
	s.note("all clocks jump by %v until %v", by, until)
}

// crash kills a node's process. A commit in progress may or may not reach the disk.
func (s *Sim) crash(n *node) {
	if n.commit != nil && s.rng.IntN(2) == 0 {
		s.persist(n)
	}
	s.note("n%d crashes", n.index)
	n.core, n.commit = nil, nil
	if n.dataDir != nil {
		s.broken = errors.Join(s.broken, s.losePower(n))
	}
	n.upAt = s.now + s.upTo(2*time.Second)
	if s.rng.Float64() < s.opt.Rollback && (!s.opt.Named || s.goesBack(n)) {
		for d, r := range n.disk.records {
			if n.old.records[d] != r && !s.opt.Named {
				s.lost[d] = true
			}
		}
		for o, at := range n.disk.watermarks {
			if n.rolledBack[o].Before(at) {
				n.rolledBack[o] = at
			}
		}
		n.disk = n.old.clone()
		if n.dataDir != nil {
			n.dataDir.fs = n.dataDir.old.CrashClone(vfs.CrashCloneCfg{})
		}
		s.note("the disk of n%d is replaced by an old copy", n.index)
	}
}

// leave shuts a node down gracefully. A commit in progress reaches the disk.
func (s *Sim) leave(n *node) {
	n.core.Leave()
	err := s.ready(n)
	if n.commit != nil {
		s.persist(n)
	}
	if n.dataDir != nil {
		err = errors.Join(err, n.dataDir.store.Close())
		n.dataDir.store = nil
	}
	s.broken = errors.Join(s.broken, err)
	s.note("n%d leaves", n.index)
	n.core, n.commit = nil, nil
	n.upAt = s.now + s.upTo(2*time.Second)
}

func (s *Sim) endFaults() {
	s.calm = true
	s.note("calm")
	for _, n := range s.nodes {
		if n.rightAt != 0 {
			n.rightAt = s.now
		}
	}
	clear(s.cut)
	s.endGhosts()
	s.settleSetting()
	s.settleEdits()
}
