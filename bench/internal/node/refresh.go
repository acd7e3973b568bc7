package node

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
)

// refreshCallers is how many sessions are refreshed at once.
const refreshCallers = 64

// RunRefresh is bench refresh: the records, the disk space and the throughput of a node that refreshes many sessions,
// beside those of another release.
func RunRefresh(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("refresh", flag.ContinueOnError)
	sessions := fs.Int("sessions", 10_000, "number of sessions")
	refreshes := fs.Int("refreshes", 100, "refreshes of each session; each pass over the sessions is one round")
	baseline := fs.String("baseline", "", "`path` of the program rescind of another release, to run in paired rounds")
	dir := fs.String("dir", os.TempDir(), "directory on the disk to measure")
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if *sessions < 1 || *refreshes < 2 {
		return errors.New("use at least 1 session and 2 refreshes")
	}
	r.Title = "Refreshes: records, disk space and throughput"
	return fixture.With(*dir, func(f *fixture.Fixture) error {
		current, err := proc.NodeProgram(ctx, "", f.Dir)
		if err != nil {
			return err
		}
		nodes := []*issuingProcess{{name: "current", program: current}}
		if *baseline != "" {
			nodes = append(nodes, &issuingProcess{name: "baseline", program: *baseline})
		}
		var steps report.Steps
		for _, n := range nodes {
			if err := n.start(ctx, f, *sessions); err != nil {
				return fmt.Errorf("%s: %w", n.name, err)
			}
			steps.Add(n.name, func() error { return n.refreshAll(ctx, r) })
		}
		if err := r.Interleave(ctx, *refreshes-1, steps); err != nil { // The warm-up is the first refresh.
			return err
		}
		g := report.Grid{
			Title: fmt.Sprintf("%d refreshes of each of %d sessions, over HTTP", *refreshes, *sessions), Prefix: "refresh.*.",
			Columns: []report.Label{
				{"per second", "per_second"}, {"times the baseline", "ratio"}, {"records", "records"},
				{"disk MB", "disk_mb"}, {"of which write-ahead log", "log_mb"},
			},
		}
		for _, n := range nodes {
			if err := n.noteSizes(ctx, r); err != nil {
				return err
			}
			g.Row(n.name, n.name)
		}
		r.Ratio("refresh.current.ratio", "refresh.current.per_second", "refresh.baseline.per_second", report.Higher)
		r.Grid(g)
		return nil
	})
}

// issuingProcess is one member with a disk that issues tokens, and the latest refresh token of each of its sessions.
type issuingProcess struct {
	name, program string
	remote        *fixture.RemoteNode
	tokens        []string
}

// start runs the node and logs the sessions in.
func (n *issuingProcess) start(ctx context.Context, f *fixture.Fixture, sessions int) error {
	dir := filepath.Join(f.Dir, n.name)
	if out, err := exec.CommandContext(ctx, n.program, "keys", "generate", "--dir", dir).CombinedOutput(); err != nil {
		return fmt.Errorf("generate keys: %w: %s", err, out)
	}
	admin, err := os.ReadFile(filepath.Join(dir, "admin.token"))
	if err != nil {
		return err
	}
	service, err := f.Service(ctx, fixture.Service{
		Name: n.name,
		Command: func(addr string) *exec.Cmd {
			return exec.Command(n.program, "serve", "--http.addr", addr, "--data.dir", filepath.Join(dir, "data"),
				"--cluster.alone=true",
				"--cluster.key-file", filepath.Join(dir, "cluster.key"), "--admin.token-file", filepath.Join(dir, "admin.token"),
				"--issuer.url", "https://auth.example", "--issuer.keys-file", filepath.Join(dir, "issuer.jwks"),
				"--issuer.audience", fixture.Audience, "--shutdown.delay", "0s", "--log.level", "warn")
		},
		Ready: fixture.NodeIsReady,
	})
	if err != nil {
		return err
	}
	n.remote, n.tokens = fixture.NewRemoteNode(service.Addr, strings.TrimSpace(string(admin))), make([]string, sessions)
	n.remote.Client.Timeout = time.Minute
	f.Defer(n.remote.Client.CloseIdleConnections)
	return measure.Parallel(ctx, refreshCallers, sessions, func(i int) error {
		return n.obtain(ctx, i, "/v1/sessions", n.remote.Admin, fmt.Sprintf(`{"sub":"user%d"}`, i))
	})
}

// refreshAll refreshes every session once, as one round.
func (n *issuingProcess) refreshAll(ctx context.Context, r *report.Result) error {
	began := time.Now()
	err := measure.Parallel(ctx, refreshCallers, len(n.tokens), func(i int) error {
		return n.obtain(ctx, i, "/oauth2/token", "", "grant_type=refresh_token&refresh_token="+n.tokens[i])
	})
	r.Sample("refresh."+n.name+".per_second", float64(len(n.tokens))/time.Since(began).Seconds())
	return err
}

// obtain makes a request that issues tokens, and keeps the refresh token as that of session i.
func (n *issuingProcess) obtain(ctx context.Context, i int, path, bearer, body string) error {
	var pair struct {
		RefreshToken string `json:"refresh_token"`
	}
	status, err := n.remote.Do(ctx, http.MethodPost, path, bearer, body, &pair)
	if status >= http.StatusMultipleChoices {
		return fmt.Errorf("%s answers POST %s with %d", n.remote.URL, path, status)
	}
	n.tokens[i] = pair.RefreshToken
	return err
}

// noteSizes records what the node's metrics say about its list and its disk.
func (n *issuingProcess) noteSizes(ctx context.Context, r *report.Result) error {
	sums, err := n.remote.Metrics(ctx)
	r.Set("refresh."+n.name+".records", sums["rescind_revocations"])
	r.Set("refresh."+n.name+".disk_mb", sums["rescind_store_bytes"]/1e6)
	r.Set("refresh."+n.name+".log_mb", sums["rescind_store_log_bytes"]/1e6)
	return err
}
