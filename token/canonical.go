package token

// This file turns a library's token into the canonical one. The settings of TrustedIssuer that describe an issuer's
// claims are applied here, once for each token, so that the rest of the verifier sees only standard claims.

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unique"

	"github.com/go-json-experiment/json/jsontext"

	"rescind"
	"rescind/token/internal/strict"
)

// canonicalize rewrites c, the claims of a token that t has signed. typ is the type in the token's header.
func (t *trusted) canonicalize(c *claims, typ string, payload jsontext.Value) error {
	t.classify(c, typ, payload)
	if err := t.rename(c, payload); err != nil {
		return err
	}
	return t.date(c, payload)
}

// admitForms refuses claims in non-standard forms that the settings of t do not allow. t is nil if no trusted issuer
// matches the token.
func (t *trusted) admitForms(c *claims) error {
	switch {
	case c.nonStandard != nil && (t == nil || !t.LenientClaims):
		return c.nonStandard
	case c.compositeSub != nil && (t == nil || t.SubjectClaim == ""):
		return c.compositeSub
	}
	return nil
}

// classify sets the type of the token.
func (t *trusted) classify(c *claims, typ string, payload jsontext.Value) {
	c.typ = typ
	isAccess := slices.Contains(t.types, typ)
	vague := typ == "" || typ == TypeJWT
	switch {
	case !isAccess && strict.IsRefresh(typ):
		c.typ, c.foreignRefresh = TypeRefresh, true
	case c.hint != "" && vague, c.hint == TypeRefresh && isAccess && t.Keys == nil:
		// With Keys the issuer is ours. Its header is always right, whatever claims an application adds.
		c.typ, c.typeClaim, c.foreignRefresh = c.hint, c.hintClaim, c.hint == TypeRefresh
	case isAccess:
		if i := slices.IndexFunc(t.RequireClaims, func(r string) bool { return !hasClaim(payload, r) }); i >= 0 {
			c.typ, c.typeClaim = typeIncomplete, t.RequireClaims[i]
		}
	}
}

// hasClaim reports whether payload has what required asks for: a path, or path:value. Both parts may contain colons,
// so each colon is tried as the separator.
func hasClaim(payload jsontext.Value, required string) bool {
	if value := strict.FindClaim(payload, required); value != nil && value.Kind() != jsontext.KindNull {
		return true
	}
	for i, c := range required {
		if c == ':' && (ClaimValue{Value: required[i+1:]}).meets(strict.FindClaim(payload, required[:i])) {
			return true
		}
	}
	return false
}

// rename takes the session, subject and client from the claims that the settings name. It keeps the values that it
// replaces in c.former, so that a change of the settings revives no revoked token.
func (t *trusted) rename(c *claims, payload jsontext.Value) error {
	c.clientID = cmp.Or(c.clientID, c.azp)
	var standard rescind.Token
	for _, r := range []struct {
		path     string
		to, kept *string
	}{
		{t.SessionClaim, &c.sid, &standard.Session},
		{t.SubjectClaim, &c.sub, &standard.Subject},
		{t.ClientClaim, &c.clientID, &standard.ClientID},
	} {
		name, err := t.identifierAt(payload, r.path)
		if err != nil {
			return err
		}
		if name != "" && name != *r.to {
			*r.kept, *r.to = *r.to, name
		}
	}
	if standard != (rescind.Token{}) {
		c.former = append(c.former, formerName{standard, "standard"})
	}

	prefix, err := t.identifierAt(payload, t.SubjectPrefixClaim)
	if prefix == "" || c.sub == "" {
		return err
	}
	c.prefixed = true
	if standard.Subject != "" {
		prefixed := rescind.Token{Subject: PrefixedSubject(prefix, standard.Subject)}
		c.former = append(c.former, formerName{prefixed, "standard"})
	}
	c.former = append(c.former, formerName{rescind.Token{Subject: c.sub}, "without prefix"})
	if c.sub = PrefixedSubject(prefix, c.sub); len(c.sub) > rescind.MaxIDLen {
		return refuseClaim(ErrClaims, "claims", t.SubjectPrefixClaim,
			"the subject is too long with its prefix", "together they may have 1024 bytes")
	}
	return nil
}

