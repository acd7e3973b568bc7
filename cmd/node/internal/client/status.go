package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"rescind/cluster"
	"rescind/internal/telemetry"
)

// clusterView is what the tables show of GET /v1/cluster.
type clusterView struct {
	Cluster, Name, Version string
	Identity               string
	Ready                  bool
	Reasons                []string
	UptimeMS               float64  `json:"uptime_ms"`
	StalenessMS            *float64 `json:"staleness_ms"`
	Bound                  string
	Key                    cluster.KeyStatus
	Quorum                 *quorumView
	Members                []struct {
		Name, State string
		StalenessMS *float64 `json:"staleness_ms"`
		LastHeardMS float64  `json:"last_heard_ms"`
		Protocol    int
		Behind      uint64
		Unacked     uint64
	}
	Revocations struct{ Total, Max int }
	Transports  []struct {
		Name      string
		Connected bool
		LastError string `json:"last_error"`
	} `json:"carriers"`
	Settings struct {
		Digest      string
		Failing     []string
		NeedRestart []string `json:"need_restart"`
	}
	Problems []struct {
		Severity, What, Meaning, Do string
		Deprecated                  bool // the entry repeats another one under a deprecated name
	}
	Follows *struct {
		Parent, State string
		Relays        int
		Members       []string
	}
	Followers *fleetView
}

// fleetView is the tree of followers below a node.
type fleetView struct {
	Connected   []branchView
	Total, Most int
	Stalest     followerView
}

type branchView struct {
	Name        string
	StalenessMS *float64     `json:"staleness_ms"`
	Followers   int          // below it
	Stalest     followerView // of it and those
}

// followerView has no name where no follower has said how far it is behind.
type followerView struct {
	Name        string
	StalenessMS float64 `json:"staleness_ms"`
}

func (f followerView) String() string { return f.Name + ", " + millis(&f.StalenessMS) }

// maxBranches keeps the status within a screen.
const maxBranches = 10

// tree returns a line for each of the branches that are furthest behind.
func (f fleetView) tree() (lines []string) {
	branches := slices.SortedStableFunc(slices.Values(f.Connected), func(a, b branchView) int {
		return cmp.Compare(b.Stalest.StalenessMS, a.Stalest.StalenessMS)
	})
	for i, b := range branches {
		if i == maxBranches {
			return append(lines, fmt.Sprintf("└─ %d more, which --json lists", len(branches)-i))
		}
		fork, stem := "├─", "│ "
		if i == len(branches)-1 {
			fork, stem = "└─", "  "
		}
		lines = append(lines, fmt.Sprintf("%s %s, %s", fork, b.Name, millis(b.StalenessMS)))
		if b.Followers == 0 {
			continue
		}
		below := fmt.Sprintf("%s └─ %d below it", stem, b.Followers)
		if b.Stalest.Name != "" && b.Stalest.Name != b.Name {
			below += "; stalest: " + b.Stalest.String()
		}
		lines = append(lines, below)
	}
	return lines
}

func statusCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "status", Short: "Show a node's status and problems", Args: cobra.NoArgs,
		Long: `Shows a node's status and staleness, any problems, and how to fix them.

With --check, the exit code reflects the worst problem: 0 none or a notice, 1 a warning, 4 critical or not ready,
and 3 if the status could not be fetched.`}
	check := flagsOf(cmd).Bool("check", false, "report the node's health in the exit code, for scripts and monitoring")
	flags := addClientFlags(flagsOf(cmd), adminAddr)
	cmd.RunE = action(func(ctx context.Context, e env) error {
		v, err := showCluster(ctx, e, flags, statusTable)
		if !*check {
			return err
		}
		if exit := (*exitError)(nil); err != nil && !errors.As(err, &exit) {
			return &exitError{exitUnreachable, err} // 1 would be a warning
		}
		return cmp.Or(err, v.health())
	})
	return cmd
}

// health is an error where something is wrong with the node, by the worst of it.
func (v clusterView) health() error {
	code := exitOK
	for _, p := range v.Problems {
		switch p.Severity {
		case "critical":
			code = exitStale
		case "warning":
			code = max(code, exitRefused)
		}
	}
	if !v.Ready {
		code = exitStale
	}
	if code == exitOK {
		return nil
	}
	return &exitError{code: code} // what is wrong has been shown
}

