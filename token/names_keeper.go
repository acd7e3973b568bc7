package token

// This file shows a verifier's issuers to the keeper that admits them to the list.

import (
	"context"
	"maps"
	"slices"

	"rescind/internal/protocol/recordfmt"
	"rescind/internal/tokens/filing"
	"rescind/internal/tokens/namekeeper"
	"rescind/internal/tokens/sessiontoken"
)

// NameKeeper returns what keeps a change of the issuers' names or claims from reviving a revoked token. A guard and the
// server switch it on. It is not for applications.
func (v *Verifier) NameKeeper() *namekeeper.Keeper { return v.names }

// FilingEntry returns the names and claims of an issuer whose preset is resolved. It is not for applications.
func FilingEntry(t TrustedIssuer) filing.Entry {
	return filing.Entry{
		Name:    t.Issuer,
		Aliases: t.IssuerAliases,
		Claims: [...]string{
			unless("sub", t.SubjectClaim),
			t.SubjectPrefixClaim,
			unless("sid", t.SessionClaim),
			unless("client_id", t.ClientClaim),
			unless("iat", t.IssuedAtClaim),
		},
		TakesNoIss:  t.AllowNoIss,
		TakesAnyIss: t.AllowAnyIss,
		HasWindow:   t.RefreshWindow > 0,
		IsUnnamed:   t.Issuer == recordfmt.GuardIssuer && t.AllowAnyIss,
	}
}

func (t *trusted) entry() filing.Entry {
	e, own := FilingEntry(t.TrustedIssuer), FilingEntry(t.own)
	e.IsUnnamed = own.IsUnnamed
	e.IsAdopted = e.Name != own.Name || !slices.Equal(e.Aliases, own.Aliases)
	return e
}

// entries returns the issuers whose tokens the verifier accepts, in the order of their names.
func (tr *trust) entries() (all []filing.Entry) {
	for _, name := range slices.Sorted(maps.Keys(tr.issuers)) {
		if t := tr.issuers[name]; !t.EventsOnly {
			all = append(all, t.entry())
		}
	}
	return all
}

// presentIssuers implements namekeeper.Issuers.
type presentIssuers struct{ v *Verifier }

func (p presentIssuers) Entries() []filing.Entry { return p.v.trust.Load().entries() }

func (p presentIssuers) Entry(name string) (filing.Entry, bool) {
	t := p.v.trust.Load().names.find(name)
	if t == nil || t.EventsOnly {
		return filing.Entry{}, false
	}
	return t.entry(), true
}

// settleNames lets a guard without a name adopt one before it reads its first token. checkRevocation reports a refusal.
func (v *Verifier) settleNames() {
	if v.names.IsPending() {
		_ = v.names.Check(context.Background())
	}
}

// noteIfProvesSettings notifies the keeper of the first access or refresh token that proves the settings.
func (v *Verifier) noteIfProvesSettings(a *signedToken) {
	if v.names.HasToken() {
		return
	}
	if a.expires() && (a.isAccessToken() || a.Type == TypeRefresh) && a.provesSettings() {
		v.names.NoteToken()
	}
}

// provesSettings reports whether a well-signed token shows that its issuer's entry describes real tokens.
func (signed *signedToken) provesSettings() bool {
	return signed.refusal == nil && signed.forAudience(nil) && signed.Token.Session != sessiontoken.TrialSession
}
