// Command bench measures how long a token outlives its logout, in Rescind or in your API, and what Rescind costs.
//
//	go run ./bench               lists the commands
//	go run ./bench COMMAND -h    shows the flags of one
//	go run ./bench all --quick   runs most of them in short
//
// Every command takes --out report.html for a page and --json FILE for figures.
//
// Read this file first, which lists the commands. Then read internal/apiclient/description.go for the flags that
// describe an API, and internal/apiwindow/thief.go for the measurement of its window. The packages in internal do the
// work:
//
//	apiclient    logs in and out at the user's API; apitest has a fake API for tests
//	apiwindow    measures that API's window, as a thief would see it
//	propagation  the commands propagation, regions and follow
//	stress       load, faults and simulate: the guarantees under stress
//	compare      the commands that run Rescind beside Redis, SQL tables, NATS and golang-jwt
//	burst        many refreshes at once, beside an earlier release; its replicas run sessionapp
//	check        check, memory and verify: the cost of one check
//	node         start, durable, growth, consume and refresh: one node's resources and throughput
//	fixture      starts and stops clusters, servers and other processes
//	measure      generates load, times it, and judges answers
//	report       collects figures, and writes them as text, JSON and HTML
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"rescind/bench/internal/burst"
	"rescind/bench/internal/check"
	"rescind/bench/internal/compare"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/node"
	"rescind/bench/internal/propagation"
	"rescind/bench/internal/report"
	"rescind/bench/internal/stress"
)

// command is a subcommand of bench. run fills the result even if it returns an error because a guarantee was broken.
// It prints only its progress.
type command struct {
	name  string
	run   func(ctx context.Context, args []string, r *report.Result) error
	part  part
	about string // one line; empty for a command that only others start
}

// part selects when bench all runs a command.
type part int

const (
	never  part = iota
	inFull      // The command runs only without --quick.
	always
)

// commands are in the order of the page: what matters most comes first.
func commands() []command {
	return []command{
		{"replicas", compare.Replicas, always,
			"delay, CPU time and losses of a logout among API replicas, in memory or with PostgreSQL, compared with Redis"},
		{"services", compare.Services, inFull,
			"the next request after a logout at other services, and their checks, compared with Redis and NATS KV"},
		{"contention", compare.Contention, inFull,
			"logouts a second and deadlocks of replicas that share MariaDB or PostgreSQL, compared with a table"},
		{"imports", compare.Imports, inFull,
			"a check, a start and a logout on PostgreSQL, by import and transport"},
		{"sessions", compare.Sessions, inFull,
			"requests, logins, refreshes and lists of guard/sessions, compared with a hand-written table"},
		{"propagation", propagation.RunPropagation, always,
			"how long a token still works after its logout, in Rescind or in your API"},
		{"fleet", compare.Fleet, inFull,
			"delay, CPU time and losses of a logout across many API nodes, compared with Redis and NATS"},
		{"regions", propagation.RunRegions, inFull,
			"propagation delay and traffic between regions, and the effect of a broken link"},
		{"compare", compare.Run, always,
			"token checks with Rescind, compared with Redis, PostgreSQL and introspection"},
		{"load", stress.RunLoad, always, "an API under load, with every response checked for correctness"},
		{"faults", stress.RunFaults, always,
			"the staleness that nodes report during failures, compared with their actual lag"},
		{"check", check.RunCheck, always, "cost of one revocation lookup, compared with other data structures"},
		{"memory", check.RunMemory, always, "memory that the revocation list uses, and releases after expiry"},
		{"verify", check.RunVerify, always,
			"cost of verifying a token, compared with golang-jwt alone and with empty handlers"},
		{"simulate", stress.RunSimulate, always,
			"the guarantees under simulated faults, and simulated clusters of up to 10,000 nodes"},
		{"consume", node.RunConsume, inFull,
			"how often a one-time token is accepted twice, and the cost of preventing that"},
		{"follow", propagation.RunFollow, inFull,
			"propagation delay and startup time of followers, compared with plain TCP"},
		{"start", node.RunStart, inFull, "startup time of a node with millions of revocations, from disk or a peer"},
		{"durable", node.RunDurable, inFull,
			"speed of durable writes, compared with raw group commit, Pebble and JetStream"},
		{"growth", node.RunGrowth, inFull,
			"cost per member in clusters of 3 to 40, and check latency during 20,000 revocations a second"},
		{"issuer", compare.Issuer, inFull,
			"logins, refreshes and logouts of token/issuer, compared with sessions in PostgreSQL and Redis"},
		{"refresh", node.RunRefresh, never,
			"records, disk space and throughput of many refreshes, compared with another release"},
		{"burst", burst.Run, never,
			"logouts during a burst of refreshes in guard/sessions, and its speed compared with another release"},
		{"size", compare.Size, never, "megabytes and modules that each import adds to a program"},
		{"front", compare.Front, never, "/v1/check over HTTP, compared with nginx alone and golang-jwt with Redis"},
		{"all", runAll, never,
			"run every benchmark except burst, front, refresh and size; --quick runs the main ones within five minutes"},
		{"page", runPage, never, "combine the --json files of several runs into one HTML page"},
		{"diff", runDiff, never, "list the significant changes between two --json files"},
		{"publish", runPublish, never, "save a --json file for the manual, unless its machine was busy with other work"},
		{"followers", propagation.RunFollow, never, "an alias of follow"},
		{"follow-other", propagation.RunFollowHelper, never, ""},
		{"start-node", node.RunStartNode, never, ""},
		{"faults-nats", fixture.RunNATS, never, ""},
		{"replicas-one", compare.ServeReplica, never, ""},
		{"replicas-lossy", compare.LossyReplicas, never, ""},
		{"replicas-large", compare.LargeReplicas, never, ""},
		{"fleet-nats", compare.ServeJetStream, never, ""},
		{"front-ours", compare.ServeFront, never, ""},
		{"front-rival", compare.ServeFront, never, ""},
	}
}

