package config

import (
	"bytes"
	"errors"
	"flag"
	"slices"

	"rescind/internal/base/userfile"
	"rescind/internal/wiring/settingtext"
)

// Loader says where settings come from.
type Loader struct {
	Args     []string                     // flags, after the command's name
	Environ  []string                     // as os.Environ returns it
	ReadFile func(string) ([]byte, error) // nil means os.ReadFile, up to 1 MiB

	// CgroupMemory returns the memory limit of the control group that the process is
	// in, in bytes, or 0. nil means that there is none.
	CgroupMemory func() int64

	// Auto reads the settings for package guard/auto. The default store is then memory, and a setting that such a
	// program cannot honour is a problem.
	Auto bool

	// Lean narrows Auto to package guard/gossipguard, which has no admin API, no follower, and no store but memory and
	// a database. A setting that needs one of those is a problem.
	Lean bool

	// HasDB says that the program has set guard.Config.DB. The default store is then sql, and any other is a problem.
	HasDB bool

	// StartsNode says that the settings are for a node that is to run. They must then name its store, and its peers or
	// cluster.alone.
	StartsNode bool
}

// Load reads, merges and checks all settings. The error is flag.ErrHelp after
// --help, whatever else is wrong, and otherwise an *Error that lists every
// problem.
func (l Loader) Load() (*Config, error) {
	r := newReading(l)
	flags, help := r.flags(l.Args)
	if help {
		return nil, flag.ErrHelp
	}
	state := ""
	if !r.auto { // The state directory of a program that embeds a node is that program's own.
		state = stateDirectory(l.Environ)
	}
	r.defaultToStateDirectory(state)
	environ := r.environ(l.Environ)
	path, given := flags[configKey]
	if !given {
		path = environ[configKey]
	}
	if path.text != "" {
		path.text = userfile.Locate(path.text, "")
		r.file(path)
		r.used = append(r.used, path.text)
	}
	r.merge(environ)
	r.merge(flags)
	if r.auto {
		r.autoDefaults()
	} else {
		r.databaseDefault()
	}
	c := r.store()
	r.keyFromVariable(c, environ[keyName])
	if l.Lean && r.refuseWhatNeedsAuto(c) {
		return nil, &Error{Problems: r.problems} // The checks below would advise settings that need package auto too.
	}
	r.derive(c)
	if r.auto {
		r.checkAuto(c)
	}
	r.checkDataDir(c)
	r.checkStateDirectory(c, state)
	r.deriveMemory(c, l)
	if l.StartsNode {
		r.checkStart(c, l.Environ)
	}
	if len(r.problems) > 0 {
		return nil, &Error{Problems: r.problems}
	}
	return c, nil
}

// Error lists what is wrong with the settings.
type Error = settingtext.Error

// Problem is one thing that is wrong with the settings.
type Problem = settingtext.Problem

const configKey = settingtext.ConfigKey

// reading collects values and problems.
type reading struct {
	auto     bool               // see Loader.Auto
	isLean   bool               // see Loader.Lean
	hasDB    bool               // see Loader.HasDB
	config   *Config            // what store fills
	settings []setting          // bound to config
	known    map[string]setting // by key
	values   map[string]value   // of every key, the one that wins so far
	problems []Problem
	read     func(string) ([]byte, error)
	used     []string // the files that hold settings
	empty    []string // the files of settings or issuers that held only white space

	// emptySources has, by key, a place that names the setting without a value.
	emptySources map[string]string
}

func newReading(l Loader) *reading {
	r := &reading{config: new(Config), read: l.ReadFile}
	r.auto, r.hasDB, r.settings = l.Auto, l.HasDB, r.config.settings()
	r.known = make(map[string]setting, len(r.settings))
	r.values = make(map[string]value, len(r.settings))
	r.isLean = l.Lean
	r.emptySources = map[string]string{}
	if r.read == nil {
		r.read = readFile
	}
	for _, s := range r.settings {
		r.known[s.Key] = s
		r.values[s.Key] = value{text: s.Default, source: "default"}
	}
	return r
}

// defaultConfig returns a Config that holds the default of every setting, with nothing derived.
func defaultConfig() *Config { return newReading(Loader{}).store() }

func (r *reading) knows(key string) bool { return r.known[key].Key != "" }

// merge lets the values of a layer win over what was read before.
func (r *reading) merge(layer map[string]value) {
	for key, v := range layer {
		if r.knows(key) {
			r.values[key] = v
		}
	}
}

// store parses every value.
func (r *reading) store() *Config {
	c := r.config
	c.sources, c.read, c.files, c.auto = map[string]string{}, r.read, r.used, r.auto
	c.isLean = r.isLean
	for _, s := range r.settings {
		v := located(s.Key, r.values[s.Key])
		v.read = r.readSettings
		c.sources[s.Key] = v.source
		err := storeTolerantly(s, v)
		var several *Error
		switch {
		case errors.As(err, &several):
			r.problems = append(r.problems, several.Problems...)
		case err != nil:
			r.bad(s.Key, v, "use "+err.Error())
		}
	}
	c.empty = r.empty
	c.emptyWarnings = r.emptyWarnings()
	return c
}

// readSettings reads a file of settings or issuers, and records whether the file is empty.
func (r *reading) readSettings(path string) ([]byte, error) {
	content, err := r.read(path)
	if err != nil {
		return nil, err
	}
	if text, err := userfile.Text(content); err == nil && len(bytes.TrimSpace(text)) == 0 {
		r.empty = append(r.empty, path)
	}
	return content, nil
}

// refuse reports a problem with the value of key that wins.
func (r *reading) refuse(key, want string) { r.bad(key, r.values[key], want) }

// parsed reports whether no problem with key has been found so far.
func (r *reading) parsed(key string) bool {
	return !slices.ContainsFunc(r.problems, func(p Problem) bool { return p.Key == key })
}

func (r *reading) bad(key string, v value, want string) {
	if r.auto && v.source == envName(key) { // Package guard/auto names a setting by its variable.
		v.source = "environment"
	}
	if key == urlKey || key == settingtext.FollowKey.Key { // A malformed value does not show where its secret is.
		v.text = ""
	}
	r.problems = append(r.problems, Problem{Key: key, Value: settingtext.Repeatable(v.text), Source: v.source, Want: want})
}