// PrefixedSubject returns the subject of a token whose issuer has a SubjectPrefixClaim. Use it to revoke such a
// subject by name. It writes % and : in prefix as %25 and %3A, so that different users never get the same name.
func PrefixedSubject(prefix, subject string) string {
	return prefixEscaper.Replace(prefix) + ":" + subject
}

var prefixEscaper = strings.NewReplacer("%", "%25", ":", "%3A")

// identifierAt returns the identifier in the claim that a setting names, or "" if the setting is empty or the claim
// is absent. Such a claim follows no standard, so it may be null or a 64-bit integer without LenientClaims.
func (t *trusted) identifierAt(payload jsontext.Value, path string) (string, error) {
	if path == "" {
		return "", nil
	}
	value := strict.FindClaim(payload, path)
	if value == nil {
		return "", nil
	}
	name, flaw := strict.Identifier(value)
	_, notInt64 := strconv.ParseInt(string(value), 10, 64)
	if t.tolerates(flaw) || notInt64 == nil || value.Kind() == jsontext.KindNull {
		return name, nil
	}
	return "", refuseValue(path, "a claim that names the session, subject or client", flaw)
}

// tolerates reports whether t accepts a value with this flaw, which may be nil.
func (t *trusted) tolerates(flaw *strict.Flaw) bool {
	return flaw == nil || flaw.Tolerable && t.LenientClaims
}

// date sets c.issued, the time of issue that revocations compare with.
func (t *trusted) date(c *claims, payload jsontext.Value) error {
	if value := t.issuedAtValue(payload); value != nil {
		at, flaw := strict.ClaimTime(value)
		if !t.tolerates(flaw) {
			return refuseValue(t.IssuedAtClaim, "the claim with the time of issue", flaw)
		}
		if at != 0 && (c.iat == 0 || at < c.iat) { // the earlier time, so that the setting revives no token
			c.iat, c.iatClaim = at, t.IssuedAtClaim
		}
	}
	isAccess := slices.Contains(t.types, c.typ)
	switch c.issued = c.iat; {
	case c.iat != 0 && (isAccess || c.typ == TypeRefresh):
		c.issued = c.iat.Add(t.IssuedAtOffset)
	case c.iat == 0 && c.exp != 0 && isAccess && t.AccessLifetime != 0:
		c.issued = max(c.exp.Add(-t.AccessLifetime), 0)
	case c.iat == 0 && c.exp != 0 && c.typ == TypeRefresh && t.RefreshLifetime != 0:
		c.issued = max(c.exp.Add(-t.RefreshLifetime), 0)
	}
	return nil
}

func (t *trusted) issuedAtValue(payload jsontext.Value) jsontext.Value {
	if t.IssuedAtClaim == "" {
		return nil
	}
	return strict.FindClaim(payload, t.IssuedAtClaim)
}

// latest returns the last moment at which a token with this iat may have been issued, given that the issuer rounds
// iat down to IssuedAtPrecision.
func (t *trusted) latest(iat rescind.Millis) rescind.Millis {
	unit := rescind.Millis(t.IssuedAtPrecision / time.Millisecond)
	if unit <= 1 || iat == 0 || iat%unit != 0 {
		return iat
	}
	return iat + unit - 1
}

// formerName holds the identifiers that a token would have if one of the issuer's settings were off. The token is
// looked up under them too, because revocations that predate the setting use them, and so do logout messages.
type formerName struct {
	rescind.Token
	label string // distinguishes this name from the current one in an explanation
}

// formerNames completes c.former for the token whose current name is current. If the token's iss is an alias, every
// name is also looked up under that iss.
func formerNames(c *claims, current rescind.Token) []formerName {
	names := c.former
	for i := range names {
		names[i].Issuer, names[i].IssuedAt, names[i].ExpiresAt = current.Issuer, current.IssuedAt, current.ExpiresAt
	}
	if c.iss == "" || c.iss == current.Issuer {
		return names
	}
	alias := unique.Make(c.iss).Value()
	for _, name := range slices.Concat([]formerName{{Token: current}}, c.former) {
		name.Issuer, name.label = alias, "alias"
		names = append(names, name)
	}
	return names
}
