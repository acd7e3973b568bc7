package token

// This file keeps a holder's logout from ending the tokens of other users that have the same jti.
//
// No node can know that a jti is unique. The logout of a token without a session therefore stores records under narrow
// names: the token's content, and its jti together with its user. It also stores a record under the jti alone, with the
// cutoff rescind.Narrowed. A check that finds that cutoff looks up the narrow names in place of the jti, so other
// checks cost nothing more. Earlier releases refuse all tokens with that jti, so a rollback revives no token. An
// ordinary revocation of the jti has a greater cutoff, and overrides the narrowing.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/base/duration"
	"rescind/token/internal/checkers"
	"rescind/token/internal/names"
)

// narrowCache holds the narrow names of one token, without their issuer. Most tokens never need them.
type narrowCache = atomic.Pointer[[]name]

// allowNarrowing gives v narrow names, unless its ID alone identifies it. That is so for a derived ID, for the random
// IDs of this module's issuers, and for a refresh token without a user, which nothing else ties to its access token.
func (v *Verified) allowNarrowing() {
	if v.issuer.holdings == nil { // A Checker from outside this module need not know rescind.Narrowed.
		return
	}

	hasDerivedID := strings.HasPrefix(v.Token.ID, rescind.DerivedIDPrefix)
	isFromOwnIssuer := v.issuer.Keys != nil
	if hasDerivedID || isFromOwnIssuer || v.isTiedOnlyByID() {
		return
	}
	v.narrow = new(narrowCache)
}

// isTiedOnlyByID reports whether v is a refresh token that has a real jti and names no user.
func (v *Verified) isTiedOnlyByID() bool {
	if v.Type != TypeRefresh || v.hasPlaceholderID() {
		return false
	}
	return v.Token.Subject == "" && v.likelyUser() == ""
}

// hasPlaceholderID reports whether the jti visibly does not identify a login.
func (v *Verified) hasPlaceholderID() bool {
	return len(v.Token.ID) == 1 || v.Token.ID == v.ownSubject()
}

// ownSubject returns the subject that the token itself names, whatever a caller of VerifiedByApp has added.
func (v *Verified) ownSubject() string {
	if v.names != nil && v.names.ownSubject != nil {
		return *v.names.ownSubject
	}
	return v.Token.Subject
}

// usualUserClaims are where applications keep the user if sub is absent or a constant. IDs come first, because refresh
// tokens often have nothing else.
var usualUserClaims = strings.Fields(`user_id userId userID UserId UserID userid uid UID id ID Id user.id data.id
	account_id username userName Username UserName user_name user`)

// likelyUser returns what tells users apart besides ownSubject, or "". It matters only among tokens with one jti.
func (v *Verified) likelyUser() string {
	sub := v.ownSubject()
	paths := usualUserClaims
	if sub == "" {
		paths = slices.Concat(paths, []string{"email", "Email"})
	} else if v.issuer.SubjectClaim != "" {
		paths = nil
	}

	for _, path := range paths {
		id, err := v.issuer.identifierAt(v.claims, path)
		isUnset := id == "" || id == "0"
		if err == nil && !isUnset {
			return unless(sub, id)
		}
	}
	return unless(sub, v.Token.Subject)
}

// contentID returns an identifier that only tokens with exactly these claims have, even if the issuer repeats a jti.
func (v *Verified) contentID() string {
	if strings.HasPrefix(v.Token.ID, rescind.DerivedIDPrefix) {
		return v.Token.ID
	}
	return names.Derived("content\x00" + string(v.claims))
}

// siblingsID names the tokens of user that have the jti of v. All logins share a placeholder, so for such a jti it
// names only the refresh tokens, or only the other tokens, that were issued together with v.
func (v *Verified) siblingsID(user string, refresh bool) string {
	text := "siblings\x00" + v.Token.ID + "\x00" + user
	if v.hasPlaceholderID() {
		issued := v.listedAt()
		if v.issuer.AuthTime { // The stored names of such an issuer have the time of the login.
			issued = v.Token.IssuedAt
		}
		text += fmt.Sprintf("\x00%d\x00%t", issued, refresh)
	}
	return names.Derived(text)
}

