package httpapi

// This file watches for revocations that keep the node's own issuer from signing.

import (
	"fmt"
	"time"

	"rescind"
	"rescind/internal/server/diagnosis"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// ownIssuer is the issuer that runs in the node. Its field is nil if there is none.
type ownIssuer struct{ sessions *issuer.Issuer }

// neededKeys returns the keys with which the node's own issuer signs at present, or will sign later. It returns none if
// iss names another issuer.
func (o ownIssuer) neededKeys(iss string, now time.Time) (needed []signing.Info) {
	if o.sessions == nil || o.sessions.Name() != iss {
		return nil
	}

	keys := o.sessions.Trust().Keys.(*signing.KeySet) // This is the type of issuer.Config.Keys.
	for _, key := range keys.Keys(now) {
		if key.State != "verifies" {
			needed = append(needed, key)
		}
	}
	return needed
}

// warningsOfKey returns a warning if the revocation of the key kid stops logins.
func (o ownIssuer) warningsOfKey(iss, kid string) []string {
	for _, key := range o.neededKeys(iss, time.Now()) {
		if key.KeyID != kid {
			continue
		}

		when := "While it is revoked"
		if key.State == "next" {
			when = "Once it starts signing"
		}
		return []string{fmt.Sprintf("This is the cluster's own signing key. %s, every login and refresh gets 503. "+
			"Replace it with 'rescind keys rotate --dir DIR --leaked %s', and copy issuer.jwks to every issuing node.",
			when, kid)}
	}
	return nil
}

// revokedKeys returns those of the needed keys of iss that are revoked.
func (a *API) revokedKeys(iss string) (revoked []diagnosis.SigningKey) {
	now := time.Now()
	for _, key := range (ownIssuer{a.cfg.Sessions}).neededKeys(iss, now) {
		nextToken := rescind.Token{Issuer: iss, KeyID: key.KeyID, IssuedAt: rescind.MillisOf(now)}
		for _, f := range a.logout.Node.Explain(nextToken) {
			if f.Covers && f.Scope == rescind.ScopeKID {
				revoked = append(revoked, diagnosis.SigningKey{ID: key.KeyID, IsNext: key.State == "next"})
			}
		}
	}
	return revoked
}
