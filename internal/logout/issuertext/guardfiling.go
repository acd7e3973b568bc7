package issuertext

// This file decides how a guard with a database files a logout. A script or back office rarely repeats all of the
// API's settings, so the recorded settings add to its own.

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"rescind/internal/base/problem"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/tokens/issuernames"
	"rescind/token"
)

// ErrWouldCross means that the record would also apply to another application, so the caller must store nothing. After
// File's other errors, the caller still stores the record.
var ErrWouldCross = errors.New("nothing is stored, because the record would also apply to another application")

// Proof says what the caller of a logout has presented.
type Proof int

const (
	NoToken       Proof = iota // The caller names a user or a session.
	VerifiedToken              // The guard has verified the caller's token.
	VouchedClaims              // The application has verified the token. Replicas that do so too ignore its iss.
)

// Logout holds the facts on which the filing of a logout, a suspension or a reinstatement depends.
type Logout struct {
	Own   token.TrustedIssuer // This is the guard's issuer.
	Proof Proof

	// HasSeenToken means that the guard has seen a well-signed token for its audience, so its name is no mistake.
	HasSeenToken bool

	// Iss is the iss of the caller's token. With NoToken, it is the iss of the first token that the guard has seen.
	Iss string
}

// Filing is what the recorded settings add to a logout, which is always stored under the guard's own name.
type Filing struct {
	issuernames.Names

	// Readers are the settings of the replicas that must see the logout of a token. Each has the name under which those
	// replicas find the logout.
	Readers []token.TrustedIssuer
}

// File decides how a logout is filed. An error means that the logout may end nothing, or would reach another
// application, and names the setting.
func File(l Logout, table Table) (Filing, error) {
	choose := l.targetsOfNamed
	if IsUnnamed(l.Own) {
		choose = l.targetsOfUnnamed
	}
	targets, err := choose(table)
	if err != nil {
		return Filing{}, err
	}
	return l.filingUnder(targets, table), nil
}

// targetsOfNamed returns the rows under which a guard with a name also files. It never files under the name of a second
// application.
func (l Logout) targetsOfNamed(table Table) (Table, error) {
	others := l.otherRows(table)
	switch {
	case l.HasSeenToken, table.has(l.isConfirmedBy): // The name is right.
		return nil, nil
	case isOnlyUnnamedWithSameSecret(others): // The guard's name may be the iss of an unnamed API's tokens.
		return others, nil
	case l.isUnrivalled(table): // The application is new.
		return nil, nil
	}
	return nil, l.errUnconfirmed(others)
}

// targetsOfUnnamed returns the rows under which a guard without a name also files.
func (l Logout) targetsOfUnnamed(table Table) (Table, error) {
	application := l.acceptedRows(table)
	crossed := l.crossedRows(table, application)
	switch {
	case !application.isOneApplication():
		return nil, l.errMayMiss("several applications have this secret", application)
	case l.Proof == NoToken && application.has(recorded.isProven) && len(crossed) > 0:
		return nil, l.errWouldCross(crossed)
	case len(application) > 0:
		return application, nil
	case l.HasSeenToken: // No named application shares the guard's tokens, so the guard is an application itself.
		return nil, nil
	case table.has(l.isInDoubtOf):
		return nil, l.errUnconfirmed(l.otherRows(table))
	case table.has(l.isConfirmedBy), l.isUnrivalled(table): // The application has no name either, or is new.
		return nil, nil
	}
	return nil, l.errUnconfirmed(l.otherRows(table))
}

// acceptedRows is for a guard without a name. It returns the rows of the named applications whose tokens the logout
// should end: those that share its secret, or that accept the iss of its token.
func (l Logout) acceptedRows(table Table) Table {
	acceptsToken := func(row recorded) bool { return l.HasSeenToken && row.mayAccept(l.Iss) }
	named := table.where(recorded.isNamed)
	byToken := named.where(acceptsToken)
	bySecret := named.where(func(row recorded) bool { return row.hasSameSecret() || acceptsToken(row) })

	switch {
	case len(l.Own.Audience) > 0:
		// With an audience, a shared secret does not imply shared tokens. Before the first token, no row is chosen.
		return byToken
	case !l.HasSeenToken:
		// The guard may be a script, which has only its secret to go by.
		return bySecret
	case l.Proof == VerifiedToken:
		// The guard has verified the token. An application that refuses its iss has nothing to end.
		return byToken
	case l.Proof == VouchedClaims && len(byToken) > 0:
		// This is LogoutClaims. An application that verifies tokens itself may ignore iss, so an iss that no row accepts
		// rules no application out, and the cases below apply.
		return byToken
	case !bySecret.isOneApplication() && !bySecret.has(recorded.isProven):
		// Several names share the secret, and no program with one of them has checked a token. One may be that of a
		// misspelt script, whose row must not make the API's own bans fail.
		return byToken
	default:
		// The guard may be a back office with logins of its own, whose tokens say nothing about the API.
		return bySecret
	}
}

func (l Logout) otherRows(table Table) Table {
	return table.where(func(row recorded) bool { return row.Issuer != l.Own.Issuer })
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
	return row.secret == hiddenSecret && !row.lists(l.Own.Issuer)
}

// isAliasOf reports whether row belongs to the guard's application, and lists the guard's name. The application's own
// suspensions are stored under the row's name.
func (l Logout) isAliasOf(row recorded) bool {
	return !IsUnnamed(l.Own) && row.lists(l.Own.Issuer) && row.secret != otherSecret
}

// crossedRows returns the named applications with another secret that would find the records of a guard without a name.
// It skips a row whose name is a target's alias. That is the same application before a rename, perhaps with its old
// secret.
func (l Logout) crossedRows(table, targets Table) Table {
	return table.where(func(row recorded) bool {
		isFormerName := targets.has(func(target recorded) bool { return target.lists(row.Issuer) })
		isOtherApplication := row.isNamed() && row.secret == otherSecret && !isFormerName
		return isOtherApplication && row.lists(l.Own.Issuer)
	})
}

// isLookedUpBy reports whether row's writer looks the token up under the guard's name. A guard without a name also
// looks each token up under its iss.
func (l Logout) isLookedUpBy(row recorded) bool {
	return l.Proof != NoToken && (row.lists(l.Own.Issuer) || (!row.isNamed() && row.hasSameSecret()))
}

// filingUnder returns the filing of a logout that is also stored under the names of targets.
func (l Logout) filingUnder(targets, table Table) (filing Filing) {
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

	filing.LiftUnder = append(filing.LiftUnder, l.otherRows(table).where(l.isAliasOf).names()...)
	for _, row := range table.where(l.isLookedUpBy) {
		row.Issuer = l.Own.Issuer
		filing.Readers = append(filing.Readers, row.TrustedIssuer)
	}
	return filing
}

func (l Logout) errUnconfirmed(others Table) error {
	return l.errMayMiss("this program has seen no token, and the replicas use other names", others)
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
