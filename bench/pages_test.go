package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
)

// TestCommandsFillTheirPages runs each command as small as it gets. The names of
// figures are a contract; what they are is not tested.
func TestCommandsFillTheirPages(t *testing.T) {
	var background sync.WaitGroup
	defer background.Wait()
	for _, c := range []struct {
		args    []string
		figures []string
		zero    []string
		rounds  []string
	}{
		{ // first, because a stopped cluster releases memory late, which would hide the heap of a small set
			[]string{"memory", "--entries", "1000", "--curve", "1000"},
			[]string{"memory.1000.bytes_per_entry", "memory.1000.gc_ms", "memory.curve.1000.rescind.bytes_per_entry",
				"memory.curve.1000.map.bytes_per_entry"}, nil, nil,
		},
		{ // without Redis, which may not be installed
			[]string{"fleet", "--systems", "rescind,nats", "--nodes", "3", "--rates", "100", "--duration", "100ms",
				"--rounds", "1", "--loss=false"},
			[]string{"fleet.rescind.n3.r100.p50_ms", "fleet.rescind.n3.r100.acknowledged.p50_ms",
				"fleet.nats.n3.r100.p99_ms", "fleet.rescind.n3.r100.ratio.nats.p50_ms"},
			[]string{"fleet.rescind.n3.r100.late_or_failed", "fleet.nats.n3.r100.late_or_failed"},
			[]string{"fleet.rescind.n3.r100.p50_ms"},
		},
		{ // without Redis, which may not be installed
			[]string{"replicas", "--systems", "both", "--replicas", "3", "--duration", "200ms", "--idle", "50ms",
				"--rounds", "1", "--records", "100", "--joining", "2", "--next", "2"},
			[]string{"replicas.n3.both.p50_ms", "replicas.n3.both.acknowledged_ms", "replicas.kill.both.calls",
				"replicas.join.both.one_s", "replicas.join.both.many_s", "replicas.next.both.busy.requests"},
			[]string{"replicas.lost"}, []string{"replicas.n3.both.p50_ms"},
		},
		{
			[]string{
				"propagation", "--nodes", "2", "--rate", "100", "--duration", "200ms", "--warm-up", "50ms", "--rounds",
				"1", "--carriers", "both", "--rivals=false", "--scopes", "jti=1,sid=1,sub=1", "--id-bytes", "36",
			},
			[]string{"window.both.n2.p50_ms", "window.both.n2.p90_ms", "window.both.n2.each.p90_ms",
				"window.acknowledged.p50_ms", "window.refused.p50_ms"}, []string{"window.lost"},
			[]string{"window.both.n2.p50_ms"},
		},
		{
			[]string{"simulate", "--seeds", "1", "--nodes", "10,100", "--real", "0", "--followers", "3",
				"--revocations", "10"}, []string{"sim.seeds", "sim.followers.leaf.window.p50_ms",
				"scale.both.n100.loss1.model.p99_ms", "scale.nats.n10.loss0.model.last.p99_ms"},
			[]string{"sim.violations"}, nil,
		},
		{
			[]string{"followers", "--followers", "3", "--rate", "100", "--duration", "100ms", "--records", "100",
				"--rounds", "1", "--large", "0", "--herd", "2", "--delay", "5ms", "--idle", "0"},
			[]string{"followers.region.p50_ms", "followers.spread.p50_ms", "followers.join.ratio.tcp"},
			[]string{"followers.lost", "followers.understated"}, nil,
		},
		{
			[]string{"verify", "--rounds", "1", "--tokens", "2", "--repeats", "2", "--revoked", "10", "--active", "50"},
			[]string{"check.http.ratio.empty", "check.grpc.allocs", "verify.cached.es256.ratio.golang_jwt",
				"verify.first.hs256.ns", "verify.active.50.ratio.golang_jwt"}, nil,
			[]string{"verify.first.hs256.ns"},
		},
		{
			args:    []string{"start", "--records", "100", "--rounds", "1"},
			figures: []string{"start.disk.100.s", "join.100.s", "join.follower.100.ratio.merge"},
		},
		{
			args: []string{"durable", "--writers", "2", "--duration", "10ms", "--rounds", "1"},
			figures: []string{
				"durable.disk.ratio.raw", "durable.disk.ratio.same_batch", "durable.shared.ratio.jetstream",
			},
		},
		{
			args:    []string{"growth", "--nodes", "", "--entries", "100", "--duration", "10ms", "--rounds", "1"},
			figures: []string{"growth.check.snapshot.p999_ns", "growth.check.comparison.per_second"},
		},
	} {
		check := func(t *testing.T) {
			dir := t.TempDir()
			file, page := filepath.Join(dir, "figures.json"), filepath.Join(dir, "report.html")
			command, _ := find(c.args)
			if err := command.measure(t.Context(), append(c.args[1:], "--json", file, "--out", page)); err != nil {
				t.Fatal(err)
			}
			r, err := report.Read(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, name := range c.figures {
				if r.Figures[name] <= 0 {
					t.Errorf("%s is %v", name, r.Figures[name])
				}
			}
			for _, name := range c.zero {
				if v, there := r.Figures[name]; !there || v != 0 {
					t.Errorf("%s is %v (there: %v)", name, v, there)
				}
			}
			for _, name := range c.rounds {
				if len(r.Samples[name]) != 1 {
					t.Errorf("%s has rounds %v", name, r.Samples[name])
				}
			}
			html, err := os.ReadFile(page)
			if err != nil {
				t.Fatal(err)
			}
			if bytes.Contains(html, []byte("NaN")) {
				t.Error("the page shows a value that is not a number")
			}
			if !slices.ContainsFunc(r.Blocks, func(b report.Block) bool { return b.Table != nil }) {
				t.Error("the page has no table")
			}
			wantPlot := slices.Contains([]string{"propagation", "simulate", "replicas"}, c.args[0])
			if wantPlot && !bytes.Contains(html, []byte("<svg")) {
				t.Error("the page has no plot")
			}
		}
		if c.args[0] == "replicas" { // It mostly waits for other processes, so the later commands run meanwhile.
			background.Go(func() { t.Run(c.args[0], check) })
		} else {
			t.Run(c.args[0], check)
		}
	}
}

// TestQuickFlagsAreKnown: bench all runs each part with flags that it has.
func TestQuickFlagsAreKnown(t *testing.T) {
	names := parts(true)
	if slices.Contains(names, "regions") || !slices.Contains(parts(false), "regions") {
		t.Error("regions takes a minute: it is for the long page")
	}
	if !slices.Contains(parts(false), "fleet") {
		t.Error("the full bench all leaves fleet out")
	}
	for _, name := range []string{"propagation", "check", "memory", "verify", "simulate"} {
		if !slices.Contains(names, name) {
			t.Errorf("bench all leaves %s out", name)
		}
	}
	if names[0] != "replicas" {
		t.Errorf("the page begins with %s", names[0])
	}
	for _, name := range parts(false) {
		c, _ := find([]string{name})
		err := c.run(t.Context(), []string{"--quick", "stray"}, report.New(name))
		if err == nil || !strings.Contains(err.Error(), `"stray"`) {
			t.Errorf("bench %s --quick: %v", name, err)
		}
	}
}

// TestOnePageFromSeveralFiles: figures and settings of parts are found in the
// whole, and a page is made from files.
func TestOnePageFromSeveralFiles(t *testing.T) {
	dir := t.TempDir()
	whole := report.New("all")
	var files []string
	for _, name := range []string{"propagation", "check"} {
		r := report.New(name)
		r.Title = "The part " + name
		r.Settings("rate", 200)
		r.Rounds(name+".p50_ms", []float64{1, 2, 3})
		file := filepath.Join(dir, name+".json")
		if err := (report.Output{JSON: file}).Write(r); err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
		whole.Include(r)
	}
	if whole.Figures["check.p50_ms"] != 2 || len(whole.Samples["propagation.p50_ms"]) != 3 ||
		whole.Setting["check.rate"] != 200 {
		t.Errorf("%v, %v", whole.Figures, whole.Setting)
	}
	fromWhole, fromFiles := filepath.Join(dir, "whole.html"), filepath.Join(dir, "files.html")
	if err := (report.Output{HTML: fromWhole, JSON: filepath.Join(dir, "whole.json")}).Write(whole); err != nil {
		t.Fatal(err)
	}
	if err := runPage(t.Context(), append([]string{"--out", fromFiles}, files...), report.New("page")); err != nil {
		t.Fatal(err)
	}
	a, _ := os.ReadFile(fromWhole)
	b, _ := os.ReadFile(fromFiles)
	for _, part := range []string{"The part propagation", "The part check"} {
		if !bytes.Contains(a, []byte(part)) || !bytes.Contains(b, []byte(part)) {
			t.Errorf("a page lacks %q", part)
		}
	}
	var doc struct{ Figures map[string]float64 }
	text, err := os.ReadFile(filepath.Join(dir, "whole.json"))
	if err == nil {
		err = json.Unmarshal(text, &doc)
	}
	if err != nil || len(doc.Figures) != 2 {
		t.Errorf("%v: %v", err, doc.Figures)
	}
}

func TestReplicasWithADatabase(t *testing.T) {
	if _, err := exec.LookPath("initdb"); err != nil {
		t.Skip("PostgreSQL's initdb is not installed")
	}
	t.Parallel()
	const replicas = "replicas --systems database --replicas 3 --rounds 1 --duration 100ms --idle 100ms --next 2 " +
		"--rate 20 --stored 100 --refreshes 10000 --database "
	var runs sync.WaitGroup // Each run mostly waits for a new database.
	defer runs.Wait()
	for line, figures := range map[string][]string{
		"compare --database-only --rounds 1 --slice 1ms": {"check.sql.ratio.memory", "request.blacklist.ratio.memory"},

		replicas + "next":       {"next.sql_off.busy.requests", "next.blacklist.idle.requests"},
		replicas + "logout":     {"logout.sql.ratio.sum"},
		replicas + "idle,start": {"idle.100.rows", "start.100.s"},
		replicas + "refresh":    {"refresh.rows.ratio.list", "refresh.blacklist.mb"},
	} {
		runs.Go(func() {
			args := strings.Fields(line)
			c, _ := find(args)
			r := report.New(c.name)
			if err := c.run(t.Context(), args[1:], r); err != nil {
				t.Errorf("bench %s: %v", line, err)
			}
			for _, name := range figures {
				if r.Figures[c.name+".database."+name] <= 0 {
					t.Errorf("bench %s: %s is missing from %v", line, name, r.Figures)
				}
			}
		})
	}
}

func TestImports(t *testing.T) {
	if _, err := exec.LookPath("initdb"); err != nil {
		t.Skip("PostgreSQL's initdb is not installed")
	}
	t.Parallel()
	c, _ := find([]string{"imports"})
	r := report.New(c.name)
	if err := c.run(t.Context(), strings.Fields("--records 20 --tokens 10 --rounds 1 --slice 1ms"), r); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"imports.sqlguard.ratio.check_ns", "imports.sqlguard.ratio.ready_ms"} {
		if r.Figures[name] <= 0 {
			t.Errorf("%s is missing from %v", name, r.Figures)
		}
	}
}

