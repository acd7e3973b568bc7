package issuertext

// This file finds out whether a follower looks tokens up by the names under which its parent files their logouts. A
// follower inherits none of these names, because they decide how its application identifies a caller.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"rescind"
	"rescind/internal/tokens/preset"
	"rescind/token"
)

// counterpart returns the parent's issuer whose logouts own looks up. An issuer with the same name comes first.
func (s sides) counterpart(own token.TrustedIssuer) (token.TrustedIssuer, bool) {
	i := slices.IndexFunc(s.parent, func(theirs token.TrustedIssuer) bool { return theirs.Issuer == own.Issuer })
	if i < 0 {
		i = slices.IndexFunc(s.parent, func(theirs token.TrustedIssuer) bool { return looksUpIssuer(own, theirs) })
	}
	if i < 0 {
		return token.TrustedIssuer{}, false
	}
	return s.parent[i], true
}

// conflict requires only that the two sides share one issuer, because either side may also trust issuers that the other
// never sees.
func (s sides) conflict() error {
	sharesIssuer := false
	var ownNames []string
	for _, own := range s.own {
		ownNames = append(ownNames, own.Issuer)
		for _, theirs := range s.parent {
			if !looksUpIssuer(own.TrustedIssuer, theirs) {
				continue
			}
			sharesIssuer = true
			for _, name := range nameSettings {
				if name.missesLogouts(own.TrustedIssuer, theirs) {
					return fmt.Errorf("%s; use the parent's value", name.contrast(own.TrustedIssuer, theirs))
				}
			}
		}
	}
	if sharesIssuer || len(s.own) == 0 || len(s.parent) == 0 {
		return nil
	}

	var theirNames []string
	for _, theirs := range s.parent {
		theirNames = append(theirNames, theirs.Issuer)
	}
	return fmt.Errorf("the issuer is %q here, but the parent files logouts under %q. If both names mean one issuer, "+
		"give both services the same guard.Config.Issuer.Issuer (in a settings file, issuer). If the login service has "+
		"two issuers, keep their names apart, or a ban would hit both issuers' users with that ID. Open a guard for "+
		"each there, with its own RESCIND_CLUSTER_NAME and RESCIND_FOLLOW_LISTEN, and follow the one with this issuer",
		strings.Join(ownNames, ", "), strings.Join(theirNames, ", "))
}

// looksUpIssuer reports whether reader looks every token of writer up under writer's name. The aliases of writer do not
// help, because it files nothing under them.
func looksUpIssuer(reader, writer token.TrustedIssuer) bool {
	if reader.Issuer == writer.Issuer || slices.Contains(reader.IssuerAliases, writer.Issuer) {
		return true
	}

	// A verifier also looks a token up under the token's own iss.
	tokensCarryName := !writer.AllowNoIss && !writer.AllowAnyIss && len(writer.IssuerAliases) == 0
	return tokensCarryName && coversName(reader, writer.Issuer)
}

// nameSettings each name a claim, or alternatives such as "id or userId".
var nameSettings = []setting{
	{key: "subject-claim", field: "SubjectClaim", standard: "sub", scope: rescind.ScopeSub},
	{key: "subject-prefix-claim", field: "SubjectPrefixClaim", scope: rescind.ScopeSub},
	{key: "session-claim", field: "SessionClaim", standard: "sid", scope: rescind.ScopeSID},
}

// lookedUpBy returns the claims that reader looks up. A verifier looks the standard claim up whatever its setting says.
func (s setting) lookedUpBy(reader token.TrustedIssuer) []string {
	return slices.AppendSeq([]string{s.standard}, preset.Alternatives(s.in(&reader).String()))
}

// missesLogouts reports whether own looks up none of the claims by which theirs files logouts.
func (s setting) missesLogouts(own, theirs token.TrustedIssuer) bool {
	filed := cmp.Or(s.in(&theirs).String(), s.standard)
	lookedUp := s.lookedUpBy(own)
	for claim := range preset.Alternatives(filed) {
		if slices.Contains(lookedUp, claim) {
			return false
		}
	}
	return true
}
