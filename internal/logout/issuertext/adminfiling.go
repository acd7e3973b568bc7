package issuertext

import (
	"fmt"

	"rescind/internal/protocol/recordfmt"
	"rescind/internal/tokens/issuernames"
)

// doubt is the warning of an admin API in a case in which a method returns an error.
var doubt = fmt.Sprintf("This program has no issuer name, and has used only the default name %q, which your "+
	"application may not look up. Set guard.Config.Issuer.Issuer to the application's value.", recordfmt.GuardIssuer)

// Unread returns the names of an administrator's request at a node that could not read rescind_settings.
func Unread() issuernames.Names {
	return issuernames.Names{Doubts: []string{"This node could not read rescind_settings, and so cannot tell " +
		"whether the application has a second issuer name. Repeat the request."}}
}

// FileForAdmin decides how the admin API of a guard files a request that names the guard's issuer. A method assumes
// that applications with the same secret have the same users. The admin API assumes that only until a token has shown
// whose users the default name stands for.
//
//	the guard                                  also files under
//	has a name                                 nothing
//	has no name, and has seen a token          the named application that accepts that token
//	has seen none, and "app" has a proven row  nothing
//	has seen none otherwise                    the same names as a script
//
// Where a method would return an error, the request is stored under the default name alone, and gets a warning.
func FileForAdmin(l Logout, table Table) issuernames.Names {
	names := table.NamesOf(l.Own.Issuer)
	if !IsUnnamed(l.Own) {
		return names
	}
	if l.HasSeenToken {
		l.Proof = VerifiedToken
	}
	if crossed := l.crossedRows(table, l.acceptedRows(table)); len(crossed) > 0 {
		names.Doubts = append(names.Doubts, fmt.Sprintf("The request also applies to the applications %q, which have "+
			"another secret and look users up under the default name. Set guard.Config.Issuer.Issuer to your "+
			"application's value.", crossed.names()))
	}
	if !l.HasSeenToken && table.has(isProvenDefault) {
		return names
	}

	filing, err := File(l, table)
	if err != nil {
		names.Doubts = append(names.Doubts, doubt)
	}
	names.AlsoUnder = filing.AlsoUnder
	names.LiftUnder = filing.LiftUnder
	return names
}

func isProvenDefault(row recorded) bool {
	return row.Issuer == recordfmt.GuardIssuer && row.isProven() && row.secret != otherSecret
}
