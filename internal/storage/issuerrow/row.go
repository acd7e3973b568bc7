// Package issuerrow decides who may write a row of the table rescind_settings.
//
// A row says how an application names and dates the tokens of one issuer. A standby passes the rows on to its
// followers, and scripts and commands take their names from them. A service that drops a setting has the same
// configuration as a script that omits it, so the rules never ask what kind of program a writer is. They depend on what
// the writer has done; see [Standing] and [Next].
//
// Package issuertext interprets the settings. This package treats them as the members of a JSON object.
package issuerrow

import (
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"rescind/internal/protocol/keys"
	"rescind/internal/protocol/recordfmt"
)

// Row is one row of the table.
type Row struct {
	Issuer       string
	Lifetime     time.Duration
	Fingerprints keys.Fingerprints
	Claims       string // This is a JSON object with the settings and the marks.
}

// A mark is a member of Row.Claims with the value true. A release ignores the marks that it does not know.
const (
	tentativeMark = "tentative"
	parentMark    = "parent"

	// recordingMark says that the first writer of the row that had seen a token also records its issuers in the list; see
	// package filing.
	recordingMark = "stating"
)

// IsTentative reports whether the row's writer was Untried. Such a row may have a misspelt name.
func (r Row) IsTentative() bool { return r.members()[tentativeMark] == true }

// IsUsedByEarlierRelease reports whether a release that records no issuers in the list has checked tokens under r's
// name.
func (r Row) IsUsedByEarlierRelease() bool {
	return r.Issuer != "" && !r.IsTentative() && r.members()[recordingMark] != true
}

func (r Row) isOfParent() bool { return r.members()[parentMark] == true }

func (r Row) hasDefaultName() bool { return r.Issuer == recordfmt.GuardIssuer }

func (r Row) hasAlias(name string) bool {
	aliases, _ := r.members()["aliases"].([]any)
	return slices.Contains(aliases, any(name))
}

// MayStandFor reports whether r may come from a program that has the secret of other, and lacks its name.
func (r Row) MayStandFor(other Row) bool {
	return r.hasDefaultName() && !r.Fingerprints.ShareNothing(other.Fingerprints)
}

// members decodes r.Claims. A damaged text has no members.
func (r Row) members() map[string]any {
	decoder := json.NewDecoder(strings.NewReader(r.Claims))
	decoder.UseNumber() // A float64 would round long durations.

	var members map[string]any
	if decoder.Decode(&members) != nil || members == nil {
		return map[string]any{}
	}
	return members
}

// settings returns the members without the marks.
func (r Row) settings() map[string]any {
	members := r.members()
	delete(members, tentativeMark)
	delete(members, parentMark)
	delete(members, recordingMark)
	return members
}

func (r Row) withMembers(members map[string]any) Row {
	text, _ := json.Marshal(members) // Decoded JSON always has a JSON form.
	r.Claims = string(text)
	return r
}

func (r Row) withMark(mark string) Row {
	members := r.members()
	members[mark] = true
	return r.withMembers(members)
}

// completedBy returns a copy of r that takes its missing settings and fingerprints from the recorded row.
func (r Row) completedBy(recorded Row) Row {
	if r.Fingerprints == 0 {
		r.Fingerprints = recorded.Fingerprints
	}
	settings := recorded.settings()
	maps.Copy(settings, r.settings())
	return r.withMembers(settings)
}

// saysTheSame reports whether the rows are equal, apart from their marks and the order of their members.
func (r Row) saysTheSame(other Row) bool {
	hasSameColumns := r.Issuer == other.Issuer && r.Lifetime == other.Lifetime && r.Fingerprints == other.Fingerprints
	return hasSameColumns && reflect.DeepEqual(r.settings(), other.settings())
}

// Snapshot is one read of the table. It is immutable.
type Snapshot struct {
	Rows []Row

	Fingerprints keys.Fingerprints // These are the secrets of the member that has read the rows.
}

// Reader is a member's access to the table. Its methods are safe for concurrent use.
type Reader interface {
	// ReadSettings reads the table. It finds no rows if the table is missing, or if the member's role may not read it,
	// because replicas work without the table.
	ReadSettings(context.Context) (*Snapshot, error)

	// LogOutage returns why the member has been unable to read its log for a while, or nil. It does no I/O.
	LogOutage() error
}
