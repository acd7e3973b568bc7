package token

// This file keeps a holder's logout from ending the tokens of other users that have the same jti.
//
// Some issuers give many tokens the same jti, and no node can rule that out. The logout of a token without a session is
// therefore stored under "narrow names", which match fewer tokens than the jti does:
//
//   - a digest of the token's claims, which matches this token only;
//   - a digest of the jti and the user, which matches the token's "siblings", such as the refresh token of its login.
//
// The logout also stores a marker under the jti itself: a record with the special cutoff rescind.Narrowed. A check
// looks up the narrow names only after it has found that marker, so other checks cost nothing more. Earlier releases
// read the marker as a revocation of all tokens with that jti, so a rollback revives no token. An ordinary revocation
// of the jti has a greater cutoff, and overrides the marker.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/base/duration"
	"rescind/token/internal/names"
)

// narrowCache holds the narrow names of one token, without their issuer. Most tokens never need them.
type narrowCache = atomic.Pointer[[]name]

// allowNarrowing lets checks and logouts of v use narrow names. It does nothing for an ID that Rescind has derived, or
// for the random IDs of this module's issuers, because those are unique. It also does nothing for a refresh token
// without a user, because only the jti links such a token to its access token.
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

// hasPlaceholderID reports whether the jti is evidently the same for all logins: a single character, or the subject.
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

// likelyUser guesses the user's ID from the usual claims, or else returns Token.Subject. It returns "" if the result
// would be empty or equal to ownSubject. The guess serves only to tell apart tokens that have the same jti.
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

// siblingsID returns the narrow name for the tokens that belong to user and have the jti of v.
//
// A placeholder jti is the same for all logins, so the name then also includes the time of issue of v and the kind of
// token. refresh selects that kind: the refresh tokens, or all other tokens.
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

// datedCopy takes the revocation of a jti up to a cutoff, and returns a copy under a narrow name. A holder's logout may
// replace the cutoff of r with rescind.Narrowed, and the copy then keeps the original cutoff in effect.
func datedCopy(r rescind.Revocation) rescind.Revocation {
	r.ID = datedID(r.ID)
	return r
}

// datedID returns the narrow name under which datedCopy stores the revocation of jti.
func datedID(jti string) string { return names.Derived("dated\x00" + jti) }

// narrowNames returns the names that a check of v looks up in place of a narrowed jti. They lack the issuer.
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

// expand calls visit for each lookup that the name n needs. Usually that is n alone. If the jti of n is narrowed,
// expand visits the narrow names, and then n without its jti.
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

	// The main record is the one for this token's claims. The other records may equal those of an earlier logout, and
	// the node would then return the receipt of that earlier logout.
	step.ID = v.contentID()
	step.Before = append(step.Before, v.narrowing(r)...)

	r.IssuedBefore = v.siblingsCutoff()
	for _, user := range v.usersToStore() {
		r.ID = v.siblingsID(user, v.Type != TypeRefresh)
		step.Before = append(step.Before, r)
	}
	return step
}

// narrowing returns the revocations that mark the jti of r as narrowed, for as long as r lasts. If the list already
// revokes that jti up to a cutoff, the marker would replace the cutoff, so a datedCopy of that record comes first.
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

// siblingsCutoff returns the latest time of issue up to which the logout of v revokes the user's tokens with the same
// jti.
//
// The user's next login may have that jti too, and iat has whole seconds. The cutoff therefore lies just before the
// current second, unless v itself was issued later. If v is already revoked or predates the list, it must not end later
// logins, so the cutoff is its own time of issue.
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
