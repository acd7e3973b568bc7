package gossiptest

import (
	"fmt"
	"strings"
	"time"

	"rescind"
)

// Day returns the options for a simulation of a cluster without a fixed member list. The seed selects the mix of
// faults, and no seed enables all of them.
func Day(seed uint64) Options {
	opt := Options{
		Nodes:     3 + int(seed%4),
		Day:       5 * time.Second,
		Bound:     30 * time.Second,
		Loss:      float64(seed%6) / 10,
		Duplicate: 0.1,
		Delay:     time.Duration(seed%5) * 40 * time.Millisecond,
		Commit:    20 * time.Millisecond,
		Write:     0.01,
		Cut:       0.005,
		Crash:     0.002,
		Withdraw:  true,
		Suspend:   true,
	}
	if seed%3 == 0 {
		opt.Rollback = 0.3
	}
	if seed%2 == 0 {
		opt.Skew = rescind.MaxClockSkew / 2
		opt.Step = 0.002
	}
	if seed%3 == 2 {
		opt.StepAll = 0.001
	}
	if seed%8 < 4 {
		opt.Believe = 3 * time.Second // This is longer than any clock jump lasts.
	}
	if seed%5 == 0 {
		opt.Skip = 0.01
	}
	if seed%7 == 0 {
		opt.Slow = 0.3
	}
	if seed%4 == 1 {
		opt.HeartbeatEntries = 2
	}
	if seed%3 == 1 {
		opt.Leave = 0.002
	}
	if seed%10 == 3 {
		opt.Store = true
	}
	if seed%4 == 2 {
		opt.Replay = 0.05
	}
	if seed%8 == 2 {
		opt.Night, opt.Nodes, opt.ForgetAfter = 2*time.Hour, opt.Nodes+1, 8*time.Second
	}
	if seed%9 == 4 {
		opt.Rogue = 0.01
	}
	switch {
	case seed%997 == 0:
		opt.Nodes, opt.Write = 50, 0.002
	case seed%97 == 0:
		opt.Nodes = 12
	}
	return opt
}

// Failure describes a simulation that violated an invariant.
type Failure struct {
	Seed    uint64
	Options Options // the options, reduced to the faults that are needed to reproduce the failure
	Err     error
	History []string // the last events before the violation, oldest first
}

// Error returns the violation, the options and the history.
func (f *Failure) Error() string {
	return fmt.Sprintf("seed %d: %v\n\twith %+v\n\tafter\n\t%s", f.Seed, f.Err, f.Options, strings.Join(f.History, "\n\t"))
}

// Unwrap returns the violation.
func (f *Failure) Unwrap() error { return f.Err }

// Run runs one simulation. If an invariant is violated, Run shrinks the options by removing every fault that the
// failure does not need, and returns a *[Failure].
func Run(seed uint64, opt Options) error {
	if New(seed, opt).Run() == nil {
		return nil
	}
	for _, without := range []func(*Options){
		func(o *Options) { o.Store = false },
		func(o *Options) { o.Replay, o.Night = 0, 0 },
		func(o *Options) { o.Night = 0 },
		func(o *Options) { o.Rollback = 0 },
		func(o *Options) { o.Change = 0 },
		func(o *Options) { o.Wipe = 0 },
		func(o *Options) { o.Part = 0 },
		func(o *Options) { o.Rogue = 0 },
		func(o *Options) { o.Crash = 0 },
		func(o *Options) { o.Leave = 0 },
		func(o *Options) { o.Step = 0 },
		func(o *Options) { o.StepAll = 0 },
		func(o *Options) { o.Skew = 0 },
		func(o *Options) { o.Skip = 0 },
		func(o *Options) { o.Slow = 0 },
		func(o *Options) { o.Cut = 0 },
		func(o *Options) { o.Duplicate = 0 },
		func(o *Options) { o.Loss = 0 },
		func(o *Options) { o.Delay = 0 },
		func(o *Options) { o.Commit = tick },
		func(o *Options) { o.Write /= 4 },
		func(o *Options) { o.fewer(3) },
		func(o *Options) { o.fewer(2) },
		func(o *Options) { o.Day /= 4 },
		func(o *Options) { o.Day /= 2 },
	} {
		less := opt
		without(&less)
		if New(seed, less).Run() != nil {
			opt = less
		}
	}
	s := New(seed, opt)
	s.history = []string{}
	err := s.Run()
	return &Failure{Seed: seed, Options: opt, Err: err, History: s.history[max(0, len(s.history)-maxHistory):]}
}

const maxHistory = 60

// fewer sets the number of nodes, to shrink a failing simulation. With a fixed member list, it does nothing if fewer
// than three nodes would remain, or if Options.Change or Options.Founders is set.
func (o *Options) fewer(nodes int) {
	if !o.Named || nodes >= 3 && o.Change == 0 && o.Founders == 0 {
		o.Nodes = nodes
	}
}

// note appends an event to the history, if a history is being kept.
func (s *Sim) note(format string, args ...any) {
	if s.history != nil {
		s.history = append(s.history, fmt.Sprintf("%8v  ", s.now)+fmt.Sprintf(format, args...))
	}
}
