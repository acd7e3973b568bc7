package token

import (
	"fmt"
	"slices"
	"strconv"

	"rescind"
	"rescind/token/internal/jws"
	"rescind/token/internal/statuslists"
	"rescind/token/jwks"
)

// TypeStatusList is the typ of Status List Tokens.
const TypeStatusList = statuslists.Type

// setStatusLists gives t the status lists of c. It keeps those of old, which may be nil, if their settings are the
// same.
func (t *trusted) setStatusLists(c TrustedIssuer, v *VerifierConfig, old *trusted) (err error) {
	if t.signer, err = newStatusSigner(c, v, t, old); err != nil {
		return err
	}

	if old != nil && old.lists != nil {
		signsOwnLists := t.signer == t && old.signer == old
		hasSameOtherSigner := t.signer != t && t.signer.remote == old.signer.remote
		if (signsOwnLists || hasSameOtherSigner) && slices.Equal(old.StatusLists, c.StatusLists) {
			t.lists = old.lists
			return nil
		}
	}

	t.lists, err = statuslists.New(statuslists.Config{
		Allowed: c.StatusLists, Client: v.HTTPClient, Leeway: v.Leeway, Now: v.Now, Logger: v.Logger.With("iss", c.Issuer),
	})
	if err != nil {
		return fmt.Errorf("status-lists: %w", err)
	}
	return nil
}

// newStatusSigner returns the signer of the lists: t, or the party that publishes its keys at StatusKeysURL. That party
// may use any asymmetric algorithm that fits its key.
func newStatusSigner(c TrustedIssuer, v *VerifierConfig, t, old *trusted) (*trusted, error) {
	if c.StatusKeysURL == "" {
		return t, nil
	}
	s := &trusted{allowed: make(map[string]*jwks.Algorithm)}
	for name, a := range jwks.Algorithms {
		if a.Type != "oct" {
			s.allowed[name] = a
		}
	}
	hadOtherSigner := old != nil && old.signer != nil && old.signer != old
	if hadOtherSigner && old.signer.fetchesFrom(c.StatusKeysURL) {
		s.remote = old.signer.remote
	} else {
		var err error
		if s.remote, err = jwks.NewRemote(c.StatusKeysURL, v.remote()); err != nil {
			return nil, fmt.Errorf("status-jwks-url: %w", err)
		}
	}
	s.keys = s.remote.Set
	return s, nil
}

// verifyList checks that t has signed a status list. The rules for the algorithm and the key are those of a token.
func (t *trusted) verifyList(c jws.Compact, h jws.Header) error {
	alg := t.allowed[h.Alg]
	if alg == nil {
		return refuse(ErrAlgorithm, "algorithm", "the algorithm is not allowed for the issuer")
	}
	findSigner := func(_ *jwks.Set, candidates []*jwks.Key) *jwks.Key { return c.Signer(alg, candidates) }
	_, _, err := t.verify(h, alg, 0, findSigner)
	return err
}

// checkStatus asks the issuer's status lists about a token that refers to one. It leaves the PublishedLists to the
// Checker.
func (a *signedToken) checkStatus(now rescind.Millis, knowsTime func() bool) error {
	switch {
	case a.issuer.lists == nil || a.published != nil:
		return nil
	case a.claims.hasMalformedStatus:
		return refuse(ErrStatus, "status", "the status of the token has a form that can't be read")
	case a.status == nil:
		return nil
	}

	query := statuslists.Query{
		URI: a.status.URI, Index: a.status.Index, IssuedAt: a.claims.iat, AcceptUnknown: a.issuer.AcceptUnknownStatus,
	}
	return a.issuer.lists.Check(query, now, knowsTime)
}

// StatusReference is an entry of a Token Status List: the claim status.status_list of a token
// (draft-ietf-oauth-status-list-20 section 6).
type StatusReference struct {
	URI   string // of the list
	Index uint64 // in the list
}

// Key returns the key that revokes this entry at a node that publishes the list. It has scope jti, the list's URI
// as its issuer, and the index as its ID. No token has that issuer, so the key cannot collide with a token's key.
func (r StatusReference) Key() rescind.Key {
	return rescind.Key{Scope: rescind.ScopeJTI, Issuer: r.URI, ID: strconv.FormatUint(r.Index, 10)}
}
