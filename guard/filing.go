package guard

// A guard with a database also files its logouts where the application's replicas look them up. issuertext.File has
// the rules. This file gathers the facts for them.

import (
	"context"
	"errors"
	"slices"

	"rescind/internal/issuertext"
	"rescind/internal/logout"
	"rescind/token"
)

// revokeByName carries out a request that names a user or a session.
func (g *Guard) revokeByName(ctx context.Context, req logout.Request) error {
	filing, mayMiss := g.filingByName()
	if errors.Is(mayMiss, issuertext.ErrWouldCross) {
		return mayMiss
	}

	names := filing.AlsoUnder
	if req.Action == logout.Reinstate {
		names = g.namesToLift(filing, req.ID)
	}
	logout.AlsoUnder(&req, names)

	req.Incomplete = mayMiss
	req.Protocol = logout.Session
	req.Endpoint = endpoint
	out, err := g.logouts.Revoke(ctx, req)
	return g.result(ctx, out, err)
}

// namesToLift returns the other issuer names under which a user is reinstated.
func (g *Guard) namesToLift(filing issuertext.Filing, user string) []string {
	isSuspended := func(issuer string) bool {
		_, is := g.logouts.Abilities.SuspendedUntil(issuer, user)
		return is
	}

	candidates := filing.LiftUnder
	if filing.MayHaveTwin && isSuspended(g.issuer.Issuer) {
		candidates = append(candidates, DefaultIssuer)
	}

	names := filing.AlsoUnder
	for _, name := range candidates {
		if isSuspended(name) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// filingByName decides how to file a logout that names a user or a session. It reads rescind_settings each time,
// except in a known outage, because the application may have started since the last read.
func (g *Guard) filingByName() (issuertext.Filing, error) {
	if g.recorded == nil {
		return issuertext.Filing{}, nil
	}

	iss, hasSeenToken := g.first.iss()
	table, err := g.recorded.read(hasSeenToken)
	if err != nil {
		return issuertext.Filing{}, err
	}
	return issuertext.File(issuertext.Logout{Own: g.issuer, HasSeenToken: hasSeenToken, Iss: iss}, table)
}

// filingByToken decides how the logout of a token with this iss is filed.
func (g *Guard) filingByToken(iss string, isVouched bool) (issuertext.Filing, error) {
	if g.recorded == nil {
		return issuertext.Filing{}, nil
	}

	_, hasSeenToken := g.first.iss()
	table, err := g.recorded.recent(hasSeenToken)
	if err != nil {
		return issuertext.Filing{}, err
	}

	facts := issuertext.Logout{Own: g.issuer, HasSeenToken: hasSeenToken, IsOfToken: true, Iss: iss, IsVouched: isVouched}
	return issuertext.File(facts, table)
}

// readersOf implements hooks.Verifier.Readers.
func (g *Guard) readersOf(iss string, isVouched bool) ([]token.TrustedIssuer, error) {
	filing, err := g.filingByToken(iss, isVouched)
	return filing.Readers, err
}
