package token

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unique"

	"rescind"
	"rescind/token/internal/names"
)

// issuerName is one name under which an entry's revocations may be stored: the entry's own, or one that it may have
// had before that name became an alias.
type issuerName struct {
	name    string
	standIn string // the issuer name of the revocations for tokens that lack a configured claim; see nameSet
	forced  string // the issuer name of forced refreshes; see sessions.go

	mayHold, mayHoldStandIn, mayHoldForced func() bool // see HoldingsChecker
}

const standIn = "stand-in"

func (t *trusted) newIssuerName(name string) issuerName {
	mayHold := func(issuer string) func() bool {
		if t.holdings == nil {
			return func() bool { return true }
		}
		return t.holdings.MayHold(issuer)
	}
	n := issuerName{name: unique.Make(name).Value(), standIn: names.Beside(name, standIn)}
	n.mayHold, n.mayHoldStandIn = mayHold(n.name), mayHold(n.standIn)
	n.forced = unique.Make(names.Beside(name, forcedRefresh)).Value()
	n.mayHoldForced = mayHold(n.forced)
	return n
}

// listIssuerNames returns the name of t, and then each alias that is not a prefix.
func (t *trusted) listIssuerNames() []issuerName {
	all := []issuerName{t.newIssuerName(t.Issuer)}
	for _, alias := range t.IssuerAliases {
		if !strings.HasSuffix(alias, "*") && !hasName(all, alias) {
			all = append(all, t.newIssuerName(alias))
		}
	}
	return slices.Clip(all)
}

// issuerNamesWith returns the issuer names of t, and also iss, which a prefix may cover. iss may be "".
func (t *trusted) issuerNamesWith(iss string) []issuerName {
	if iss == "" || hasName(t.issuerNames, iss) {
		return t.issuerNames
	}
	return append(t.issuerNames, t.newIssuerName(iss)) // This copies, because the list is clipped.
}

func hasName(all []issuerName, name string) bool {
	return slices.ContainsFunc(all, func(n issuerName) bool { return n.name == name })
}

// issuerNames finds the trusted issuer for a value of iss. Each value belongs to at most one issuer.
type issuerNames struct {
	exact    map[string]*trusted // by Issuer, and by each alias that is not a prefix
	prefixes []issuerPrefix
	unnamed  *trusted // the issuer with AllowNoIss, or nil
}

// issuerPrefix is an alias that ends in /*, without the asterisk.
type issuerPrefix struct {
	prefix string
	issuer *trusted
}

// find returns the issuer of a token with this iss, or nil. iss is "" if the token has none.
func (n *issuerNames) find(iss string) *trusted {
	if iss == "" {
		return n.unnamed
	}
	if t := n.exact[iss]; t != nil {
		return t
	}
	for _, p := range n.prefixes {
		if strings.HasPrefix(iss, p.prefix) {
			return p.issuer
		}
	}
	return nil
}

// add registers the name and aliases of t. It fails if one of them belongs to another issuer.
func (n *issuerNames) add(t *trusted) error {
	if t.AllowNoIss {
		if n.unnamed != nil {
			return fmt.Errorf("allow-no-iss: %.80q has it too; at most one issuer can take tokens without iss",
				n.unnamed.Issuer)
		}
		n.unnamed = t
	}
	for i, name := range slices.Concat([]string{t.Issuer}, t.IssuerAliases) {
		prefix, isPrefix := strings.CutSuffix(name, "*")
		if isPrefix = isPrefix && i > 0; !isPrefix {
			prefix = name
		}
		if other := n.overlapping(t, prefix, isPrefix); other != nil {
			return fmt.Errorf("issuer-aliases: %.80q overlaps with the issuer %.80q or its aliases; "+
				"each value of iss must belong to one issuer", name, other.Issuer)
		}
		if isPrefix {
			n.prefixes = append(n.prefixes, issuerPrefix{prefix, t})
		} else {
			n.exact[name] = t
		}
	}
	if t.AllowAnyIss {
		if other := n.overlapping(t, "", true); other != nil {
			return fmt.Errorf("with AllowAnyIss there can be no other issuer, but %.80q is trusted too", other.Issuer)
		}
		n.prefixes = append(n.prefixes, issuerPrefix{"", t})
	}
	return nil
}

