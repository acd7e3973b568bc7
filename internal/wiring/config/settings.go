package config

import (
	"fmt"
	"slices"
	"time"

	"rescind/internal/wiring/settingtext"
)

// Setting describes one setting.
type Setting struct {
	Key     string // "section.key": the name in the file, and of the flag after --
	Default string // as one would write it; empty: none
	Doc     string // one line
	Env     string // the environment variable
	Live    bool   // a running node applies a new value; others need a restart
	Auto    bool   // package guard/auto honours the setting; it refuses the others

	Entry []Field // of the list in the value, or in the file that it names; nil: it is not a list of entries
}

// Settings returns every setting in the order in which people should read them.
func Settings() []Setting {
	var all []Setting
	for _, s := range new(Config).settings() {
		all = append(all, s.Setting)
	}
	return all
}

// setting is the declaration of a setting, bound to its field in one Config. The function row makes it.
type setting struct {
	Setting
	codec
	marks         []mark
	notOnFollower string // see membersOnly
}

// A mark says how a setting behaves, beyond its value.
type mark int

const (
	// live marks a setting whose new value a running node applies; see cmd/node/internal/server/reloadable.go. A change
	// of any other setting is reported as needing a restart.
	live mark = iota

	// perNode marks a setting in which the nodes of one cluster may differ, such as a path. Digest leaves it out.
	perNode

	// ofStream marks a setting that only the store jetstream uses.
	ofStream

	// Package guard/auto applies the sections that describesNode names, and refuses all others. These marks make the
	// exceptions: it applies the setting, applies it to the listener of admin.addr, or refuses it.
	auto
	autoAdmin
	notAuto
)

// settings returns the rows of all sections, bound to the fields of c. Their order is that of the help text and of
// Print, and Digest depends on it.
func (c *Config) settings() []setting {
	return slices.Concat(
		clusterRows(c), httpRows(c), adminRows(c), grpcRows(c), oauthRows(c), gossipRows(c), natsRows(c), dataRows(c),
		tokenRows(c), memoryRows(c), revocationRows(c), checkRows(c), processRows(c), followRows(c), issuerRows(c),
		eventRows(c), oneTimeRows(c), storeRows(c),
	)
}

// row declares a setting. The default is a bool, a number, a time.Duration, or text as a user would write it. The codec
// names the field and its bounds; see codec.go. The help is one line.
func row(key string, byDefault any, c codec, help string, marks ...mark) setting {
	if d, ok := byDefault.(time.Duration); ok {
		byDefault = settingtext.Short(d)
	}
	s := setting{codec: c, marks: marks}
	s.Setting = Setting{
		Key: key, Default: fmt.Sprint(byDefault), Doc: help, Env: envName(key), Live: s.is(live),
		Auto: s.is(auto) || s.is(autoAdmin) || describesNode(key) && !s.is(notAuto),
	}
	return s
}

// sharedRow declares a setting that package guard/sqlguard reads too.
func sharedRow[T any](s settingtext.Shared[T], field *T, show func(T) string, help string, marks ...mark) setting {
	return row(s.Key, show(s.Default), single(field, show, s.Parse), help, marks...)
}

func (s setting) is(m mark) bool { return slices.Contains(s.marks, m) }

// membersOnly declares that s has no effect on a follower. A follower on which s is set logs why.
func (s setting) membersOnly(why string) setting {
	s.notOnFollower = why
	return s
}

// entries names the fields of the entries of a list.
func (s setting) entries(fields []Field) setting {
	s.Entry = fields
	return s
}

// envName returns the environment variable of key.
func envName(key string) string { return settingtext.Variable(key) }