// A token can name its user twice: by ownSubject and by likelyUser. The logout of a token ends a sibling if one of the
// token's usersToStore equals one of the sibling's usersToCheck:
//
//	the token names its user      its logout stores             its check looks up
//	once, as a                    a                             a, a+halfOfPair
//	twice, as a and b             a+pairSeparator+b,            a+pairSeparator+b,
//	                              a+halfOfPair, b+halfOfPair    a, b
//
// Two tokens with two names must therefore agree in both, and each matches a token that has only one of the two.
//
// If the issuer has a SubjectClaim, a token that has this claim and one that lacks it are also matched by sub. Two
// tokens that have the claim are not, because many applications give all users the same sub. So a logout stores sub
// with the suffix of its own kind of token, and a check looks up sub with the suffix of the other kind.
//
// These strings are part of the digests in stored records, and must not change.
const (
	pairSeparator = "\x00and\x00"
	halfOfPair    = "\x00of a pair"

	storedWithSubjectClaim    = "\x00true"
	storedWithoutSubjectClaim = "\x00false"
)

// usersToStore returns the users for siblingsID under which the logout of v is stored.
func (v *Verified) usersToStore() (users []string) {
	sub := v.ownSubject()
	likely := v.likelyUser()
	switch {
	case sub != "" && likely != "":
		users = []string{sub + pairSeparator + likely, sub + halfOfPair, likely + halfOfPair}
	case sub != "" || likely != "":
		users = []string{cmp.Or(sub, likely)}
	}

	if replaced := v.replacedSubject(); replaced != "" {
		users = append(users, replaced+storedWithSubjectClaim)
	} else if v.lacksSubjectClaim() {
		users = append(users, sub+storedWithoutSubjectClaim)
	}
	return users
}

// usersToCheck returns the users for siblingsID under which a check of v finds the logout of a sibling.
func (v *Verified) usersToCheck() (users []string) {
	sub := v.ownSubject()
	likely := v.likelyUser()
	switch {
	case sub != "" && likely != "":
		users = []string{sub + pairSeparator + likely, sub, likely}
	case sub != "" || likely != "":
		only := cmp.Or(sub, likely)
		users = []string{only, only + halfOfPair}
	}

	if replaced := v.replacedSubject(); replaced != "" {
		users = append(users, replaced+storedWithoutSubjectClaim)
	} else if v.lacksSubjectClaim() {
		users = append(users, sub+storedWithSubjectClaim)
	}
	return users
}

// replacedSubject returns the token's sub if the issuer's SubjectClaim overrides it, and otherwise "".
func (v *Verified) replacedSubject() string {
	if v.names == nil {
		return ""
	}
	return v.names.replaced.Subject
}

// datedCopy returns r, the revocation of a jti up to a cutoff, under a narrow name. The copy keeps r in effect after
// rescind.Narrowed has replaced its cutoff.
func datedCopy(r rescind.Revocation) rescind.Revocation {
	r.ID = datedID(r.ID)
	return r
}

func datedID(jti string) string { return names.Derived("dated\x00" + jti) }

func (v *Verified) narrowNames() []name {
	if cached := v.narrow.Load(); cached != nil {
		return *cached
	}

	var all []name
	add := func(label, id string) {
		lookup := rescind.Token{ID: id, IssuedAt: v.Token.IssuedAt}
		all = append(all, name{Token: lookup, label: label, derived: true})
	}
	add("jti", v.contentID())
	add("jti (up to a cutoff)", datedID(v.Token.ID))
	for _, user := range v.usersToCheck() {
		add("jti (same user)", v.siblingsID(user, v.Type == TypeRefresh))
	}

	v.narrow.Store(&all)
	return all
}

// isNarrowed reports whether n has the token's jti, and c holds a record for it with the cutoff rescind.Narrowed.
func (v *Verified) isNarrowed(c Checker, n name) bool {
	if v.narrow == nil || c == nil || n.ID != v.Token.ID {
		return false
	}
	covers := func(at rescind.Millis) bool {
		return c.Check(rescind.Token{Issuer: n.Issuer, ID: n.ID, IssuedAt: at}) == rescind.Revoked
	}
	return covers(rescind.Narrowed) && !covers(rescind.Narrowed+1)
}