func statusTable(w io.Writer, v clusterView) {
	row := func(name, format string, args ...any) { fmt.Fprintf(w, name+"\t"+format+"\n", args...) }
	row("node", "%s of cluster %s", v.Name, v.Cluster)
	if v.Identity != "" {
		row("identity", "%s", v.Identity)
	}
	row("version", "%s, up %s", v.Version, millis(&v.UptimeMS))
	row("ready", "%v", v.Ready)
	row("staleness", "%s", millis(v.StalenessMS))
	if limit := v.Revocations.Max; limit > 0 {
		row("revocations", "%d of %d", v.Revocations.Total, limit)
	} else { // a follower whose parent states no limit
		row("revocations", "%d", v.Revocations.Total)
	}
	if f := v.Follows; f != nil {
		row(f.State, "%s, at depth %d", cmp.Or(f.Parent, "no parent yet"), f.Relays+1)
		row("members", "%s", cmp.Or(strings.Join(f.Members, ", "), "unknown"))
	} else {
		row("members", "%s", states(v))
	}
	if f := v.Followers; f != nil {
		row("followers", "%d of %d connected, %d including those below relays", len(f.Connected), f.Most, f.Total)
		for _, line := range f.tree() {
			row("", "%s", line)
		}
		if f.Stalest.Name != "" {
			row("stalest", "%s", f.Stalest)
		}
	}
	if v.Quorum != nil {
		row("majority", "%s", v.Quorum)
	}
	for _, c := range v.Transports {
		switch {
		case c.Connected:
			row(c.Name, "connected")
		case c.LastError == "":
			row(c.Name, "down")
		default:
			row(c.Name, "down: %s", strings.Join(strings.Fields(c.LastError), " "))
		}
	}
	if v.Key.Change > 0 {
		row("cluster key", "change %d, step %s", v.Key.Change, v.Key.Step)
	}
	if s := v.Settings; s.Digest != "" {
		row("settings", "%s", s.Digest)
		if len(s.Failing) > 0 {
			row("", "reload failed: %s", strings.Join(s.Failing, ", "))
		}
		if len(s.NeedRestart) > 0 {
			row("", "changed, but need a restart: %s", strings.Join(s.NeedRestart, ", "))
		}
	}
	for _, r := range v.Reasons {
		row("note", "%s", r)
	}
	for _, p := range v.Problems {
		if p.Deprecated {
			continue
		}
		row(p.Severity, "%s", p.What)
		row("", "%s", p.Meaning)
		row("", "What to do: %s", p.Do)
	}
}

// states says how many of the other members are in which state.
func states(v clusterView) string {
	count := map[string]int{}
	for _, m := range v.Members {
		count[m.State]++
	}
	var parts []string
	for _, state := range slices.Sorted(maps.Keys(count)) {
		parts = append(parts, fmt.Sprintf("%d %s", count[state], state))
	}
	if parts == nil {
		return "none"
	}
	return strings.Join(parts, ", ")
}

func membersCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "members", Short: "List the other members as one node sees them", Args: cobra.NoArgs}
	flags := addClientFlags(flagsOf(cmd), adminAddr)
	cmd.RunE = action(func(ctx context.Context, e env) error {
		_, err := showCluster(ctx, e, flags, membersTable)
		return err
	})
	cmd.AddCommand(forgetCommand(), acceptLossCommand())
	return cmd
}

func membersTable(w io.Writer, v clusterView) {
	if f := v.Follows; f != nil {
		fmt.Fprintf(w, "NAME\n%s\n\nA follower knows only the members' names. Ask a member for details.\n",
			strings.Join(f.Members, "\n"))
		return
	}
	if q := v.Quorum; q != nil {
		defer fmt.Fprintf(w, "\n%s\n", q)
	}
	fmt.Fprintln(w, "NAME\tSTATE\tSTALENESS\tLAST HEARD\tBEHIND\tUNACKED\tPROTOCOL")
	for _, m := range v.Members {
		protocol := "unknown"
		if m.Protocol > 0 {
			protocol = fmt.Sprint(m.Protocol)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%d\t%s\n",
			m.Name, m.State, millis(m.StalenessMS), millis(&m.LastHeardMS), m.Behind, m.Unacked, protocol)
	}
}

func millis(ms *float64) string {
	if ms == nil {
		return "unknown"
	}
	return telemetry.FormatDuration(time.Duration(*ms * float64(time.Millisecond)))
}

// showCluster prints what a node says of its cluster, and returns it.
func showCluster(
	ctx context.Context,
	e env,
	flags clientFlags,
	table func(io.Writer, clusterView),
) (v clusterView, err error) {
	c, err := flags.client()
	if err != nil {
		return v, err
	}
	status, answer, err := c.do(ctx, http.MethodGet, "/v1/cluster", c.admin, nil)
	if err != nil {
		return v, err
	}
	if status != http.StatusOK {
		return v, problemOf(status, answer)
	}
	if err := decodeAnswer(answer, &v); err != nil {
		return v, fmt.Errorf("read the node's answer: %w", err)
	}
	if c.json {
		_, err := fmt.Fprintf(e.stdout, "%s\n", legibleJSON(bytes.TrimSpace(answer)))
		return v, err
	}
	w := tabwriter.NewWriter(e.stdout, 0, 8, 2, ' ', 0)
	table(w, v)
	return v, w.Flush()
}
