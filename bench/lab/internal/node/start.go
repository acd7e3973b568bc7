package node

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/cluster"
)

// startBench is one run of lab start.
type startBench struct {
	*report.Result
	rounds int
}

// RunStart runs lab start. Each start happens in a new process, so that the process's peak memory is that of the
// start.
func RunStart(ctx context.Context, args []string, result *report.Result) error {
	fs := flag.NewFlagSet("start", flag.ContinueOnError)
	r, sizes := &startBench{Result: result}, report.Numbers{1_000_000}
	fs.Var(&sizes, "records", "`numbers` of live revocations, separated by commas")
	fs.IntVar(&r.rounds, "rounds", 9, "rounds; the tables show the median of each figure")
	dir := fs.String("dir", os.TempDir(), "directory on the disk to measure")
	r.Quick(fs, "five rounds, at full size", func() { r.rounds = 5 })
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	sizesValid := len(sizes) > 0 && sizes.Within(1, 1_000_000_000)
	if r.rounds < 1 || !sizesValid {
		return errors.New("use at least 1 round, and 1 to 1,000,000,000 records")
	}
	r.Title = "Start and join"
	r.Note("The time is from opening a node until it is ready and holds everything. Its files are in the page " +
		"cache, and its peer shares the processors. The peak is how far the " +
		"resident memory of the process rose meanwhile.")
	for _, n := range sizes {
		if err := fixture.With(*dir, func(f *fixture.Fixture) error { return r.measure(ctx, f, n) }); err != nil {
			return fmt.Errorf("%d records: %w", n, err)
		}
	}
	return nil
}

func (r *startBench) measure(ctx context.Context, f *fixture.Fixture, n int) error {
	own := filepath.Join(f.Dir, "own")
	peer, err := prepareSource(ctx, f, own, n)
	if err != nil {
		return err
	}
	size := strconv.Itoa(n)
	if n%1_000_000 == 0 {
		size = fmt.Sprint(n/1_000_000, "M")
	}
	g := report.Grid{Title: report.Number(float64(n)) + " live revocations", Prefix: "*."}
	g.Columns = []report.Label{{"s", "s"}, {"peak, MB", "peak_mb"}}
	var steps report.Steps
	add := func(name, figure string, o startSpec) {
		o.Records, o.Temp = n, f.Dir
		g.Row(name, figure+size)
		steps.Add(name, func() error { return r.sample(ctx, figure+size, o) })
	}
	add("Rescind, from its disk", "start.disk.", startSpec{DataDir: own})
	add("Rescind, a new member", "join.", startSpec{Seed: peer.GossipAddr()})
	add("Rescind, a new follower", "join.follower.", startSpec{Parent: peer.FollowAddr()})
	err = steps.Rounds(r.rounds).Run(ctx)
	r.Grid(g)
	return err
}

// prepareSource writes n revocations to the data directory dir, and returns a node that has started from a copy of it.
func prepareSource(ctx context.Context, f *fixture.Fixture, dir string, n int) (*cluster.Node, error) {
	fmt.Fprintf(os.Stderr, "revoking %d tokens\n", n)
	err := fixture.With(f.Dir, func(f *fixture.Fixture) error {
		node, err := f.OpenNode(ctx, startSpec{Records: n, DataDir: dir}.configure)
		if err != nil {
			return err
		}
		now := time.Now()
		return measure.Parallel(ctx, 1024, n, func(i int) error {
			key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: fixture.Issuer, ID: strconv.Itoa(i)}
			revocation := rescind.Revocation{Key: key, ExpiresAt: spreadExpiry(now, i, n)}
			_, err := node.Revoke(ctx, revocation, rescind.AckLocal)
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	if err := os.CopyFS(dir+"-copy", os.DirFS(dir)); err != nil {
		return nil, err
	}
	return f.OpenNode(ctx, func(cfg *cluster.Config) {
		cfg.DataDir = dir + "-copy"
		cfg.MaxRevocations = math.MaxInt32
		cfg.JoinTimeout = time.Millisecond
		cfg.Gossip, cfg.Followers = &cluster.Gossip{Bind: "127.0.0.1:0"}, &cluster.Followers{Listen: "127.0.0.1:0"}
	})
}

// spreadExpiry returns the expiry of the i-th of n revocations, as if they had been made over one day.
func spreadExpiry(now time.Time, i, n int) time.Time {
	return now.Add(fixture.TokenLifetime + 24*time.Hour/time.Duration(n)*time.Duration(i))
}

// sample runs one start in a new process, and records its figures as one round.
func (r *startBench) sample(ctx context.Context, name string, o startSpec) error {
	text, err := json.Marshal(o)
	if err != nil {
		return err
	}
	cmd := fixture.SelfContext(ctx, "start-node", string(text))
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return err
	}
	var figures map[string]float64
	err = json.Unmarshal(out, &figures)
	for figure, value := range figures {
		r.Sample(name+"."+figure, value)
	}
	return err
}
