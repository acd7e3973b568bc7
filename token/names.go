package token

// This file computes the names under which a token is looked up and revoked.

import (
	"cmp"
	"slices"
	"strings"
	"unique"

	"github.com/go-json-experiment/json/jsontext"

	"rescind"
)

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
