package token

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unique"

	"rescind/internal/protocol/recordfmt"
	"rescind/token/internal/names"
)

// issuerName is one name under which an issuer's revocations may be stored: TrustedIssuer.Issuer or an alias. An alias
// may have been the issuer's name earlier, so revocations may exist under it.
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

// standIn is the label of a stand-in (see nameSet.standIns), and the argument of names.Beside for issuerName.standIn.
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

// mayHoldUnder returns a function that reports whether the Checker may hold a record under this issuer name. If the
// Checker cannot tell, that function always reports true.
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

// listIssuerNames returns the name of t, and then each alias that is not a prefix. It also passes them to assignRoles.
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

// issuerNamesWith returns t.issuerNames, followed by iss if that is not empty and not among them. Such an iss has
// matched a prefix alias or AllowAnyIss.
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

// assignRoles registers with the node what the records under each issuer name of t are for: revocations that somebody
// asked for, their companions, or bookkeeping. The node reports these roles to operators. It cannot derive them,
// because a record has only a hash of its issuer's name.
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
