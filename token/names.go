package token

// This file computes the names under which a token is looked up and revoked. A name is an issuer together with
// identifiers such as a jti, a session, a subject or a client. Most tokens have only one name, Verified.Token.

import (
	"cmp"
	"encoding/json/jsontext"
	"slices"
	"strings"

	"rescind"
	"rescind/token/internal/names"
)

// nameSet holds every name under which a token may have been revoked. Besides its names under the current settings,
// those are the names that it had before a setting such as IssuerAliases, SubjectClaim or SubjectPrefixClaim was added.
// A revocation under any of these names refuses the token, so adding a setting makes no revoked token valid again.
// Package filing refuses the other changes of settings, which would.
//
// A check looks up each element of ids under each element of issuers. The set does not change once it is built.
type nameSet struct {
	issuers []issuerName // the first is the name of the issuer's entry
	ids     []name       // the first is Verified.Token

	// A token may lack a claim that the settings name, as a refresh token often does. Its standard claim then stands in
	// for the missing one. For example, with SubjectClaim "uid", a token {sub: s} has the stand-in s, and a token {uid:
	// u, sub: s} has the replaced identifier s. A logout of the second token also revokes s under issuerName.standIn,
	// which ends the first token.
	//
	// standIns holds this token's stand-ins, and replaced holds its replaced identifiers.
	standIns []name
	replaced rescind.Token

	exceptions []rescind.Token // the lookups of "log out all other sessions"; see logins.go
	ownSubject *string         // the subject before VerifiedByApp added the caller's, or nil
	successor  string          // the session that addSuccessorSession has added to ids, or ""
}

// name is one lookup in the revocation list.
type name struct {
	rescind.Token
	label   string // tells an Explanation why the token has this name, such as "alias" or "without prefix"
	derived bool   // Rescind has computed ID, which is no claim of the token; label is then the Finding.Name
}

// aliasLabel is the label of a name whose issuer is an alias, rather than TrustedIssuer.Issuer.
const aliasLabel = "alias"

// assignNames sets the session, subject and client of v as the settings of t define them, and gives v its set of
// names. It is the only place that decides under which names a token is revoked.
func (t *trusted) assignNames(v *Verified, c *claims, headerType string) error {
	configured, prefix, err := t.configuredClaims(v.claims)
	if err != nil {
		return err
	}
	standard := rescind.Token{Session: c.SID, Subject: c.Sub, ClientID: cmp.Or(c.ClientID, c.AZP)}
	bareSubject := cmp.Or(configured.Subject, standard.Subject)

	tok := &v.Token
	tok.Session = cmp.Or(configured.Session, standard.Session)
	tok.ClientID = cmp.Or(configured.ClientID, standard.ClientID)
	tok.Subject = t.subject(prefix, bareSubject, c.typ)
	if len(tok.Subject) > rescind.MaxIDLen {
		return refuseClaim(ErrClaims, "claims", t.SubjectPrefixClaim,
			"the subject is too long with its prefix", "together they may have 1024 bytes")
	}
	v.prefixed = prefix != "" && bareSubject != ""
	v.allowNarrowing()

	issuers := t.issuerNamesWith(c.Iss)
	hasDerived := c.ClientSession || t.AuthTime
	if len(issuers) == 1 && !t.configuresClaims() && !hasDerived && v.published == nil {
		return nil // Like most tokens, this one has no other name than v.Token.
	}

	ids := identifiers{standard: standard, configured: configured, prefix: prefix, bareSubject: bareSubject}
	set := nameSet{issuers: issuers, ids: append(make([]name, 0, 1), name{Token: *tok})}
	t.addFormerNames(&set, &ids, c.typ)
	t.addStandIns(&set, &ids)
	if hasDerived {
		t.addDerived(&set, v, c, headerType)
	}

	hasSeveralNames := len(set.issuers) > 1 || len(set.ids) > 1
	hasOtherLookups := set.standIns != nil || set.exceptions != nil || v.published != nil
	if hasSeveralNames || hasOtherLookups {
		v.names = new(set)
	}
	return nil
}

// identifiers holds the claims from which a token's session, subject and client are chosen.
type identifiers struct {
	standard    rescind.Token // from sid, sub, and client_id or azp
	configured  rescind.Token // from SessionClaim, SubjectClaim and ClientClaim
	prefix      string        // from SubjectPrefixClaim
	bareSubject string        // the chosen subject, without the prefix
}

