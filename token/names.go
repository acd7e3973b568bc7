package token

// This file computes the names under which a token is looked up and revoked.

import (
	"cmp"
	"encoding/json/jsontext"
	"slices"
	"strings"

	"rescind"
	"rescind/token/internal/names"
)

// nameSet holds every name under which a token may have been revoked: its names under the current settings, and the
// names that it would have without one of the issuer's aliases, its prefix claim or a renamed claim. A revocation under
// any of these names refuses the token, so adding a setting makes no revoked token valid again.
// Package filing refuses the changes of settings that would.
//
// Each identifier counts under each issuer name. The set does not change once it is built.
type nameSet struct {
	issuers []issuerName // the first is the name of the issuer's entry
	ids     []name       // the first is Verified.Token

	// If the token lacks a configured claim, such as SubjectClaim, the standard claim stands in for it. standIns holds
	// those identifiers, which are looked up under issuerName.standIn. replaced holds the standard identifiers that the
	// token's configured claims override. A logout revokes those as stand-ins, to end the same user's tokens that lack
	// the configured claims.
	standIns []name
	replaced rescind.Token

	exceptions []rescind.Token // the lookups of "log out all other sessions"; see logins.go
	ownSubject *string         // the subject before VerifiedByApp added the caller's, or nil
	successor  string          // the session that addSuccessorSession has added to ids, or ""
}

// name is one lookup.
type name struct {
	rescind.Token
	label   string // how an explanation distinguishes it from the token's current name
	derived bool   // ID is Rescind's own, and label is the Finding.Name
}

// aliasLabel is the label of a claim under another issuer name than the entry's.
const aliasLabel = "alias"

// assignNames sets the session, subject and client of v as the settings of t define them, and gives v its set of
// names. It is the only place that decides under which names a token is revoked.
func (t *trusted) assignNames(v *Verified, c *claims, headerType string) error {
	standard := rescind.Token{Session: c.SID, Subject: c.Sub, ClientID: cmp.Or(c.ClientID, c.AZP)}
	configured, prefix, err := t.configuredClaims(v.claims)
	if err != nil {
		return err
	}
	tok := &v.Token
	tok.Session = cmp.Or(configured.Session, standard.Session)
	tok.ClientID = cmp.Or(configured.ClientID, standard.ClientID)
	bare := cmp.Or(configured.Subject, standard.Subject)
	if tok.Subject = t.subject(prefix, bare, c.typ); len(tok.Subject) > rescind.MaxIDLen {
		return refuseClaim(ErrClaims, "claims", t.SubjectPrefixClaim,
			"the subject is too long with its prefix", "together they may have 1024 bytes")
	}
	v.prefixed = prefix != "" && bare != ""
	v.allowNarrowing()

	issuers := t.issuerNamesWith(c.Iss)
	hasDerived := c.ClientSession || t.AuthTime
	if len(issuers) == 1 && !t.configuresClaims() && !hasDerived && v.published == nil {
		return nil // Like most tokens, this one has no other name than v.Token.
	}

	set := nameSet{issuers: issuers, ids: append(make([]name, 0, 1), name{Token: *tok})}
	set.replaced = rescind.Token{
		Session:  unless(tok.Session, standard.Session),
		Subject:  unless(tok.Subject, t.subject(prefix, standard.Subject, c.typ)),
		ClientID: unless(tok.ClientID, standard.ClientID),
	}
	set.add(&set.ids, "standard", set.replaced)
	set.add(&set.ids, "without prefix", rescind.Token{Subject: unless(tok.Subject, bare)})
	if standard.Subject != bare {
		set.add(&set.ids, "standard", rescind.Token{Subject: unless(set.replaced.Subject, standard.Subject)})
	}
	if t.SessionClaim != "" && configured.Session == "" {
		set.add(&set.standIns, standIn, rescind.Token{Session: tok.Session})
	}
	if configured.Subject == "" && (t.SubjectClaim != "" || t.SubjectPrefixClaim != "" && prefix == "") {
		set.add(&set.standIns, standIn, rescind.Token{Subject: tok.Subject})
		set.add(&set.standIns, standIn, rescind.Token{Subject: unless(tok.Subject, bare)})
	}
	if t.ClientClaim != "" && configured.ClientID == "" {
		set.add(&set.standIns, standIn, rescind.Token{ClientID: tok.ClientID})
	}
	if hasDerived {
		t.addDerived(&set, v, c, headerType)
	}
	if len(set.issuers)+len(set.ids) > 2 || set.standIns != nil || set.exceptions != nil || v.published != nil {
		v.names = new(set)
	}
	return nil
}

