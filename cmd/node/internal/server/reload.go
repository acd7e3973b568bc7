package server

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"rescind/internal/server/httpapi"
	"rescind/internal/wiring/config"
)

// reloadEvery is how often the reloader looks for changed files. Polling is cheap and works on every file system, also
// where Kubernetes swaps a directory of symbolic links.
const reloadEvery = 2 * time.Second

// settingsName stands for the settings themselves in logs and in the status, beside the names of the parts.
const settingsName = "settings"

// reloadable is a part of a node that is built from settings and the files that they name, and is rebuilt when those
// change.
type reloadable struct {
	name string

	// files returns the paths that the part reads. A path is empty if its setting is not set.
	files func(*config.Config) []string

	// prepare reads and checks everything that the part needs, and changes nothing. commit applies the result and
	// cannot fail.
	prepare func(*config.Config) (commit func(), err error)
}

// reloader keeps the parts of a node in step with its settings.
//
// Changed settings take effect in all parts or in none, because every part prepares before any part commits. A changed
// file that the settings name takes effect in the part that reads it, even while the settings or other parts fail to
// load. After a failure the previous configuration stays in effect. The reloader retries at every poll, and logs the
// failure once for each change of the files.
type reloader struct {
	load    func() (*config.Config, error)
	parts   []reloadable
	log     *slog.Logger
	started *config.Config // the settings at startup, which stay in effect where a change needs a restart

	// Only the goroutine of run uses these fields.
	settingsFiles fileSet
	partFiles     []fileSet // indexed like parts
	warned        []string  // the result of Config.Warnings that was logged last

	mu       sync.Mutex      // guards the fields below
	cfg      *config.Config  // the settings that were applied last
	loadedAt time.Time       // when a changed setting was last applied
	readAt   time.Time       // when a reload last left nothing failing
	failing  map[string]bool // the names of the parts whose last reload failed, and settingsName
	failures uint64          // how many failures were logged
}

// fileSet is the reload state of a set of files.
type fileSet struct {
	read     []stamp // the stamps taken just before the last successful read
	reported []stamp // the stamps of the last failure that was logged
	loaded   bool    // false before the reloader's first read, and after a failure
}

func (f *fileSet) needsReload(now []stamp) bool { return !f.loaded || !slices.Equal(now, f.read) }

func newReloader(
	cfg *config.Config, load func() (*config.Config, error), log *slog.Logger, parts []reloadable,
) *reloader {
	r := &reloader{
		load: load, parts: parts, log: log, started: cfg,
		settingsFiles: fileSet{read: stamps(cfg.Files())}, partFiles: make([]fileSet, len(parts)), warned: cfg.Warnings(),
		cfg: cfg, loadedAt: time.Now(), readAt: time.Now(), failing: map[string]bool{},
	}
	for i, part := range parts {
		r.partFiles[i].read = stamps(part.files(cfg))
	}
	return r
}

// run reloads what has changed at every poll, and everything at every hangup, until ctx ends. The first poll also
// reloads everything, because a file may have changed between the node's first read and the first stamp.
func (r *reloader) run(ctx context.Context, every time.Duration, hangup <-chan os.Signal) {
	poll := time.NewTicker(every)
	defer poll.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-hangup:
			r.settingsFiles.reported = nil // The operator gets an answer, even if the failure was logged before.
			if r.reloadAll() {
				r.log.Info("SIGHUP: reloaded settings and files")
			}
		case <-poll.C:
			if !r.settingsFiles.needsReload(stamps(r.config().Files())) || !r.reloadAll() {
				r.reloadChangedParts()
			}
		}
	}
}

// reloadAll reads the settings and every file that they name, and applies all of it or nothing. It reports whether it
// succeeded.
func (r *reloader) reloadAll() bool {
	old := r.config()
	before := stamps(old.Files())
	cfg, commits, read, err := r.prepareAll()
	if err != nil {
		r.recordFailure(settingsName, &r.settingsFiles, before, err)
		return false
	}
	for _, commit := range commits {
		commit()
	}
	if !slices.Equal(before, r.settingsFiles.read) {
		r.log.Info("reloaded", "what", settingsName, "changed", strings.Join(old.Changed(cfg), ", "))
	}
	r.settingsFiles = fileSet{read: stampsBefore(before, old.Files(), cfg.Files()), loaded: true}
	r.logNeedRestart(cfg)
	r.logNewWarnings(cfg)
	for _, warning := range cfg.Inapplicable() {
		if !slices.Contains(old.Inapplicable(), warning) {
			r.log.Warn(warning)
		}
	}
	for i := range r.parts {
		r.markLoaded(i, read[i])
	}
	r.recordSuccess(cfg)
	return true
}

