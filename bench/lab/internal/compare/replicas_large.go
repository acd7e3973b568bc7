package compare

// This file has the trial of lab replicas that compares a large fleet of this build with one of another build.

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
)

const largeTrial = "large"

// These are the fleets of the trial, by their keys in figures.
const (
	currentFleet  = "current"
	baselineFleet = "baseline"
	mixedFleet    = "mixed" // Every second replica runs the baseline.
)

// These are the phases through which a fleet goes, by their keys in figures and flags.
const (
	idlePhase   = "idle"
	calmPhase   = "calm"
	lossyPhase  = "lossy"
	frozenPhase = "frozen"
	deployPhase = "deploy"

	allPhases = "idle,calm,lossy,frozen,deploy"
)

// phasesOfFleet lists the phases of each fleet in their order. A deploy comes last, because it kills a replica.
var phasesOfFleet = map[string][]string{
	currentFleet:  {idlePhase, calmPhase, lossyPhase, frozenPhase, deployPhase},
	baselineFleet: {idlePhase, calmPhase, lossyPhase, deployPhase},
	mixedFleet:    {calmPhase, frozenPhase},
}

// largeSettings holds the flags that only the large-fleet trial has.
type largeSettings struct {
	baseline, transport, phases string
}

func (s *largeSettings) addFlags(fs *flag.FlagSet) {
	fs.StringVar(&s.baseline, "baseline", "", "for --database large: a `commit` to compare with, or its program lab")
	fs.StringVar(&s.transport, "transport", recommended, "for --database large: gossip, nats or both")
	fs.StringVar(&s.phases, "phases", allPhases, "for --database large: what each fleet goes through")
}

func (s *largeSettings) validate() error {
	if !slices.Contains([]string{"gossip", "nats", "both"}, s.transport) {
		return errors.New("use --transport with gossip, nats or both")
	}
	for phase := range strings.SplitSeq(s.phases, ",") {
		if !slices.Contains(phasesOfFleet[currentFleet], phase) {
			return fmt.Errorf("there is no phase %q; use --phases with some of %s", phase, allPhases)
		}
	}
	return nil
}

// phasesOf returns the phases that the flags leave to a fleet. A fleet without any does not start.
func (b *replicasBench) phasesOf(fleet string) []string {
	if fleet != currentFleet && b.large.baseline == "" {
		return nil
	}
	isLeftOut := map[string]bool{
		calmPhase:  b.next == 0,
		lossyPhase: b.lossy == 0 || b.large.transport == "nats", // NATS sends no datagrams.
	}
	return slices.DeleteFunc(slices.Clone(phasesOfFleet[fleet]), func(phase string) bool {
		return isLeftOut[phase] || !slices.Contains(strings.Split(b.large.phases, ","), phase)
	})
}

// largePrefix precedes the keys of the fleet and the phase in the names of the trial's figures.
func (b *replicasBench) largePrefix() string {
	return fmt.Sprintf("%slarge.n%d.%s.", databasePrefix, b.fleet, b.large.transport)
}

// compareLargeFleets is the large-fleet trial. A run that fails shows the fleets that it has measured.
func (b *replicasBench) compareLargeFleets(ctx context.Context, args []string) error {
	err := fixture.With("", func(f *fixture.Fixture) error { return b.measureLargeFleets(ctx, f, args) })
	b.showLargeFleets()
	return errors.Join(err, b.judgeLargeFleets())
}

// measureLargeFleets runs the fleets one after the other, because two would compete for the processors.
func (b *replicasBench) measureLargeFleets(ctx context.Context, f *fixture.Fixture, args []string) error {
	if why := whyNoLoss(); why != "" {
		return fmt.Errorf("each fleet gets a network namespace, whose packets are counted and dropped, and that %s", why)
	}
	baseline, err := baselineProgram(ctx, f, b.large.baseline)
	if err != nil {
		return fmt.Errorf("--baseline: %w", err)
	}

	for _, fleet := range []string{currentFleet, baselineFleet, mixedFleet} {
		if len(b.phasesOf(fleet)) == 0 {
			continue
		}
		command := slices.Concat([]string{"replicas-large", fleet}, args, []string{"--baseline=" + baseline})
		inside, err := runInNamespace(ctx, f, dropNothing, command, os.Stderr)
		if err != nil {
			return fmt.Errorf("the %s fleet: %w", fleet, err)
		}
		maps.Copy(b.r.Figures, inside.Figures)
		for _, module := range inside.Modules {
			if !slices.Contains(b.r.Modules, module) {
				b.r.Uses(module.Name, module.Version)
			}
		}
	}
	return nil
}

