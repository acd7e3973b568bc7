package issuertext

// This file finds the other names that may stand for an issuer's users. Package logout decides what follows from them.

import (
	"slices"

	"rescind/internal/protocol/recordfmt"
	"rescind/internal/tokens/issuernames"
	"rescind/token"
)

// unrecorded stands for the missing row of a program.
func unrecorded(issuer token.TrustedIssuer) recorded {
	return recorded{TrustedIssuer: issuer, isTentative: true, hasSecret: true, secret: incomparable}
}

// NamesOf returns the names of a request that is stored only under issuer.
func (t Table) NamesOf(issuer string) issuernames.Names {
	return issuernames.Names{Neighbours: t.Neighbours(issuer)}
}

// Neighbours pairs the default name with each application's name, and an application's name with its former ones. Two
// named applications are no neighbours, and neither are rows whose secrets are known to differ.
func (t Table) Neighbours(issuer string) (all []issuernames.Neighbour) {
	if _, isRecorded := t.find(recordfmt.GuardIssuer); !isRecorded { // A script files under that name without a row.
		t = append(slices.Clip(t), unrecorded(token.TrustedIssuer{Issuer: recordfmt.GuardIssuer, AllowAnyIss: true}))
	}
	own, isRecorded := t.find(issuer)
	if !isRecorded {
		own = unrecorded(token.TrustedIssuer{Issuer: issuer})
	}

	for _, row := range t {
		isOneUnnamed := !own.isNamed() || !row.isNamed()
		isRelated := isOneUnnamed || own.lists(row.Issuer) || row.lists(issuer)
		secretsDiffer := own.secret == otherSecret || row.secret == otherSecret
		if row.Issuer == issuer || !isRelated || secretsDiffer {
			continue
		}

		mayShareSecret := own.hasSecret && row.hasSecret
		all = append(all, issuernames.Neighbour{
			Name:        row.Issuer,
			MayHoldCopy: isOneUnnamed,
			IsRival:     row.isProven() && mayShareSecret && !row.lists(issuer),
		})
	}
	return all
}

// HarmlessTo implements token.Recorded.Harmless for a node with the issuer own.
//
// A guard without a name calls this only before its first token, whose iss may be any name that shares its secret.
// For any other node, the records under the default name are copies from scripts, unless that name has a row. An
// application that has once run without a name has left that row, and so has a script that ran before the application.
func (t Table) HarmlessTo(own token.TrustedIssuer) []string {
	if IsUnnamed(own) {
		return t.where(recorded.hasSameSecret).names()
	}
	if _, isRecorded := t.find(recordfmt.GuardIssuer); isRecorded {
		return nil
	}
	return []string{recordfmt.GuardIssuer}
}

// BelongsToOther reports whether a token with this iss is that of a named application. The row of a guard without a
// name that has seen such a token would be mistaken for a second application.
func (t Table) BelongsToOther(iss string) bool {
	return t.has(func(row recorded) bool {
		return row.isNamed() && row.isProven() && row.lists(iss) && row.secret != otherSecret
	})
}
