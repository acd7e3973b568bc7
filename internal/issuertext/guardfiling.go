package issuertext

// This file decides how a guard with a database files a logout. A script or back office rarely repeats all of the
// API's settings, so the recorded settings add to its own.

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"rescind/internal/problem"
	"rescind/internal/recordfmt"
	"rescind/token"
)

// ErrWouldCross means that the record would also apply to another application, so the caller must store nothing. After
// File's other errors, the caller still stores the record.
var ErrWouldCross = errors.New("nothing is stored, because the record would also apply to another application")

// Logout holds the facts on which the filing of a logout, a suspension or a reinstatement depends.
type Logout struct {
	Own token.TrustedIssuer // This is the guard's issuer.

	// HasSeenToken means that the guard has seen a well-signed token, so its name is no mistake.
	HasSeenToken bool

	// IsOfToken means that the logout came with a token, and Iss is that token's iss. Otherwise the logout names a user
	// or a session, and Iss is the iss of the first token that the guard has seen.
	IsOfToken bool
	Iss       string

	// IsVouched means that the application has verified the logout's token. Replicas that do so too ignore its iss.
	IsVouched bool
}

// Filing is what the recorded settings add to a logout, which is always stored under the guard's own name.
type Filing struct {
	// AlsoUnder lists the other issuer names under which the logout is stored.
	AlsoUnder []string

	// LiftUnder lists further names under which a reinstatement lifts a suspension, if there is one.
	LiftUnder []string

	// MayHaveTwin means that a suspension under the guard's name may have been stored under the default name too.
	MayHaveTwin bool

	// Readers are the settings of the replicas that must see the logout of a token. Each has the name under which those
	// replicas find the logout.
	Readers []token.TrustedIssuer
}

// File decides how a logout is filed. An error means that the logout may end nothing, or would reach another
// application, and names the setting.
//
//	the guard                         also files under
//	has no name                       the names of the one application whose tokens it accepts
//	has a name that nothing confirms  the default name, if that is the only other row and has the guard's secret
//	has a confirmed name              nothing
//
// A guard with a name thus never files under the name of a second application. A guard without a name would do so if a
// second named application also looks users up under the default name. If that application has another secret, and the
// guard's own application has seen a token, a logout that names a user or a session gets ErrWouldCross.
func File(l Logout, table Table) (Filing, error) {
	isConfirmed := l.HasSeenToken || table.has(l.isConfirmedBy)
	others := table.where(func(row recorded) bool { return row.Issuer != l.Own.Issuer })

	var targets Table
	switch {
	case isUnnamed(l.Own):
		targets = l.acceptedRows(table)
	case !isConfirmed && isOnlyUnnamedWithSameSecret(others):
		targets = others
	}

	crossed := l.crossedRows(table, targets)
	switch {
	case !targets.isOneApplication():
		return Filing{}, l.errMayMiss("several applications have this secret", targets)
	case !l.IsOfToken && targets.has(recorded.isProven) && len(crossed) > 0:
		return Filing{}, l.errWouldCross(crossed)
	case len(targets) > 0, l.HasSeenToken:
	case table.has(l.isInDoubtOf), !isConfirmed && !l.isUnrivalled(table):
		return Filing{}, l.errMayMiss("this program has seen no token, and the replicas use other names", others)
	}

	filing := l.filingUnder(targets)
	filing.MayHaveTwin = !isUnnamed(l.Own) && (len(others) == 0 || isOnlyUnnamedWithSameSecret(others))
	filing.LiftUnder = append(filing.LiftUnder, others.where(l.isAliasOf).names()...)
	for _, row := range table.where(l.isLookedUpBy) {
		row.Issuer = l.Own.Issuer
		filing.Readers = append(filing.Readers, row.TrustedIssuer)
	}
	return filing, nil
}

// acceptedRows is for a guard without a name. It returns the rows of the named applications whose tokens the logout
// should end.
func (l Logout) acceptedRows(table Table) Table {
	named := table.where(recorded.isNamed)
	acceptsToken := func(row recorded) bool { return l.HasSeenToken && row.mayAccept(l.Iss) }

	mayIgnoreIss := l.IsVouched && !named.has(acceptsToken)
	isSettledByToken := l.IsOfToken && l.HasSeenToken && !mayIgnoreIss
	if isSettledByToken || len(l.Own.Audience) > 0 { // With an audience, a shared secret does not imply shared tokens.
		return named.where(acceptsToken)
	}

	rows := named.where(func(row recorded) bool { return row.hasSameSecret() || acceptsToken(row) })
	if l.HasSeenToken && !rows.isOneApplication() && !rows.has(recorded.isProven) {
		return rows.where(acceptsToken) // The row of a misspelt script must not make the API's own bans fail.
	}
	return rows
}