// find returns the command that the arguments begin with.
func find(args []string) (c command, found bool) {
	for _, c := range commands() {
		if len(args) > 0 && c.name == args[0] {
			return c, true
		}
	}
	return c, false
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	c, found := find(os.Args[1:])
	if !found {
		usage()
		os.Exit(2)
	}

	// Package net/http logs the bytes that a server sends after an answer's end, and those may hold a token. The other
	// commands call only their own servers, and some of them are such servers, whose logs explain a failure.
	if callsUsersServers := c.name == "propagation" || c.name == "load"; callsUsersServers {
		log.SetOutput(io.Discard)
	}
	if c.measure(ctx, os.Args[2:]) != nil {
		os.Exit(1)
	}
}

// measure runs the command, prints its result and writes the files that its flags name, also where
// a guarantee was broken, so that the page shows what happened. It also prints the error that it returns.
func (c command) measure(ctx context.Context, args []string) error {
	r := report.New(c.name)
	r.Command = strings.Join(append([]string{"bench", c.name}, args...), " ")
	if c.about != "" {
		r.Title = strings.ToUpper(c.about[:1]) + c.about[1:]
	}
	if warning := c.warningOn(runtime.GOOS); warning != "" {
		r.Doubt(warning)
	}

	err := c.run(ctx, args, r)
	if errors.Is(err, flag.ErrHelp) {
		return nil
	}
	if len(r.Figures) > 0 {
		err = errors.Join(err, r.Output.Write(r))
	}
	if err != nil && ctx.Err() != nil && !errors.Is(err, report.ErrInterrupted) {
		err = report.ErrInterrupted
	}

	if err != nil && r.Conclusion != "" {
		err = r.Fail(err) // A file may have failed after a good verdict.
	}

	var text, complaint string
	if len(r.Figures) > 0 {
		text = r.Text()
	}
	if err != nil {
		complaint = fmt.Sprintf("bench %s: %v\n", c.name, err)
	}
	if r.Conclusion != "" { // The conclusion is the last line, also where both outputs meet.
		fmt.Fprint(os.Stderr, complaint)
		fmt.Print(text)
	} else {
		fmt.Print(text)
		fmt.Fprint(os.Stderr, complaint)
	}
	return err
}

// firstCommands are those that a user needs. The others serve the work on Rescind.
var firstCommands = []string{"propagation", "load", "replicas"}

const examples = `
Examples:
    go run ./bench propagation --quick                       Rescind's window on this machine
    go run ./bench propagation --api http://localhost:8000   the window of your own API, with or without Rescind
    go run ./bench load --api http://localhost:8000          a load test of that API
`

func usage() {
	list := func(c command) { fmt.Fprintf(os.Stderr, "  %-12s %s\n", c.name, c.about) }

	fmt.Fprint(os.Stderr, "usage: go run ./bench COMMAND [flags]; COMMAND -h shows the flags\n\n")
	for _, name := range firstCommands {
		c, _ := find([]string{name})
		list(c)
	}
	fmt.Fprint(os.Stderr, examples, "\nMore commands, for the work on Rescind:\n")
	for _, c := range commands() {
		if c.about != "" && !slices.Contains(firstCommands, c.name) {
			list(c)
		}
	}
}