// baselineProgram returns the absolute path of the program that --baseline names, or "" if it names none. It builds the
// program of a commit in f.
func baselineProgram(ctx context.Context, f *fixture.Fixture, baseline string) (string, error) {
	if baseline == "" {
		return "", nil
	}
	if file, err := os.Stat(baseline); err == nil && !file.IsDir() {
		return filepath.Abs(baseline)
	}
	program := filepath.Join(f.Dir, "lab")
	build := func() error { return proc.BuildAt(ctx, baseline, "bench/lab", program) }
	return program, report.Step(ctx, "building "+baseline, build)
}

// judgeLargeFleets fails if a request has passed after a logout's answer.
func (b *replicasBench) judgeLargeFleets() error {
	var passed float64
	for fleet, phases := range phasesOfFleet {
		for _, phase := range phases {
			passed += b.r.Figures[b.largePrefix()+fleet+"."+phase+".passed"]
		}
	}
	if passed > 0 {
		return fmt.Errorf("%.0f requests have passed after their logout's answer", passed)
	}
	return nil
}

func (b *replicasBench) showLargeFleets() {
	title := fmt.Sprintf("among %d with PostgreSQL, transport %s", b.fleet, b.large.transport)
	b.showPhases(report.Grid{
		Title: "A logout " + title,
		Columns: []report.Label{
			{"p50 ms", "p50_ms"}, {"p99", "p99_ms"}, {"logouts", "calls"}, {"failed", "failed"},
			{"next requests", "requests"}, {"passed", "passed"},
		},
		Caption: fmt.Sprintf("Users log out over HTTP at random replicas, one at a time except in a deploy, and at "+
			"once ask others. Lossy drops 1 %% of all datagrams. Frozen stops one replica during each logout, and "+
			"asks that one. A deploy kills one replica, and replaces all with this build. Half of the mixed fleet "+
			"runs the baseline. A p99 is unreliable with fewer than %d logouts.", tailLogouts),
	}, 2, calmPhase, lossyPhase, frozenPhase, deployPhase)

	b.showPhases(report.Grid{
		Title: "What a logout costs " + title,
		Columns: []report.Label{
			{"datagrams", "datagrams"}, {"rows read", "rows"}, {"statements", "statements"},
			{"replicas' CPU ms", "cpu_ms"}, {"datagrams dropped, %", "dropped_percent"},
			{"bench, % of a core", "bench_percent_cpu"},
		},
		Caption: "The costs are those of the whole fleet, above what it uses while idle. They include the next " +
			"requests, and need the phase idle.",
	}, 4, calmPhase, lossyPhase)

	b.showPhases(report.Grid{
		Title: "An idle replica " + title + ", each second",
		Columns: []report.Label{
			{"datagrams", "datagrams"}, {"kB", "kb"}, {"statements", "statements"}, {"rows read", "rows"},
			{"CPU ms", "cpu_ms"},
		},
		Caption: "The bytes are all on loopback, with the packets' headers and the database, divided by the replicas.",
	}, 5, idlePhase)
}

// showPhases adds a table with a row for each of the phases and each fleet, unless it would be empty. It also divides
// this build's figures in the first columns by those of the baseline.
func (b *replicasBench) showPhases(grid report.Grid, dividedColumns int, phases ...string) {
	grid.Prefix = b.largePrefix() + "*."
	for _, phase := range phases {
		for _, column := range grid.Columns[:dividedColumns] {
			b.divideByBaseline(phase + "." + column[1])
		}
		for _, fleet := range []report.Label{
			{"this build", currentFleet}, {"baseline", baselineFleet}, {"ratio", "ratio"}, {"mixed", mixedFleet},
		} {
			key := fleet[1] + "." + phase
			if _, isMeasured := b.r.Figures[b.largePrefix()+key+"."+grid.Columns[0][1]]; isMeasured {
				grid.Row(phase+": "+fleet[0], key)
			}
		}
	}
	if len(grid.Rows) > 0 {
		b.r.Grid(grid)
	}
}

func (b *replicasBench) divideByBaseline(figure string) {
	prefix := b.largePrefix()
	ours, isMeasured := b.r.Figures[prefix+currentFleet+"."+figure]
	if theirs := b.r.Figures[prefix+baselineFleet+"."+figure]; isMeasured && theirs > 0 {
		b.r.Set(prefix+"ratio."+figure, ours/theirs)
	}
}
