package issuertext

import (
	"encoding/json"
	"slices"

	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/issuerrow"
	"rescind/token"
)

// Table is the content of rescind_settings, as one guard sees it. It is immutable.
type Table []recorded

// recorded is one row of a Table.
type recorded struct {
	token.TrustedIssuer
	isTentative bool
	hasSecret   bool // The writer's tokens have an HMAC.
	secret      secretMatch
}

// secretMatch is the result of comparing a row's secrets with the guard's.
type secretMatch int

const (
	sameSecret   secretMatch = iota
	otherSecret              // Both sides have fingerprints, and none in common.
	hiddenSecret             // The row's writer has a secret without a fingerprint, such as one from a file.
	incomparable             // One side has no secret, or does not state it.
)

// TableOf decodes a read of the table. It skips the rows that are damaged, and those that accept no tokens.
func TableOf(read *issuerrow.Snapshot) (table Table) {
	for _, row := range read.Rows {
		var c claims
		if json.Unmarshal([]byte(row.Claims), &c) != nil || c.EventsOnly {
			continue
		}

		secret := incomparable
		switch {
		case row.Fingerprints.Overlap(read.Fingerprints):
			secret = sameSecret
		case row.Fingerprints.ShareNothing(read.Fingerprints):
			secret = otherSecret
		case row.Fingerprints == 0 && c.HasSecret:
			secret = hiddenSecret
		}
		table = append(table, recorded{
			TrustedIssuer: c.issuer(row.Issuer),
			isTentative:   row.IsTentative(),
			hasSecret:     c.HasSecret || row.Fingerprints != 0,
			secret:        secret,
		})
	}
	return table
}

func (t Table) where(holds func(recorded) bool) (rows Table) {
	for _, row := range t {
		if holds(row) {
			rows = append(rows, row)
		}
	}
	return rows
}

func (t Table) has(holds func(recorded) bool) bool { return slices.ContainsFunc(t, holds) }

func (t Table) find(issuer string) (_ recorded, isRecorded bool) {
	for _, row := range t {
		if row.Issuer == issuer {
			return row, true
		}
	}
	return recorded{}, false
}

func (t Table) names() (names []string) {
	for _, row := range t {
		names = append(names, row.Issuer)
	}
	return names
}

// isOneApplication reports whether, in every pair of rows, one has the other's name as an alias.
func (t Table) isOneApplication() bool {
	for _, a := range t {
		for _, b := range t {
			if !a.lists(b.Issuer) && !b.lists(a.Issuer) {
				return false
			}
		}
	}
	return true
}

// IsUnnamed reports whether issuer is that of a guard without an issuer's name, which accepts every iss.
func IsUnnamed(issuer token.TrustedIssuer) bool {
	return issuer.Issuer == recordfmt.GuardIssuer && issuer.AllowAnyIss
}

func (r recorded) isNamed() bool          { return !IsUnnamed(r.TrustedIssuer) }
func (r recorded) isProven() bool         { return !r.isTentative }
func (r recorded) hasSameSecret() bool    { return r.secret == sameSecret }
func (r recorded) lists(name string) bool { return listsName(r.TrustedIssuer, name) }

// mayAccept reports whether the row's writer may accept a token that the guard has verified. iss may be "".
func (r recorded) mayAccept(iss string) bool {
	if r.lists(iss) {
		return r.secret != otherSecret
	}

	mayHaveSecret := r.secret == sameSecret || r.secret == hiddenSecret
	if iss == "" {
		return mayHaveSecret && r.AllowNoIss
	}
	return mayHaveSecret && coversName(r.TrustedIssuer, iss)
}