func TestContention(t *testing.T) {
	t.Parallel()
	c, _ := find([]string{"contention"})
	r := report.New(c.name)
	err := c.run(t.Context(), strings.Fields("--replicas 2 --rate 50 --rounds 1 --duration 200ms"), r)
	if missing, ok := errors.AsType[*proc.Missing](err); ok {
		t.Skip(missing)
	}
	for _, server := range []string{"mariadb", "postgres"} {
		prefix := "contention." + server + "."
		for _, system := range []string{"sql", "sql_off", "blacklist"} {
			deadlocks, isCounted := r.Figures[prefix+system+".deadlocks"]
			if r.Figures[prefix+system+".calls"] != 10 || !isCounted || deadlocks != 0 {
				t.Fatalf("%s on %s: the error is %v, and the figures are %v", system, server, err, r.Figures)
			}
		}
		if r.Figures[prefix+"sql.ratio.blacklist.p50_ms"] <= 0 {
			t.Errorf("the ratio on %s is missing from %v", server, r.Figures)
		}
	}
}

func TestSessions(t *testing.T) {
	t.Parallel()
	for _, server := range []string{"postgres", "mariadb"} {
		t.Run(server, func(t *testing.T) {
			t.Parallel()
			c, _ := find([]string{"sessions"})
			r := report.New(c.name)
			args := strings.Fields("--rounds 1 --calls 10 --small 100 --large 1000 --idle 10 --server " + server)
			err := c.run(t.Context(), args, r)
			if missing, ok := errors.AsType[*proc.Missing](err); ok {
				t.Skip(missing)
			}
			if err != nil {
				t.Fatal(err)
			}

			prefix := "sessions." + server + "."
			for _, name := range []string{
				"request.ratio.own", "request.ratio.table", "login.ratio.table", "refresh.ratio.table",
				"list.ratio.small", "refresh.ratio.small", "login.rescind.allocations",
			} {
				if r.Figures[prefix+name] <= 0 {
					t.Errorf("%s is missing from %v", name, r.Figures)
				}
			}
			if _, isMeasured := r.Figures[prefix+"idle.bytes"]; !isMeasured {
				t.Errorf("the memory of idle sessions is missing from %v", r.Figures)
			}
		})
	}
}

func TestReplicasUnderPacketLoss(t *testing.T) {
	t.Parallel()
	c, _ := find([]string{"replicas"})
	r := report.New(c.name)
	args := strings.Fields("--quick --systems gossip --replicas 3 --rounds 0 --next 0 --idle 1ms --lossy 3")
	if err := c.run(t.Context(), args, r); err != nil {
		t.Fatal(err)
	}
	if len(r.Noise) > 0 { // The machine cannot make a network namespace.
		t.Skip(r.Noise)
	}
	if r.Figures["replicas.lossy.n3.gossip.calls"] != 3 || r.Figures["replicas.lossy.n3.gossip.p99_ms"] <= 0 {
		t.Errorf("the figures are %v", r.Figures)
	}
}