// configuresClaims reports whether a setting names a claim for the session, the subject, the client or the prefix.
func (t *trusted) configuresClaims() bool {
	return t.SessionClaim != "" || t.SubjectClaim != "" || t.ClientClaim != "" || t.SubjectPrefixClaim != ""
}

// configuredClaims returns the values of the claims that the settings name. A value is "" if the token lacks it.
func (t *trusted) configuredClaims(payload jsontext.Value) (ids rescind.Token, prefix string, err error) {
	if !t.configuresClaims() {
		return ids, "", nil
	}

	var errs [4]error
	ids.Session, errs[0] = t.identifierAt(payload, t.SessionClaim)
	ids.Subject, errs[1] = t.identifierAt(payload, t.SubjectClaim)
	ids.ClientID, errs[2] = t.identifierAt(payload, t.ClientClaim)
	prefix, errs[3] = t.identifierAt(payload, t.SubjectPrefixClaim)
	return ids, prefix, cmp.Or(errs[:]...)
}

// subject joins prefix and bare. A subject that has no prefix but contains a colon gets the empty prefix. Otherwise a
// logout of the subject "acme:1" would end the tokens of user 1 of acme. In an issuer's message, such as a logout
// token, a subject without a prefix stays as it is, and means that subject under every prefix.
func (t *trusted) subject(prefix, bare, typ string) string {
	looksPrefixed := t.SubjectPrefixClaim != "" && strings.Contains(bare, ":") && !isMessage(typ)
	if bare == "" || prefix == "" && !looksPrefixed {
		return bare
	}
	return PrefixedSubject(prefix, bare)
}

// unless returns id, or "" if id equals known.
func unless(known, id string) string {
	if id == known {
		return ""
	}
	return id
}

// add appends ids to list, with the token's times. It does nothing if ids is empty.
func (s *nameSet) add(list *[]name, label string, ids rescind.Token) {
	if ids != (rescind.Token{}) {
		ids.IssuedAt, ids.ExpiresAt = s.ids[0].IssuedAt, s.ids[0].ExpiresAt
		*list = append(*list, name{Token: ids, label: label})
	}
}

// addDerived adds the names that package issuer derives from a subject, for each subject in the set.
func (t *trusted) addDerived(set *nameSet, v *Verified, c *claims, headerType string) {
	hasLogin := t.AuthTime && c.SessionIssued != 0
	hasException := t.AuthTime && c.AuthTime != 0 &&
		(headerType == TypeAccess || headerType == TypeRefresh || headerType == TypeOneTime)
	if hasLogin || hasException {
		v.loginAt = c.AuthTime
	}
	v.isDatedAfterLogin = hasLogin
	v.onePerClient = c.ClientSession
	derive := func(label, id string, at rescind.Millis) {
		set.ids = append(set.ids, name{rescind.Token{ID: id, IssuedAt: at}, label, true})
	}
	for i, n := range slices.Clip(set.ids) {
		if n.Subject == "" && i > 0 {
			continue
		}
		if c.ClientSession {
			derive(findingClientSession, names.ClientSessionID(n.Subject, v.Token.ClientID), n.IssuedAt)
			if client := set.replaced.ClientID; client != "" {
				derive(findingClientSession, names.ClientSessionID(n.Subject, client), n.IssuedAt)
			}
		}
		if hasLogin {
			derive(findingLogin, names.LoginsID(n.Subject), c.AuthTime)
		}
		if hasException {
			lookup := rescind.Token{ID: names.ExceptID(n.Subject), IssuedAt: c.AuthTime}
			for _, issuer := range set.issuers {
				lookup.Issuer = issuer.name
				set.exceptions = append(set.exceptions, lookup)
			}
		}
	}
}

// PrefixedSubject returns the subject of a token whose issuer has a SubjectPrefixClaim. Use it to revoke such a
// subject by name. It writes % and : in prefix as %25 and %3A, so that different users never get the same name. A
// token without the claim has the prefix "" if its subject contains a colon, and otherwise no prefix.
func PrefixedSubject(prefix, subject string) string {
	return prefixEscaper.Replace(prefix) + ":" + subject
}