// overlapping returns an issuer other than t that has name, or a name below it if isPrefix is set.
func (n *issuerNames) overlapping(t *trusted, name string, isPrefix bool) *trusted {
	for _, p := range n.prefixes {
		if p.issuer != t && (strings.HasPrefix(name, p.prefix) || isPrefix && strings.HasPrefix(p.prefix, name)) {
			return p.issuer
		}
	}
	if other := n.exact[name]; other != nil && other != t {
		return other
	}
	if !isPrefix {
		return nil
	}
	for exact, other := range n.exact {
		if other != t && strings.HasPrefix(exact, name) {
			return other
		}
	}
	return nil
}

// validateAlias reports what is wrong with an alias of an issuer. remoteKeys says whether its keys come from a URL.
func validateAlias(alias string, remoteKeys bool) error {
	if err := (rescind.Key{Scope: rescind.ScopeIss, Issuer: alias}).Validate(); err != nil {
		return err
	}
	if !strings.Contains(alias, "*") {
		return nil
	}
	base, isPrefix := strings.CutSuffix(alias, "/*")
	u, err := url.Parse(base)
	switch {
	case !isPrefix || strings.Contains(base, "*"):
		return errors.New("an asterisk may stand only at the end, after a slash, as in https://app.example/*")
	case err != nil || u.Scheme == "" || u.Host == "":
		return errors.New("the part before /* must be a URL with a host, as in https://app.example/*")
	case remoteKeys:
		return errors.New("an alias that ends in /* needs a secret or a key file, because the tenants of a provider " +
			"may share a remote key set; list each value of iss")
	}
	return nil
}

// Resolve converts a revocation that comes from a person or an import into the form in which it must be stored. It
// replaces an issuer alias with the issuer's name. It treats r.ExpiresAt as a token's exp, and extends it by the
// issuer's RefreshWindow. The revocations that a Verified returns are already resolved. Resolve is safe for
// concurrent use.
func (v *Verifier) Resolve(r rescind.Revocation) rescind.Revocation {
	r, t := v.resolveAlias(r)
	if t == nil || t.RefreshWindow == 0 || r.ExpiresAt.IsZero() {
		return r
	}
	// No accepted token can be refreshed beyond the maximum lifetime, and no revocation can last longer.
	if limit := v.config.Now().Add(v.clusterLifetime()); r.ExpiresAt.Before(limit) {
		if r.ExpiresAt = r.ExpiresAt.Add(t.RefreshWindow); r.ExpiresAt.After(limit) {
			r.ExpiresAt = limit
		}
	}
	return r
}

// Names returns key under each issuer name by which checks look it up. The first has the name of the issuer's entry,
// under which new revocations are stored. If the issuer is not trusted, the result is only key. Names is safe for
// concurrent use.
func (v *Verifier) Names(key rescind.Key) (all []rescind.Key) {
	r, t := v.resolveAlias(rescind.Revocation{Key: key})
	if t == nil {
		return []rescind.Key{key}
	}
	for _, issuer := range t.issuerNamesWith(key.Issuer) {
		if r.Issuer = issuer.name; r.Scope == rescind.ScopeIss && r.ID != "" {
			r.ID = issuer.name
		}
		all = append(all, r.Key)
	}
	return all
}

// Aliases returns the IssuerAliases of a trusted issuer, without those that end in /*. It is safe for concurrent use.
func (v *Verifier) Aliases(issuer string) []string {
	t := v.trust.Load().issuers[issuer]
	if t == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(t.IssuerAliases), func(a string) bool { return strings.HasSuffix(a, "*") })
}

// resolveAlias returns r under the name of its trusted issuer, and that issuer. If there is none, it returns r and nil.
func (v *Verifier) resolveAlias(r rescind.Revocation) (rescind.Revocation, *trusted) {
	t := v.trust.Load().names.find(r.Issuer)
	if t == nil || r.Issuer == "" {
		return r, nil
	}
	if r.Scope == rescind.ScopeIss && r.ID == r.Issuer {
		r.ID = t.Issuer
	}
	r.Issuer = t.Issuer
	return r, t
}
