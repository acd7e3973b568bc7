package token

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/internal/base/problem"
)

// Warnings returns sentences that explain why a revocation with this issuer and scope may match no token, or more
// tokens than intended. They are based on the trusted issuers and on the tokens seen so far, so a verifier without
// issuers returns none. [rescind.Key.Warnings] checks the identifier. Warnings is safe for concurrent use.
func (v *Verifier) Warnings(issuer string, scope rescind.Scope) []string {
	trust := v.trust.Load()
	t := trust.names.find(issuer)
	switch {
	case len(trust.issuers) == 0 || trust.publishes(issuer):
		return nil
	case t == nil:
		return []string{fmt.Sprintf("This node does not trust the issuer, so the revocation matches no token that "+
			"it accepts. The closest trusted issuer is %q.", trust.closest(issuer))}
	case t.EventsOnly && scope != rescind.ScopeKID && scope != rescind.ScopeIss:
		return []string{fmt.Sprintf("The issuer %q is trusted for security events only, so the revocation matches "+
			"no token. Name the issuer of the access tokens.", issuer)}
	}

	known := t.seen.facts.load()
	hasAcceptedAccessToken := known.has(hadClaim(rescind.ScopeIss))
	switch {
	case !hasAcceptedAccessToken && scope == rescind.ScopeSub && t.Keys == nil:
		return []string{problem.NoTokenSeen}
	case !hasAcceptedAccessToken:
		return nil
	case !known.has(hadClaim(scope)):
		return []string{fmt.Sprintf("No access token of %q that this node has seen has %s, so the revocation may "+
			"match none. %s", issuer, scope, missingClaimAdvice[scope])}
	case scope == rescind.ScopeSID && known.has(loggedOutWithoutSession):
		return []string{fmt.Sprintf("Some access tokens that %q has issued to users have no session, so the "+
			"revocation of a session does not end them. Have the issuer add the claim to all of them.", issuer)}
	case scope != rescind.ScopeSub && scope != rescind.ScopeIss:
		return nil
	case scope == rescind.ScopeSub && known.has(refreshHadNoSubject):
		return []string{fmt.Sprintf("Refresh tokens of %q name no user, so the revocation of a subject does not end "+
			"them. Add %s to refresh tokens.", issuer, cmp.Or(t.SubjectClaim, "sub"))}
	case scope == rescind.ScopeSub && known.has(hadPrefix|refreshLackedPrefix):
		return []string{fmt.Sprintf("Refresh tokens of %q lack %s (subject-prefix-claim), so the revocation of a "+
			"subject with a prefix does not end them. Add the claim to refresh tokens.", issuer, t.SubjectPrefixClaim)}
	case scope == rescind.ScopeSub && known.has(namedUser|refreshLackedUserClaim):
		return []string{fmt.Sprintf("Refresh tokens of %q lack %s (subject-claim). The revocation ends them only if it "+
			"was made with a token that has the same sub. Add the claim to refresh tokens.", issuer, t.SubjectClaim)}
	}
	return v.cutoffWarnings(t, issuer, known)
}

// cutoffWarnings is the part of Warnings for a revocation of a subject or an issuer, which ends the tokens that were
// issued up to a cutoff. It warns if a missing iat or the issuer's clock puts tokens on the wrong side of that cutoff.
func (v *Verifier) cutoffWarnings(t *trusted, issuer string, known facts) []string {
	switch {
	case !known.has(hadIssuedAt):
		return []string{fmt.Sprintf("No access token of %q that this node has seen has iat, so new logins are "+
			"refused too until the revocation expires. Have the issuer add iat, or set issued-at-claim or "+
			"access-lifetime.", issuer)}
	case known.has(refreshHadNoDate):
		return []string{fmt.Sprintf("Refresh tokens of %q have no iat, so new ones are refused too until the "+
			"revocation expires. Have the issuer add iat, or set issued-at-claim.", issuer)}
	case t.Clock.Ahead(v.config.Now()) > rescind.MaxClockSkew:
		return []string{fmt.Sprintf("The clock of %q is more than %v ahead, so its latest tokens may stay valid. "+
			"Correct that clock and revoke again.", issuer, rescind.MaxClockSkew)}
	case t.Keys == nil && t.Clock.Ahead(v.config.Now()) > noticeablyAhead:
		// With Keys, the issuer is in this process and dates a new login after the revocation.
		return []string{fmt.Sprintf("Recent tokens of %q are dated in the future, so the revocation's cutoff is "+
			"in the future too. A token dated before that cutoff is refused, even a new one. Check the issuer's clock.", issuer)}
	}
	return nil
}

// SubjectWarnings returns the reasons to suspect that a revocation or suspension of this subject affects no user, or
// other users too. It is safe for concurrent use.
func (rep Reporter) SubjectWarnings(issuer, subject string) []string {
	t := rep.v.trust.Load().names.find(issuer)
	if t == nil {
		return nil
	}

	var warnings []string
	known := t.seen.facts.load()
	if t.hasOnlyOtherForms(known, subject) {
		warnings = append(warnings, fmt.Sprintf("Every token of %q that this node has seen names its user by %s, but "+
			"this subject is %s, so it may be no user. Give the value of the claim %s.",
			t.Issuer, describeForms(known), describeForms(t.formOf(subject)), cmp.Or(t.SubjectClaim, "sub")))
	}
	if known.has(hadPrefix) && !strings.Contains(subject, ":") {
		warnings = append(warnings, fmt.Sprintf("The subject has no prefix. A revocation or suspension applies to the "+
			"users with that ID under every value of %s (subject-prefix-claim), and a lookup misses what applies to "+
			"only one of them, such as their own logout. To name one user, write prefix:sub.", t.SubjectPrefixClaim))
	}
	return warnings
}

// noticeablyAhead is how far a revocation may reach into the future without a warning. Beyond that, a user has time
// to log in again before the cutoff, and the new token would be refused.
const noticeablyAhead = 2 * time.Second

var missingClaimAdvice = map[rescind.Scope]string{
	rescind.ScopeJTI:      "Revoke such a token by the token itself.",
	rescind.ScopeSID:      "If another claim names the session, set session-claim in tokens.issuers.",
	rescind.ScopeSub:      "If another claim names the user, set subject-claim in tokens.issuers.",
	rescind.ScopeClientID: "If another claim names the client, set client-claim in tokens.issuers.",
	rescind.ScopeKID:      "Remove the key from tokens.issuers, or revoke the issuer.",
}

// publishes reports whether uri is a published status list, whose entries are revoked with the
// URI as their issuer.
func (t *trust) publishes(uri string) bool {
	for _, issuer := range t.issuers {
		if slices.Contains(issuer.PublishedLists, uri) {
			return true
		}
	}
	return false
}

// closest returns the trusted issuer that is most similar to name, as differingBytes measures it.
func (t *trust) closest(name string) (closest string) {
	least := 0
	for issuer := range t.issuers {
		d := differingBytes(strings.ToLower(name), strings.ToLower(issuer))
		if closest == "" || d < least || d == least && issuer < closest {
			closest, least = issuer, d
		}
	}
	return closest
}

// differingBytes returns how many bytes of a and b remain without their common prefix and suffix.
func differingBytes(a, b string) int {
	a, b = strings.TrimRight(a, "/ \r\n"), strings.TrimRight(b, "/")
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a) + len(b)
}