// expand visits n. If the jti of n is narrowed, it visits the narrow names and the rest of n instead.
func (v *Verified) expand(c Checker, n name, visit func(name)) {
	if v.isNarrowed(c, n) {
		for _, narrow := range v.narrowNames() {
			narrow.Issuer = n.Issuer
			visit(narrow)
		}

		// This lookup finds only an ordinary revocation of the jti.
		ordinary := rescind.Token{Issuer: n.Issuer, ID: n.ID, IssuedAt: rescind.Narrowed + 1}
		visit(name{Token: ordinary, label: "jti (all users)", derived: true})
		n.ID = ""
	}
	visit(n)
}

// verdictOf asks c about one name of the token.
func (v *Verified) verdictOf(c Checker, t *rescind.Token) rescind.Verdict {
	verdict := c.Check(*t)
	if verdict == rescind.Revoked && v.narrow != nil {
		verdict = rescind.Valid
		v.expand(c, name{Token: *t}, func(n name) { verdict = checkers.Combine(verdict, c.Check(n.Token)) })
	}
	return verdict
}

// ByHolder returns what to store when the token's holder asks for r, which is a revocation that v has returned. Unlike
// [Verified.This], the result ends no token of another user, even if the issuer repeats a jti. It includes the
// [Verified.Companions].
func (v *Verified) ByHolder(r rescind.Revocation) LogoutStep {
	step := LogoutStep{
		Revocation: r,
		Before:     v.Companions(r),
		User:       v.Token.Subject,
		TokenLasts: v.lastExpiry().Sub(v.at),
	}
	if v.narrow == nil || r.Key != v.This().Key {
		return step
	}

	// The content's record is the main one. The others may repeat an earlier logout's, and would get its receipt.
	step.ID = v.contentID()
	step.Before = append(step.Before, v.narrowing(r)...)

	r.IssuedBefore = v.siblingsCutoff()
	for _, user := range v.usersToStore() {
		r.ID = v.siblingsID(user, v.Type != TypeRefresh)
		step.Before = append(step.Before, r)
	}
	return step
}

// narrowing returns the revocations that make checks look up the narrow names, for as long as r lasts.
func (v *Verified) narrowing(r rescind.Revocation) (all []rescind.Revocation) {
	for _, f := range v.verifier.lookUps(v) {
		if f.key != r.Key || !f.Held {
			continue
		}
		latestExpiry := rescind.MillisOf(v.at.Add(v.verifier.clusterLifetime()))
		held := rescind.Revocation{
			Key:          f.key,
			IssuedBefore: f.Record.IssuedBefore.Time(),
			ExpiresAt:    min(f.Record.ExpiresAt, latestExpiry).Time(),
		}
		hasCutoff := !held.IssuedBefore.IsZero()
		if hasCutoff && held.ExpiresAt.After(v.at) {
			all = append(all, datedCopy(held))
		}
	}

	r.Narrowed = true
	return append(all, r)
}

// siblingsCutoff returns up to which time of issue the logout of v ends the user's tokens with the same jti. The user's
// next login may have that jti too, and iat has whole seconds, so the cutoff spares the current second if it can. A
// token that has already ended cannot end later logins.
func (v *Verified) siblingsCutoff() time.Time {
	latestIssue := rescind.MillisOf(v.at.Add(rescind.MaxClockSkew))
	minted := min(v.mintedAt(), latestIssue)
	cutoff := max(earliestCutoff, minted).Time()
	if c := v.verifier.config.Checker; c != nil {
		if verdict := askList(c, v); verdict == rescind.Revoked || verdict == rescind.Predated {
			return cutoff
		}
	}

	currentSecond := v.verifier.Planner().cutoff(v.issuer, v.at).Truncate(time.Second)
	return duration.Later(cutoff, currentSecond.Add(-time.Millisecond))
}