func isOnlyUnnamedWithSameSecret(rows Table) bool {
	return len(rows) == 1 && !rows[0].isNamed() && rows[0].hasSameSecret()
}

// isConfirmedBy reports whether row shows that replicas look the guard's name up. A tentative row with that very name
// shows nothing, because this guard may have written it. The default name counts only with the right secret.
func (l Logout) isConfirmedBy(row recorded) bool {
	mayBeOwnRow := row.Issuer == l.Own.Issuer && row.isTentative
	isForeignDefault := !row.isNamed() && row.secret == otherSecret
	return row.lists(l.Own.Issuer) && !mayBeOwnRow && !isForeignDefault
}

// isUnrivalled reports whether no row suggests that the application has another name than the guard. That is so before
// the first token of a new application.
func (l Logout) isUnrivalled(table Table) bool {
	hasOwnRow := slices.Contains(table.names(), l.Own.Issuer)
	return !table.has(func(row recorded) bool {
		mayBeTheApplication := row.isProven() || (row.isNamed() && row.secret != otherSecret)
		return row.Issuer != l.Own.Issuer && (mayBeTheApplication || !hasOwnRow)
	})
}

// isInDoubtOf reports whether a guard without a name cannot tell if row has its secret. A row with the default name
// does not settle that, because a back office may have written it.
func (l Logout) isInDoubtOf(row recorded) bool {
	return isUnnamed(l.Own) && row.secret == hiddenSecret && !row.lists(l.Own.Issuer)
}

// isAliasOf reports whether row belongs to the guard's application, and lists the guard's name. The application's own
// suspensions are stored under the row's name.
func (l Logout) isAliasOf(row recorded) bool {
	return !isUnnamed(l.Own) && row.lists(l.Own.Issuer) && row.secret != otherSecret
}

// crossedRows returns the named applications with another secret that would find the records of a guard without a name.
// It skips a row whose name is a target's alias. That is the same application before a rename, perhaps with its old
// secret.
func (l Logout) crossedRows(table, targets Table) Table {
	return table.where(func(row recorded) bool {
		isFormerName := targets.has(func(target recorded) bool { return target.lists(row.Issuer) })
		isOtherApplication := row.isNamed() && row.secret == otherSecret && !isFormerName
		return isUnnamed(l.Own) && isOtherApplication && row.lists(l.Own.Issuer)
	})
}

// isLookedUpBy reports whether row's writer looks the token up under the guard's name. A guard without a name also
// looks each token up under its iss.
func (l Logout) isLookedUpBy(row recorded) bool {
	return l.IsOfToken && (row.lists(l.Own.Issuer) || (!row.isNamed() && row.hasSameSecret()))
}

func (l Logout) filingUnder(targets Table) (filing Filing) {
	for _, row := range targets {
		if row.Issuer != l.Own.Issuer {
			filing.AlsoUnder = append(filing.AlsoUnder, row.Issuer)
			filing.Readers = append(filing.Readers, row.TrustedIssuer)
		}
		for _, alias := range row.IssuerAliases {
			if alias != recordfmt.GuardIssuer && !strings.HasSuffix(alias, "*") {
				filing.LiftUnder = append(filing.LiftUnder, alias)
			}
		}
	}
	return filing
}

// errMayMiss has the status 503, because a client must not conclude that it is logged out.
func (l Logout) errMayMiss(cause string, rows Table) error {
	return &problem.Error{
		Kind: problem.Unstored,
		Detail: fmt.Sprintf("the logout is stored under the issuer %q, and may end no token, because %s: %q; set "+
			"guard.Config.Issuer.Issuer to the application's value, or delete the rows of unused names in rescind_settings",
			l.Own.Issuer, cause, rows.names()),
	}
}

func (l Logout) errWouldCross(rows Table) error {
	return fmt.Errorf("%w: the applications %q have another secret, and look users up under the default name %q; "+
		"set guard.Config.Issuer.Issuer to your application's value", ErrWouldCross, rows.names(), l.Own.Issuer)
}