// prepareAll does the steps of reloadAll that can fail. read has the stamps of each part's files.
func (r *reloader) prepareAll() (cfg *config.Config, commits []func(), read [][]stamp, err error) {
	if cfg, err = r.load(); err != nil {
		return nil, nil, nil, err
	}
	if err := r.config().CheckNotEmptied(cfg); err != nil {
		return nil, nil, nil, err
	}
	for _, part := range r.parts {
		read = append(read, stamps(part.files(cfg)))
		commit, err := part.prepare(cfg)
		if err != nil {
			return nil, nil, nil, fmt.Errorf("%s: %w", part.name, err)
		}
		commits = append(commits, commit)
	}
	return cfg, commits, read, nil
}

// reloadChangedParts rebuilds each part whose files have changed, with the settings that are in effect.
func (r *reloader) reloadChangedParts() {
	cfg := r.config()
	for i, part := range r.parts {
		now := stamps(part.files(cfg))
		if !r.partFiles[i].needsReload(now) {
			continue
		}
		commit, err := part.prepare(cfg)
		if err != nil {
			r.recordFailure(part.name, &r.partFiles[i], now, err)
			continue
		}
		commit()
		r.logNewWarnings(cfg)
		r.markLoaded(i, now)
		r.recordRecovery(part.name)
	}
}

// markLoaded notes that part i has applied the files with these stamps, and logs the reload if they have changed.
func (r *reloader) markLoaded(i int, read []stamp) {
	if !slices.Equal(read, r.partFiles[i].read) {
		r.log.Info("reloaded", "what", r.parts[i].name)
	}
	r.partFiles[i] = fileSet{read: read, loaded: true}
}

// logNewWarnings logs the warnings about cfg and its files that did not apply at the previous reload.
func (r *reloader) logNewWarnings(cfg *config.Config) {
	warnings := cfg.Warnings()
	for _, warning := range warnings {
		if !slices.Contains(r.warned, warning) {
			r.log.Warn(warning)
		}
	}
	r.warned = warnings
}

// logNeedRestart logs the settings of cfg that need a restart, if that list has changed.
func (r *reloader) logNeedRestart(cfg *config.Config) {
	now := r.started.NeedRestart(cfg)
	if slices.Equal(now, r.started.NeedRestart(r.config())) {
		return
	}
	if len(now) == 0 {
		r.log.Info("no setting needs a restart any more")
		return
	}
	for _, key := range now {
		r.log.Warn("this setting has changed, but needs a restart to take effect", "setting", key)
	}
}

// recordFailure schedules a retry. It logs and counts the failure only once for each version of the files.
func (r *reloader) recordFailure(name string, files *fileSet, now []stamp, err error) {
	files.loaded = false
	if files.reported != nil && slices.Equal(now, files.reported) {
		return
	}
	files.reported = now
	r.log.Error("reload failed; the previous configuration stays in effect", "what", name, "error", err)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failing[name] = true
	r.failures++
}

// recordRecovery notes that one part has loaded.
func (r *reloader) recordRecovery(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.failing, name)
	if len(r.failing) == 0 {
		r.readAt = time.Now()
	}
}

// recordSuccess notes that cfg is in effect in all parts.
func (r *reloader) recordSuccess(cfg *config.Config) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.cfg.Changed(cfg)) > 0 {
		r.loadedAt = time.Now()
	}
	r.cfg = cfg
	r.readAt = time.Now()
	clear(r.failing)
}

// config returns the settings that were applied last.
func (r *reloader) config() *config.Config {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cfg
}

// status returns the state of reloading, as the HTTP API reports it.
func (r *reloader) status() httpapi.SettingsStatus {
	r.mu.Lock()
	defer r.mu.Unlock()
	return httpapi.SettingsStatus{
		Digest: r.cfg.Digest(), LoadedAt: r.loadedAt, ReadAt: r.readAt, Failing: slices.Sorted(maps.Keys(r.failing)),
		Failures: r.failures, NeedRestart: r.started.NeedRestart(r.cfg),
	}
}

// stamp identifies a version of a file. The zero stamp stands for a missing file.
type stamp struct {
	changed time.Time
	size    int64
}

func stamps(files []string) []stamp {
	all := make([]stamp, len(files))
	for i, path := range files {
		if info, err := os.Stat(path); path != "" && err == nil {
			all[i] = stamp{info.ModTime(), info.Size()}
		}
	}
	return all
}

// stampsBefore returns the stamps of files, which have just been read. before has the stamps that the paths in old had
// before that read. A file in old keeps its earlier stamp, so that the next poll notices a change during the read.
func stampsBefore(before []stamp, old, files []string) []stamp {
	all := stamps(files)
	for i, path := range files {
		if k := slices.Index(old, path); k >= 0 {
			all[i] = before[k]
		}
	}
	return all
}
