package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/cluster"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/internal/replica"
)

// startSpec tells a process where to load its revocations from. One of DataDir, Seed and Parent is set.
type startSpec struct {
	Records int
	DataDir string // a data directory with the revocations
	Seed    string // a member to join
	Parent  string // a member to follow
	Temp    string // a directory
}

// startTimeout is how long a start may take.
const startTimeout = 30 * time.Minute

// RunStartNode is the hidden command "start-node". It performs the start that its argument, a startSpec in JSON,
// describes, and prints the figures as JSON.
func RunStartNode(ctx context.Context, args []string, _ *report.Result) error {
	var o startSpec
	if len(args) != 1 || json.Unmarshal([]byte(args[0]), &o) != nil {
		return errors.New("only lab start starts this command")
	}
	replica.TuneForStart() // as rescind serve does
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	return fixture.With(o.Temp, func(f *fixture.Fixture) error {
		resident, began := report.ProcBytes("self/status", "VmRSS"), time.Now()
		held, err := o.open(ctx, f)
		if err != nil || held < o.Records {
			return cmp.Or(err, fmt.Errorf("the node is ready with %d of %d revocations", held, o.Records))
		}
		return json.NewEncoder(os.Stdout).Encode(map[string]float64{
			"s":       time.Since(began).Seconds(),
			"peak_mb": (report.ProcBytes("self/status", "VmHWM") - resident) / 1e6,
		})
	})
}

// open waits until the node is ready, and returns how many revocations it holds.
func (o startSpec) open(ctx context.Context, f *fixture.Fixture) (held int, err error) {
	if o.Parent != "" {
		key := stream.DeriveKeys(fixture.ClusterKey, "rescind").FollowerText()
		node, err := follower.Open(ctx, follower.Config{Parents: []string{o.Parent}, Key: key, Logger: fixture.Quiet})
		if err != nil {
			return 0, err
		}
		f.DeferErr(node.Close)
		return node.Status().Revocations[rescind.ScopeJTI], nil
	}
	node, err := f.OpenNode(ctx, o.configure)
	if err != nil {
		return 0, err
	}
	return node.Status().Total, nil
}

func (o startSpec) configure(cfg *cluster.Config) {
	cfg.DataDir, cfg.MaxRevocations = cmp.Or(o.DataDir, cfg.DataDir), 2*o.Records
	if o.Seed != "" {
		cfg.Name, cfg.JoinTimeout = fmt.Sprint("new-", os.Getpid()), startTimeout
		cfg.Gossip = &cluster.Gossip{Bind: "127.0.0.1:0", Join: []string{o.Seed}}
	}
}
