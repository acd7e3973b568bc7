package guard

// A guard with a database also files its logouts where the application's replicas look them up. Package issuertext has
// the rules. This file gathers the facts for them.

import (
	"context"
	"errors"

	"rescind/internal/logout"
	"rescind/internal/logout/issuertext"
	"rescind/internal/tokens/issuernames"
	"rescind/token"
)

// revokeByName carries out a request that names a user or a session.
func (g *Guard) revokeByName(ctx context.Context, req logout.Target) error {
	filing, mayMiss := g.filingByName()
	if errors.Is(mayMiss, issuertext.ErrWouldCross) {
		return mayMiss
	}
	if g.recorded != nil {
		req.FileUnder(filing.Names)
	}

	req.Incomplete = mayMiss
	out, err := g.logouts.Revoke(ctx, req, byMethod, logout.Wait{})
	return g.result(ctx, out, err)
}

// factsByName describes a call that has no token.
func (g *Guard) factsByName() issuertext.Logout {
	iss, hasSeenToken := g.first.iss()
	return issuertext.Logout{Own: *g.issuer.Get(), HasSeenToken: hasSeenToken, Iss: iss}
}

// filingByName decides how to file a logout that names a user or a session. It reads rescind_settings each time,
// except in a known outage, because the application may have started since the last read.
func (g *Guard) filingByName() (issuertext.Filing, error) {
	if g.recorded == nil {
		return issuertext.Filing{}, nil
	}

	facts := g.factsByName()
	table, err := g.recorded.Read(facts.HasSeenToken)
	if err != nil {
		return issuertext.Filing{}, err
	}
	filing, err := issuertext.File(facts, table)
	filing.Neighbours = table.Neighbours(g.issuer.Get().Issuer)
	return filing, err
}

// filingByToken decides how the logout of a token with this iss is filed.
func (g *Guard) filingByToken(iss string, proof issuertext.Proof) (issuertext.Filing, error) {
	if g.recorded == nil {
		return issuertext.Filing{}, nil
	}

	_, hasSeenToken := g.first.iss()
	table, err := g.recorded.Recent(hasSeenToken)
	if err != nil {
		return issuertext.Filing{}, err
	}
	own := *g.issuer.Get()
	return issuertext.File(issuertext.Logout{Own: own, HasSeenToken: hasSeenToken, Iss: iss, Proof: proof}, table)
}

// readersOf implements token.Recorded.Readers.
func (g *Guard) readersOf(iss string, isVouched bool) ([]token.TrustedIssuer, error) {
	proof := issuertext.VerifiedToken
	if isVouched {
		proof = issuertext.VouchedClaims
	}
	filing, err := g.filingByToken(iss, proof)
	return filing.Readers, err
}

// namesForAdmin implements token.Recorded.NamesOf.
func (g *Guard) namesForAdmin(issuer string) issuernames.Names {
	known := g.factsByName()
	table, err := g.recorded.Read(known.HasSeenToken)
	switch {
	case err != nil:
		return issuertext.Unread()
	case issuer != g.issuer.Get().Issuer:
		return table.NamesOf(issuer)
	}
	return issuertext.FileForAdmin(known, table)
}
