package server

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/testing/fixtures"
	"rescind/internal/wiring/config"
)

// reloadRig is a reloader of two parts, each of which reads a file.
type reloadRig struct {
	dir      string
	r        *reloader
	log      strings.Builder
	applied  [2]string // what each part has committed
	attempts [2]int
	hangup   chan os.Signal
}

// newReloadRig starts a reloader on the test's virtual clock.
func newReloadRig(t *testing.T) *reloadRig {
	rig := &reloadRig{dir: t.TempDir(), hangup: make(chan os.Signal, 1)}
	rig.put(t, "node.yaml", "log: {level: info}\n")
	partOf := func(i int, name string) reloadable {
		path := filepath.Join(rig.dir, name)
		rig.put(t, name, "first")
		files := func(*config.Config) []string { return []string{path} }
		return reloadable{name, files, func(*config.Config) (func(), error) {
			rig.attempts[i]++
			b, err := os.ReadFile(path)
			if strings.HasPrefix(string(b), "broken") {
				err = errors.New("it is broken")
			}
			return func() { rig.applied[i] = string(b) }, err
		}}
	}
	load := func() (*config.Config, error) {
		return config.Loader{Args: []string{"--config", filepath.Join(rig.dir, "node.yaml")}}.Load()
	}
	cfg, err := load()
	if err != nil {
		t.Fatal(err)
	}
	rig.r = newReloader(cfg, load, slog.New(slog.NewTextHandler(&rig.log, nil)),
		[]reloadable{partOf(0, "a"), partOf(1, "b")})
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); rig.r.run(ctx, time.Second, rig.hangup) }()
	t.Cleanup(func() { stop(); <-ended })
	return rig
}

func (rig *reloadRig) put(t *testing.T, name, content string) {
	t.Helper()
	fixtures.ReplaceFile(t, filepath.Join(rig.dir, name), content)
}

// passed lets the reloader poll this many times.
func (rig *reloadRig) passed(times int) {
	synctest.Sleep(time.Duration(times) * time.Second)
}

func (rig *reloadRig) want(t *testing.T, a, b, level string, failing ...string) {
	t.Helper()
	if rig.applied != [2]string{a, b} || strings.ToLower(rig.r.config().Log.Level.String()) != level {
		t.Errorf("in force is %q at level %v, want %q %q at %s\n%s",
			rig.applied, rig.r.config().Log.Level, a, b, level, rig.log.String())
	}
	if got := rig.r.status().Failing; !slices.Equal(got, failing) {
		t.Errorf("failing is %q, want %q", got, failing)
	}
}

// The first poll reads everything, and later polls skip unchanged files.
func TestReloadAtTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rig := newReloadRig(t)
		rig.put(t, "a", "changed since it was first read")
		rig.passed(10)
		rig.want(t, "changed since it was first read", "first", "info")
		if rig.attempts != [2]int{1, 1} {
			t.Errorf("the files were read %d times", rig.attempts)
		}
	})
}

// Changed settings take effect in all parts or in none. A failure is logged once, and retried.
func TestReloadIsAllOrNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rig := newReloadRig(t)
		rig.passed(1)
		rig.put(t, "b", "broken")
		rig.passed(1)
		rig.put(t, "node.yaml", "log: {level: debug}\n")
		rig.passed(5)
		rig.want(t, "first", "first", "info", "b", "settings")
		rig.put(t, "node.yaml", "log: {level: nonsense}\n")
		rig.passed(5)
		rig.want(t, "first", "first", "info", "b", "settings")
		if n := strings.Count(rig.log.String(), "stays in effect"); n != 3 {
			t.Errorf("three faults are told %d times:\n%s", n, rig.log.String())
		}
		if got := rig.r.status().Failures; got != 3 {
			t.Errorf("%d failures are counted", got)
		}
		rig.put(t, "a", "a file of its own")
		rig.passed(1) // Part a reloads although the settings and part b are broken.
		rig.want(t, "a file of its own", "first", "info", "b", "settings")
		rig.put(t, "node.yaml", "log: {level: warn}\n")
		rig.passed(1)
		rig.want(t, "a file of its own", "first", "info", "b", "settings")
		before := rig.r.status().ReadAt
		rig.put(t, "b", "good again")
		rig.passed(1)
		rig.want(t, "a file of its own", "good again", "warn")
		if s := rig.r.status(); !s.ReadAt.After(before) || !s.LoadedAt.After(before) {
			t.Errorf("the status is %+v", s)
		}
	})
}

func TestReloadRefusesAnEmptiedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rig := newReloadRig(t)
		settings := "log: {level: warn}\ntokens: {issuers: issuers.yaml}\n"
		const issuers = "- issuer: https://id.test\n"
		rig.put(t, "issuers.yaml", issuers)
		rig.put(t, "node.yaml", settings)
		rig.passed(1)
		for name, content := range map[string]string{"node.yaml": settings, "issuers.yaml": issuers} {
			for _, empty := range []string{"", " \r\n", "\uFEFF\n"} {
				rig.put(t, name, empty)
				rig.passed(2)
				rig.want(t, "first", "first", "warn", "settings")
				if len(rig.r.config().Tokens.Issuers) != 1 || !strings.Contains(rig.log.String(), name+" is empty") {
					t.Errorf("%s with %q: want one issuer and a report:\n%s", name, empty, rig.log.String())
				}
				rig.put(t, name, content)
				rig.passed(1)
				rig.want(t, "first", "first", "warn")
			}
		}
		rig.put(t, "issuers.yaml", "[]")
		rig.passed(1)
		if issuers := rig.r.config().Tokens.Issuers; len(issuers) != 0 {
			t.Errorf("an empty list leaves %d issuers", len(issuers))
		}
		rig.put(t, "node.yaml", "{}")
		rig.passed(1)
		rig.want(t, "first", "first", "info")
	})
}

// SIGHUP reads all files, including those that look unchanged.
func TestReloadAtHangup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rig := newReloadRig(t)
		rig.passed(1)
		rig.hangup <- os.Interrupt
		synctest.Wait()
		if rig.attempts != [2]int{2, 2} || !strings.Contains(rig.log.String(), "SIGHUP") {
			t.Errorf("the files were read %d times:\n%s", rig.attempts, rig.log.String())
		}
		rig.put(t, "b", "broken")
		for range 2 { // Each signal logs the failure again.
			rig.hangup <- os.Interrupt
			synctest.Wait()
		}
		rig.want(t, "first", "first", "info", "settings")
		if n := strings.Count(rig.log.String(), "stays in effect"); n != 2 {
			t.Errorf("told %d times:\n%s", n, rig.log.String())
		}
	})
}

// A setting that needs a restart is logged once, and leaves the status when the change is reverted.
func TestReloadNamesWhatNeedsARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rig := newReloadRig(t)
		rig.put(t, "node.yaml", "log: {level: warn}\nhttp: {addr: ':1'}\ndata: {dir: x}\n")
		rig.passed(3)
		if got := rig.r.status().NeedRestart; !slices.Equal(got, []string{"data.dir", "http.addr"}) {
			t.Errorf("a restart is needed for %v", got)
		}
		if log := rig.log.String(); strings.Count(log, "setting=data.dir") != 1 ||
			strings.Count(log, "setting=http.addr") != 1 || strings.Contains(log, "setting=log.level") {
			t.Errorf("the log:\n%s", log)
		}
		rig.want(t, "first", "first", "warn")
		rig.put(t, "node.yaml", "log: {level: debug}\n")
		rig.passed(1)
		if got := rig.r.status().NeedRestart; got != nil ||
			!strings.Contains(rig.log.String(), "no setting needs a restart") {
			t.Errorf("a restart is still needed for %v", got)
		}
	})
}
