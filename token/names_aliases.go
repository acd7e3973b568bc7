package token

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unique"

	"rescind"
	"rescind/internal/protocol/recordfmt"
	"rescind/token/internal/names"
)

// issuerName is one name under which an entry's revocations may be stored: the entry's own, or one that it may have
// had before that name became an alias.
type issuerName struct {
	name    string
	standIn string // the issuer name of the revocations for tokens that lack a configured claim; see nameSet
	forced  string // the issuer name of forced refreshes; see sessions.go

	// These functions report whether the Checker may hold a record under name, standIn and forced. A check skips the
	// lookups under a name that has none, if the Checker is a node.
	mayHold        func() bool
	mayHoldStandIn func() bool
	mayHoldForced  func() bool
}

// standIn is the kind that names.Beside takes to derive issuerName.standIn.
const standIn = "stand-in"

func (t *trusted) newIssuerName(name string) issuerName {
	n := issuerName{
		name:    unique.Make(name).Value(),
		standIn: names.Beside(name, standIn),
		forced:  unique.Make(names.Beside(name, forcedRefresh)).Value(),
	}

	n.mayHold = t.mayHoldUnder(n.name)
	n.mayHoldStandIn = t.mayHoldUnder(n.standIn)
	n.mayHoldForced = t.mayHoldUnder(n.forced)
	return n
}

// mayHoldUnder calls the Checker's MayHold. If the Checker cannot tell, the returned function always reports true.
func (t *trusted) mayHoldUnder(issuer string) func() bool {
	if t.holdings == nil {
		return func() bool { return true }
	}
	return t.holdings.MayHold(issuer)
}

// isPrefixAlias reports whether an alias covers every URL below it, as https://app.example/* does.
func isPrefixAlias(alias string) bool {
	return strings.HasSuffix(alias, "*")
}

// listIssuerNames returns the name of t, and then each alias that is not a prefix. It also tells the node of them.
func (t *trusted) listIssuerNames() []issuerName {
	all := []issuerName{t.newIssuerName(t.Issuer)}
	for _, alias := range t.IssuerAliases {
		if !isPrefixAlias(alias) && !hasName(all, alias) {
			all = append(all, t.newIssuerName(alias))
		}
	}
	t.assignRoles(all)
	return slices.Clip(all)
}

// issuerNamesWith returns the issuer names of t, and also iss, which a prefix may cover. iss may be "".
func (t *trusted) issuerNamesWith(iss string) []issuerName {
	if iss == "" || hasName(t.issuerNames, iss) {
		return t.issuerNames
	}
	if all, ok := t.coveredNames.byIss.Load(iss); ok {
		return all.([]issuerName)
	}

	added := t.newIssuerName(iss)
	all := append(t.issuerNames, added) // This copies, because the list is clipped.
	t.coveredNames.keep(added.name, all)
	return all
}

// maxCoveredNames bounds a coveredNames. Most issuers have one value of iss, or one for each login route.
const maxCoveredNames = 64

// coveredNames keeps the results of issuerNamesWith for the first values of iss that a prefix covers, because deriving
// a name hashes it several times. The names of further values are derived for each token.
type coveredNames struct {
	byIss sync.Map     // maps iss to a []issuerName, which nobody may change
	count atomic.Int64 // the length of byIss; simultaneous checks can each add one beyond maxCoveredNames
}

func (c *coveredNames) keep(iss string, all []issuerName) {
	if c.count.Load() >= maxCoveredNames {
		return
	}
	if _, isKnown := c.byIss.LoadOrStore(iss, all); !isKnown {
		c.count.Add(1)
	}
}

// added returns the names of the values of iss that c has kept.
func (c *coveredNames) added() (added []issuerName) {
	for _, kept := range c.byIss.Range {
		all := kept.([]issuerName)
		added = append(added, all[len(all)-1])
	}
	return added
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

// Resolve converts a revocation that comes from a person or an import into the form in which it must be stored. It
// replaces an issuer alias with the issuer's name. It treats r.ExpiresAt as a token's exp. If the issuer has a
// RefreshWindow, Resolve extends that time by the window, or for a jti by the maximum lifetime; see [Verified.This].
// The revocations that a Verified returns are already resolved. Resolve is safe for concurrent use.
func (pl Planner) Resolve(r rescind.Revocation) rescind.Revocation {
	r, t := pl.resolveAlias(r)
	if t == nil || t.RefreshWindow == 0 || r.ExpiresAt.IsZero() {
		return r
	}

	// No accepted token can be refreshed beyond the maximum lifetime, and no revocation can last longer.
	limit := pl.v.config.Now().Add(pl.v.clusterLifetime())
	if !r.ExpiresAt.Before(limit) {
		return r
	}

	extension := t.RefreshWindow
	if r.Scope == rescind.ScopeJTI {
		extension = pl.v.clusterLifetime()
	}
	r.ExpiresAt = r.ExpiresAt.Add(extension)
	if r.ExpiresAt.After(limit) {
		r.ExpiresAt = limit
	}
	return r
}

// Names returns key under each issuer name by which checks look it up. The first has the name of the issuer's entry,
// under which new revocations are stored. If the issuer is not trusted, the result is only key. Names is safe for
// concurrent use.
func (pl Planner) Names(key rescind.Key) (all []rescind.Key) {
	r, t := pl.resolveAlias(rescind.Revocation{Key: key})
	if t == nil {
		return []rescind.Key{key}
	}

	// A guard that has adopted a name still calls its issuer by the default one, which may be another application's.
	for _, issuer := range t.issuerNamesWith(unless(t.own.Issuer, key.Issuer)) {
		r.Issuer = issuer.name
		if r.Scope == rescind.ScopeIss && r.ID != "" { // In this scope, the ID repeats the issuer's name.
			r.ID = issuer.name
		}
		all = append(all, r.Key)
	}
	return all
}

// resolveAlias returns r under the name of its trusted issuer, and that issuer. If there is none, it returns r and nil.
func (pl Planner) resolveAlias(r rescind.Revocation) (rescind.Revocation, *trusted) {
	t := pl.v.trust.Load().names.find(r.Issuer)
	if t == nil || r.Issuer == "" {
		return r, nil
	}
	if r.Scope == rescind.ScopeIss && r.ID == r.Issuer {
		r.ID = t.Issuer
	}
	r.Issuer = t.Issuer
	return r, t
}

// assignRoles tells the node what the records under the issuer names of t mean to an operator. A record shows only a
// hash of its issuer's name, so the node cannot derive these names by itself.
func (t *trusted) assignRoles(all []issuerName) {
	node := t.holdings
	if node == nil {
		return
	}

	for _, uri := range t.PublishedLists {
		node.AssignRole(uri, recordfmt.Deed)
	}
	for _, n := range all {
		node.AssignRole(n.name, recordfmt.Deed)
		node.AssignRole(n.standIn, recordfmt.Companion)
		for _, name := range markerIssuers(n.name) {
			node.AssignRole(name, recordfmt.Bookkeeping)
		}
	}
}