var prefixEscaper = strings.NewReplacer("%", "%25", ":", "%3A")

// lacksSubjectClaim reports whether the token's sub stands in for a configured claim.
func (v *Verified) lacksSubjectClaim() bool {
	return v.names != nil && slices.ContainsFunc(v.names.standIns, func(n name) bool { return n.Subject != "" })
}

// size estimates the memory of s, which may be nil.
func (s *nameSet) size() int {
	if s == nil {
		return 0
	}
	const setBytes, nameBytes = 300, 160
	return setBytes + nameBytes*(cap(s.ids)+cap(s.standIns)+cap(s.exceptions)+len(s.issuers)/2)
}

// heldNames yields the token's names other than v.Token. It skips the issuer names under which the verifier's Checker
// holds nothing, so an alias costs a lookup only if something was revoked under it.
func (v *Verified) heldNames(yield func(name) bool) { v.otherNames(false, yield) }

// allNames is heldNames for callers that wait for future revocations.
func (v *Verified) allNames(yield func(name) bool) { v.otherNames(true, yield) }

func (v *Verified) otherNames(all bool, yield func(name) bool) {
	s := v.names
	if s == nil {
		return
	}
	for i := range s.issuers {
		issuer := &s.issuers[i]
		switch {
		case i == 0:
			if len(s.ids) > 1 && !under(issuer.name, "", s.ids[1:], yield) {
				return
			}
		case all || issuer.mayHold():
			if !under(issuer.name, aliasLabel, s.ids, yield) {
				return
			}
		}
		if s.standIns != nil && (all || issuer.mayHoldStandIn()) && !under(issuer.standIn, "", s.standIns, yield) {
			return
		}
	}
	if v.published != nil {
		entry := rescind.Token{Issuer: v.published.Issuer, ID: v.published.ID, IssuedAt: v.Token.IssuedAt}
		yield(name{entry, findingStatusEntry, true})
	}
}

// under yields ids under one issuer name. If label is not empty, it replaces the label of each name that is not
// derived.
func under(issuer, label string, ids []name, yield func(name) bool) bool {
	for _, n := range ids {
		if n.Issuer = issuer; label != "" && !n.derived {
			n.label = label
		}
		if !yield(n) {
			return false
		}
	}
	return true
}

// Companions returns the revocations to store before r, which revokes this token or its session, subject or client.
// They have the times of r. They end the token's entry in a published status list, and the tokens of the same
// session, subject or client that lack the issuer's configured claim, as refresh tokens often do.
func (v *Verified) Companions(r rescind.Revocation) (before []rescind.Revocation) {
	if entry, ok := v.Published(r); ok {
		before = append(before, entry)
	}
	if v.names == nil || r.ID != v.Token.Value(r.Scope) {
		return before
	}
	// A record under the standard claim itself would be too wide: many applications give all users the same sub.
	if id := v.names.replaced.Value(r.Scope); id != "" && len(id) <= rescind.MaxIDLen {
		r.Issuer, r.ID = v.names.issuers[0].standIn, id
		before = append(before, r)
	}
	return before
}

// droppedPrefixClaim is the prefix claim of tymon/jwt-auth, which a token loses when that library refreshes it.
const droppedPrefixClaim = "prv"

// companions returns the revocations to store before r, a resolved revocation of t that has its cutoff. Unlike
// Verified.Companions, they do not depend on a token.
func (pl Planner) companions(t *trusted, r rescind.Revocation) (before []rescind.Revocation) {
	if r.Scope == rescind.ScopeJTI && !r.IssuedBefore.IsZero() && t.Keys == nil && r.Key.Validate() == nil &&
		!strings.HasPrefix(r.ID, rescind.DerivedIDPrefix) {
		before = append(before, datedCopy(r))
	}
	if prefix, bare, _ := strings.Cut(r.ID, ":"); r.Scope == rescind.ScopeSub && prefix != "" && bare != "" &&
		t.SubjectPrefixClaim == droppedPrefixClaim {
		r.Issuer, r.ID = t.issuerNames[0].standIn, bare
		before = append(before, r)
	}
	return before
}
