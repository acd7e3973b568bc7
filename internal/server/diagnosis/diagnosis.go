// Package diagnosis describes a node's current problems in words: what is wrong, how it affects checks and logouts,
// and what to do.
//
// This package is not for applications, which use [rescind/guard].
//
// It evaluates one node's own status, and compares the counters with those of some minutes earlier. It therefore
// knows only what that node knows. In a partition, each side reports the other, and problems elsewhere may go
// unreported.
package diagnosis

import (
	"slices"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/gossip"
)

// Problem describes one problem of a node.
type Problem struct {
	Name     string // a stable identifier of the kind of problem, for programs
	Severity Severity
	What     string // what is wrong
	Meaning  string // the effect on checks and revocations
	Do       string // what to do about it
}

// Severity ranks problems. The zero value means no problem.
type Severity int

const (
	// Notice means that all guarantees hold. The problem can wait for working hours.
	Notice Severity = iota + 1

	// Warning means that all guarantees hold, but with less margin.
	Warning

	// Critical means that checks or revocations are being refused, or that checks may be out of date.
	Critical
)

// String returns "notice", "warning" or "critical".
func (s Severity) String() string {
	switch s {
	case Notice:
		return "notice"
	case Warning:
		return "warning"
	case Critical:
		return "critical"
	}
	return "none"
}

// View is the input of [Problems].
type View struct {
	cluster.Status

	// Draining reports whether the node is shutting down.
	Draining bool

	// Before holds the counters of some minutes ago, so that old events are not reported as current problems. The
	// zero value considers everything since the node started.
	Before cluster.Counters

	// Certificates are the configured files that expire. Now is the time that they are compared with.
	Certificates []Certificate
	Now          time.Time

	Issuers []Issuer // the issuers whose tokens are accepted

	RevocationWarnings []RevocationWarning

	IssuerMismatch error // This is why the issuers do not match the list, or nil.

	// DroppedBefore holds, for each transport, how many messages it had dropped when the counters in Before were read.
	DroppedBefore map[string]uint64
}

// StaleLimit returns the staleness above which the node with the status st, or one of its members, is reported as a
// problem. It is [StaleAfter], or longer for replicas in memory, which may send heartbeats slowly.
func StaleLimit(st cluster.Status) time.Duration {
	if st.InMemory {
		return gossip.RelaxedStaleness
	}
	return StaleAfter
}

const (
	// StaleAfter is the staleness above which a node or a member is reported as a problem. Heartbeats arrive several
	// times a second, so staleness is usually below half a second.
	StaleAfter = 5 * time.Second

	// nearLimit is the share of the limit at which an operator should act.
	nearLimit = 0.8

	// skewAfter is the clock skew at which an operator should look. At MaxClockSkew, nodes stop trusting a clock.
	skewAfter = rescind.MaxClockSkew / 10

	// settled is the time after its start by which a node should know its members.
	settled = 30 * time.Second

	// maxMembers bounds how many members get a problem of their own.
	maxMembers = 8
)

// Problems returns the problems in the view, the most severe first. An empty result means that this node knows of
// none.
func Problems(v View) []Problem {
	find := applyRules
	if v.InMemory {
		find = ofReplica
	} else if v.Store.SQL {
		find = ofDatabaseReplica
	}
	found := find(v)
	slices.SortStableFunc(found, func(a, b Problem) int { return int(b.Severity) - int(a.Severity) })
	return found
}

func applyRules(v View) (found []Problem) {
	for _, rule := range []func(View) []Problem{
		notReady, reach, crowd, members, clocks, limits, certificates, issuers, transports, counted, uses, reasons,
		revocationWarnings, suspensions, issuerMismatch,
	} {
		found = append(found, rule(v)...)
	}
	return found
}