// addFormerNames adds the names that the token would have if the settings named fewer claims. It also sets
// set.replaced. typ is the token's type.
func (t *trusted) addFormerNames(set *nameSet, ids *identifiers, typ string) {
	current := set.ids[0]
	set.replaced = rescind.Token{
		Session:  unless(current.Session, ids.standard.Session),
		Subject:  unless(current.Subject, t.subject(ids.prefix, ids.standard.Subject, typ)),
		ClientID: unless(current.ClientID, ids.standard.ClientID),
	}

	set.add(&set.ids, "standard", set.replaced)
	set.add(&set.ids, "without prefix", rescind.Token{Subject: unless(current.Subject, ids.bareSubject)})
	if ids.standard.Subject != ids.bareSubject {
		set.add(&set.ids, "standard", rescind.Token{Subject: unless(set.replaced.Subject, ids.standard.Subject)})
	}
}

// addStandIns adds a stand-in for each claim that the settings name and the token lacks; see nameSet.standIns.
func (t *trusted) addStandIns(set *nameSet, ids *identifiers) {
	current := set.ids[0]
	if t.SessionClaim != "" && ids.configured.Session == "" {
		set.add(&set.standIns, standIn, rescind.Token{Session: current.Session})
	}

	lacksPrefix := t.SubjectPrefixClaim != "" && ids.prefix == ""
	if ids.configured.Subject == "" && (t.SubjectClaim != "" || lacksPrefix) {
		set.add(&set.standIns, standIn, rescind.Token{Subject: current.Subject})
		set.add(&set.standIns, standIn, rescind.Token{Subject: unless(current.Subject, ids.bareSubject)})
	}

	if t.ClientClaim != "" && ids.configured.ClientID == "" {
		set.add(&set.standIns, standIn, rescind.Token{ClientID: current.ClientID})
	}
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

// addDerived adds the IDs that package issuer computes from a subject, for each subject in the set. Their revocations
// end the user's session at one client (names.ClientSessionID), the user's logins up to a time (names.LoginsID), or all
// of the user's sessions but one (names.ExceptID).
func (t *trusted) addDerived(set *nameSet, v *Verified, c *claims, headerType string) {
	hasLogin := t.AuthTime && c.SessionIssued != 0
	hasTypeOfIssuer := headerType == TypeAccess || headerType == TypeRefresh || headerType == TypeOneTime
	hasException := t.AuthTime && c.AuthTime != 0 && hasTypeOfIssuer
	if hasLogin || hasException {
		v.loginAt = c.AuthTime
	}
	v.isDatedAfterLogin = hasLogin
	v.onePerClient = c.ClientSession

	derive := func(label, id string, at rescind.Millis) {
		set.ids = append(set.ids, name{Token: rescind.Token{ID: id, IssuedAt: at}, label: label, derived: true})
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

// allNames is like heldNames, but skips no issuer name. It is for callers that wait for future revocations.
func (v *Verified) allNames(yield func(name) bool) { v.otherNames(true, yield) }

// otherNames implements heldNames and, if all is set, allNames.
func (v *Verified) otherNames(all bool, yield func(name) bool) {
	s := v.names
	if s == nil {
		return
	}
	for i := range s.issuers {
		issuer := &s.issuers[i]
		switch {
		case i == 0: // The first identifier under the first issuer name is v.Token itself.
			if len(s.ids) > 1 && !yieldUnder(issuer.name, "", s.ids[1:], yield) {
				return
			}
		case all || issuer.mayHold():
			if !yieldUnder(issuer.name, aliasLabel, s.ids, yield) {
				return
			}
		}

		yieldsStandIns := s.standIns != nil && (all || issuer.mayHoldStandIn())
		if yieldsStandIns && !yieldUnder(issuer.standIn, "", s.standIns, yield) {
			return
		}
	}
	if v.published != nil {
		entry := rescind.Token{Issuer: v.published.Issuer, ID: v.published.ID, IssuedAt: v.Token.IssuedAt}
		yield(name{Token: entry, label: findingStatusEntry, derived: true})
	}
}

// yieldUnder yields ids under one issuer name. If label is not empty, it replaces the label of each name that is not
// derived.
func yieldUnder(issuer, label string, ids []name, yield func(name) bool) bool {
	for _, n := range ids {
		n.Issuer = issuer
		if label != "" && !n.derived {
			n.label = label
		}
		if !yield(n) {
			return false
		}
	}
	return true
}
