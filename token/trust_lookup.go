package token

// This file finds the trusted issuer for a token's iss, and ensures that the names and aliases of two issuers never
// overlap.

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"rescind"
)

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
			return fmt.Errorf("allow-no-iss: the issuer %.80q sets it too; "+
				"at most one issuer can take tokens without iss", n.unnamed.Issuer)
		}
		n.unnamed = t
	}

	if err := n.addExact(t, t.Issuer); err != nil {
		return err
	}
	for _, alias := range t.IssuerAliases {
		if err := n.addAlias(t, alias); err != nil {
			return err
		}
	}

	if t.AllowAnyIss { // The empty prefix covers every value of iss.
		if other := n.otherOwnerOfPrefix(t, ""); other != nil {
			return fmt.Errorf("with AllowAnyIss there can be no other issuer, but %.80q is trusted too", other.Issuer)
		}
		n.prefixes = append(n.prefixes, issuerPrefix{prefix: "", issuer: t})
	}
	return nil
}

// addExact assigns one value of iss to t. An asterisk in name has no special meaning.
func (n *issuerNames) addExact(t *trusted, name string) error {
	if other := n.otherOwnerOfName(t, name); other != nil {
		return overlapError(name, other)
	}
	n.exact[name] = t
	return nil
}

// addAlias assigns to t every value of iss that alias covers.
func (n *issuerNames) addAlias(t *trusted, alias string) error {
	if !isPrefixAlias(alias) {
		return n.addExact(t, alias)
	}

	prefix := strings.TrimSuffix(alias, "*")
	if other := n.otherOwnerOfPrefix(t, prefix); other != nil {
		return overlapError(alias, other)
	}
	n.prefixes = append(n.prefixes, issuerPrefix{prefix: prefix, issuer: t})
	return nil
}

func overlapError(name string, other *trusted) error {
	return fmt.Errorf("issuer-aliases: %.80q overlaps with the issuer %.80q or its aliases; "+
		"each value of iss must belong to one issuer", name, other.Issuer)
}

// otherOwnerOfName returns an issuer other than t to which this value of iss belongs, or nil.
func (n *issuerNames) otherOwnerOfName(t *trusted, name string) *trusted {
	for _, p := range n.prefixes {
		if p.issuer != t && strings.HasPrefix(name, p.prefix) {
			return p.issuer
		}
	}
	if other := n.exact[name]; other != t {
		return other
	}
	return nil
}

// otherOwnerOfPrefix returns an issuer other than t to which some value of iss with this prefix belongs, or nil.
func (n *issuerNames) otherOwnerOfPrefix(t *trusted, prefix string) *trusted {
	for _, p := range n.prefixes {
		if p.issuer != t && strings.HasPrefix(p.prefix, prefix) {
			return p.issuer
		}
	}
	if other := n.otherOwnerOfName(t, prefix); other != nil {
		return other
	}
	for name, other := range n.exact {
		if other != t && strings.HasPrefix(name, prefix) {
			return other
		}
	}
	return nil
}

// maxAliases bounds the IssuerAliases of all issuers together, because each alias is compared with the others.
const maxAliases = 10_000

func checkAliasCount(issuers []TrustedIssuer) error {
	count := 0
	for i := range issuers {
		count += len(issuers[i].IssuerAliases)
	}
	if count > maxAliases {
		return fmt.Errorf("token: issuer-aliases: the issuers have %d aliases, but at most %d are allowed; an alias "+
			"that ends in /* covers every URL below it", count, maxAliases)
	}
	return nil
}

// validateAlias reports what is wrong with an alias of an issuer. remoteKeys says whether its keys come from a URL.
func validateAlias(alias string, remoteKeys bool) error {
	key := rescind.Key{Scope: rescind.ScopeIss, Issuer: alias}
	if err := key.Validate(); err != nil {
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
