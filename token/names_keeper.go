package token

// The revocation list records the issuer settings under which its revocations were stored. This file connects a
// verifier to the namekeeper.Keeper, which compares the verifier's settings with the recorded ones.

import (
	"context"
	"maps"
	"slices"

	"rescind/internal/protocol/recordfmt"
	"rescind/internal/tokens/filing"
	"rescind/internal/tokens/namekeeper"
	"rescind/internal/tokens/sessiontoken"
)

// NameKeeper returns the verifier's Keeper, which prevents a change of an issuer's name or claim settings from making a
// revoked token valid again. A guard and the server enable the Keeper. It is not for applications.
func (v *Verifier) NameKeeper() *namekeeper.Keeper { return v.keeper }

// FilingEntry returns the settings of t that decide under which names its revocations are stored. The preset of t must
// already be applied; see WithPreset. It is not for applications.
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

// settleNames runs the Keeper's pending comparison before a token is parsed, because a guard without an issuer name may
// adopt one from the list in that step. The error can be ignored here: checkRevocation asks the Keeper again.
func (v *Verifier) settleNames() {
	if v.keeper.IsPending() {
		_ = v.keeper.Check(context.Background())
	}
}

// noteIfProvesSettings notifies the Keeper of the first access or refresh token that matches the issuer's settings. The
// Keeper waits for such a token before it records the settings, so that it does not record mistyped ones.
func (v *Verifier) noteIfProvesSettings(signed *signedToken) {
	if v.keeper.HasToken() {
		return
	}
	if signed.meetsExpRule() && (signed.isAccessToken() || signed.Type == TypeRefresh) && signed.provesSettings() {
		v.keeper.NoteToken()
	}
}

// provesSettings reports whether the token shows that its issuer's settings match real tokens: it has the needed claims
// and the right audience, Admit has not refused it, and it is no trial token of package sessions.
func (signed *signedToken) provesSettings() bool {
	return signed.refusal == nil && signed.forAudience(nil) && signed.Token.Session != sessiontoken.TrialSession
}
