package token

// This file finds stored revocations that the current settings do not look up. revival.go refuses such settings at a
// start, so the problems here concern the records that other programs store later, and the dating of tokens.
//
// A record holds only a digest, so a node cannot tell which claim a subject came from. It therefore stores a marker
// beside its revocations: a record that refuses no token, and whose ID is the value of a setting. Markers reach every
// node and survive a restart as revocations do. A marker whose value differs from the current setting shows that the
// setting has changed.

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
	"rescind/token/internal/names"
)

// namingSetting is a setting whose removal or change can revive tokens.
type namingSetting struct {
	name   string
	scope  rescind.Scope // the scope of the revocations that depend on it
	values func(*trusted) []string
}

// anyScope marks the settings that assign tokens to an entry. They matter only if another entry can take the tokens.
const anyScope rescind.Scope = 0

const (
	allowNoIss     = "allow-no-iss"
	accessLifetime = "access-lifetime"
	authTime       = "auth-time"
)

var namingSettings = []namingSetting{
	{"session-claim", rescind.ScopeSID, func(t *trusted) []string { return claimOtherThan("sid", t.SessionClaim) }},
	{"subject-claim", rescind.ScopeSub, func(t *trusted) []string { return claimOtherThan("sub", t.SubjectClaim) }},
	{"subject-prefix-claim", rescind.ScopeSub,
		func(t *trusted) []string { return claimOtherThan("", t.SubjectPrefixClaim) }},
	{"issued-at-claim", rescind.ScopeSub, func(t *trusted) []string { return claimOtherThan("iat", t.IssuedAtClaim) }},
	{"client-claim", rescind.ScopeClientID,
		func(t *trusted) []string { return claimOtherThan("client_id", t.ClientClaim) }},
	{"issuer-aliases", anyScope, func(t *trusted) []string { return t.IssuerAliases }},
	{allowNoIss, anyScope, func(t *trusted) []string { return valueIfSet(t.AllowNoIss) }},
	{accessLifetime, rescind.ScopeSub, func(t *trusted) []string { return valueIfSet(t.AccessLifetime) }},
	{authTime, rescind.ScopeSub, func(t *trusted) []string { return valueIfSet(!t.IgnoreAuthTime) }},
}

func valueIfSet[T comparable](value T) []string {
	var unset T
	if value == unset {
		return nil
	}
	return []string{fmt.Sprint(value)}
}

func claimOtherThan(standard, claim string) []string {
	if claim == "" || claim == standard {
		return nil
	}
	return []string{claim}
}

// affects reports whether a revocation of t with one of these scopes depends on s.
func (s namingSetting) affects(t *trusted, scopes uint8) bool {
	switch {
	case s.name == accessLifetime && !t.seen.datedByExpiry.Load(): // A guard sets it even if all tokens have iat.
		return false
	case s.name == authTime && t.Keys != nil: // The issuer is in this process, and always sets it.
		return false
	case s.name == authTime && !t.AuthTime && !t.seen.datedByLogin.Load(): // Most tokens have no earlier auth_time.
		return false
	}
	return s.scope == anyScope && scopes != 0 || scopes&(1<<s.scope) != 0
}

// marker is the record that shows that revocations under one issuer name depend on one value of a setting.
type marker struct {
	rescind.Key
	setting namingSetting
}

func (s namingSetting) markerKey(issuer, value string) rescind.Key {
	return rescind.Key{Scope: rescind.ScopeJTI, Issuer: names.Beside(issuer, s.name), ID: names.MarkerID(value)}
}

// markers returns the markers of the current settings of t, for revocations under one of its names.
func (t *trusted) markers(issuer string) (all []marker) {
	for _, s := range namingSettings {
		for _, value := range s.values(t) {
			all = append(all, marker{Key: s.markerKey(issuer, value), setting: s})
		}
	}
	return all
}

// isDue reports whether m, a marker of t, would expire before a new revocation does.
func (nk NameKeeper) isDue(t *trusted, m marker) bool {
	held := t.holdings.Explain(rescind.Token{Issuer: m.Issuer, ID: m.ID})[0]
	return !held.Held || held.Record.ExpiresAt < rescind.MillisOf(nk.v.config.Now().Add(nk.v.clusterLifetime()))
}

// markersFor returns the markers to store before r, a resolved revocation of t.
func (nk NameKeeper) markersFor(t *trusted, r rescind.Revocation) (due []rescind.Revocation) {
	if t.holdings == nil || r.Withdraw || r.Key.Validate() != nil {
		return nil
	}
	for _, m := range t.ownMarkers {
		// Most applications have only one entry, with allow-no-iss. No other entry can take its tokens, so that marker
		// is not urgent. WatchNames stores it, and logouts do not.
		canWait := m.setting.name == allowNoIss && len(nk.v.trust.Load().issuers) == 1
		if !canWait && m.setting.affects(t, 1<<r.Scope) && nk.isDue(t, m) {
			due = append(due, rescind.Revocation{Key: m.Key})
		}
	}
	return due
}

// isReported reports whether problems has a change of s for t. The held revocations then depend on the earlier value.
// A marker for the current value would keep the problem reported after the earlier value is restored.
func isReported(problems []NamingProblem, t *trusted, s namingSetting) bool {
	return slices.ContainsFunc(problems, func(p NamingProblem) bool { return p.Issuer == t.Issuer && p.Setting == s.name })
}

// heldScopes returns the scopes of the revocations under the names of t.
func (t *trusted) heldScopes() (scopes uint8) {
	if t.holdings == nil {
		return 0
	}
	held := t.holdings.Holdings()
	for _, issuer := range t.issuerNames {
		scopes |= held[bitsOf(t.holdings, issuer.name)].Scopes
	}
	return scopes
}

func bitsOf(d nodeapi.Digester, issuer string) uint32 {
	return d.Digest(rescind.Key{Scope: rescind.ScopeIss, Issuer: issuer}).Issuer()
}

// NamingProblem describes stored revocations that a Verifier's settings do not look up. The tokens that they were
// meant for may be accepted.
type NamingProblem struct {
	// Setting is the field of Issuer's entry that had another value when revocations were stored. It is "" if no entry
	// has the issuer name of the revocations. Issuer is then that name, or "" if the Verifier cannot guess it.
	Issuer, Setting string

	What, Do string // what is wrong and what to do about it, as sentences
}

// NamingProblems compares the stored revocations with the issuers' settings. A Verifier without issuers accepts no
// token, and has no such problems. NamingProblems is meant for diagnosis, and is safe for concurrent use.
func (nk NameKeeper) NamingProblems() (found []NamingProblem) {
	trust := nk.v.trust.Load()
	node := &nk.v.node
	if !node.Has(nodeapi.HasHoldings) || len(trust.issuers) == 0 || !nk.hasPassedNames() {
		return nil
	}
	if nk.v.node.Has(nodeapi.IsFollower) && !nk.v.node.KnowsTime() {
		return nil // A loading follower holds its parent's markers before it has inherited that parent's settings.
	}
	unclaimed := maps.Clone(node.Holdings())
	claim := func(issuer string) rescind.Holding {
		defer delete(unclaimed, bitsOf(node, issuer))
		return unclaimed[bitsOf(node, issuer)]
	}
	for _, t := range trust.issuers {
		for _, issuer := range t.issuerNames {
			claim(issuer.name)
			claim(issuer.standIn)
			claim(issuer.forced)
			for _, s := range namingSettings {
				stored := claim(names.Beside(issuer.name, s.name))
				if nk.hadOtherValue(trust, t, issuer.name, s, stored) {
					found = append(found, changedSetting(t.Issuer, s))
				}
			}
		}
		for _, uri := range t.PublishedLists {
			claim(uri)
		}
	}
	for _, issuer := range recordfmt.InternalIssuers() {
		claim(issuer)
	}
	harmless := nk.harmlessNames()
	for _, issuer := range slices.Concat([]string{recordfmt.GuardIssuer}, harmless) {
		if claim(issuer).Records > 0 && !slices.Contains(harmless, issuer) {
			found = append(found, lostIssuer(issuer))
		}
		claim(names.Beside(issuer, standIn))
		claim(names.Beside(issuer, forcedRefresh))
		for _, s := range namingSettings {
			claim(names.Beside(issuer, s.name))
		}
	}
	if len(unclaimed) > 0 {
		found = append(found, lostIssuer(""))
	}
	slices.SortFunc(found, func(a, b NamingProblem) int { return cmp.Compare(a.What, b.What) })
	return slices.Compact(found)
}

// harmlessNames returns the issuer names under which the application's other programs store copies of their records.
func (nk NameKeeper) harmlessNames() []string {
	if recorded := nk.v.Recorded(); recorded.Harmless != nil {
		return recorded.Harmless()
	}
	return nil
}

// hadOtherValue reports whether revocations under issuer, a name of t, depend on a value of s that t lacks. markers are
// those of s under that name.
func (nk NameKeeper) hadOtherValue(
	trust *trust, t *trusted, issuer string, s namingSetting, markers rescind.Holding,
) bool {
	if s.scope == anyScope && len(trust.issuers) == 1 {
		return false
	}

	values := slices.Clone(s.values(t))
	switch {
	case s.name == "issuer-aliases": // An alias may have become the entry's name.
		values = append(values, t.Issuer)
	case s.namesHolder():
		values = s.valuesLookedUp(t)
	}

	stored := slices.Clone(markers.Sample)
	for _, value := range values {
		own := t.holdings.Digest(s.markerKey(issuer, value))
		stored = slices.DeleteFunc(stored, func(d rescind.Digest) bool { return d == own })
	}
	return len(stored) > 0
}

func changedSetting(issuer string, s namingSetting) NamingProblem {
	do := "Restore the earlier value, and give all nodes the same one. "
	switch {
	case s.scope == anyScope:
		do = "If another entry now takes those tokens, give them back to this one. "
	case s.name == accessLifetime:
		do = "If you have lowered it (guard.Config.Lifetime in Go), restore it until the longer tokens have expired. " +
			"A higher value or none needs no action. "
	}
	return NamingProblem{
		Issuer: issuer, Setting: s.name,
		What: fmt.Sprintf("Revocations for the issuer %q were stored with another value of %s than this node has.",
			issuer, s.name),
		Do: do + "To keep the change, revoke the issuer's earlier tokens (rescind revoke --scope iss), and repeat " +
			"the suspensions.",
	}
}

func lostIssuer(issuer string) NamingProblem {
	p := NamingProblem{
		Issuer: issuer,
		What:   fmt.Sprintf("This node holds revocations for the issuer %q, and no entry has that name.", issuer),
		Do: "If another node knows one of this node's issuers by that name, add the name to its issuer-aliases " +
			"(in Go, TrustedIssuer.IssuerAliases). Never add the name of a second issuer, because a ban of its user would " +
			"hit this issuer's user with the same ID. No action is needed if this node accepts no tokens of that issuer.",
	}
	switch issuer {
	case "":
		p.What = "This node holds revocations for an issuer name that no entry has."
	case recordfmt.GuardIssuer:
		p.What += " A guard with only a Secret files its logouts under it."
	}
	return p
}

// watchNamesEvery is the interval of WatchNames.
const watchNamesEvery = time.Minute

// WatchNames logs each of the NamingProblems when it appears, until ctx ends. At a member, it also stores the records
// by which a later process notices a change of the settings. Logouts that pass through Complete store such records too,
// but those records can expire before a suspension does. Packages httpapi and guard call WatchNames.
func (nk NameKeeper) WatchNames(ctx context.Context) {
	var logged []NamingProblem
	// The node may not be ready at first, so the first looks come sooner.
	for wait := time.Second; ; wait = min(2*wait, watchNamesEvery) {
		problems := nk.NamingProblems()
		for _, p := range problems {
			if !slices.Contains(logged, p) {
				nk.v.config.Logger.Warn("revoked tokens may be accepted", "cause", p.What, "advice", p.Do)
			}
		}
		if logged = problems; wait == watchNamesEvery {
			nk.renewMarkers(ctx, problems)
			nk.RenewLinks(ctx)
		}
		if !nk.awaitLinking(ctx, wait) {
			return
		}
	}
}

// renewMarkers stores the markers that the held revocations need. The next call repeats what has failed.
func (nk NameKeeper) renewMarkers(ctx context.Context, problems []NamingProblem) {
	node := &nk.v.node
	// A follower that may not write would keep the markers as pending revocations.
	if !node.Has(nodeapi.HasRevoke) || nk.v.node.Has(nodeapi.IsFollower) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, watchNamesEvery)
	defer cancel()
	for _, t := range nk.v.trust.Load().issuers {
		for _, m := range t.ownMarkers {
			if isReported(problems, t, m.setting) || !m.setting.affects(t, t.heldScopes()) || !nk.isDue(t, m) {
				continue
			}
			if _, err := node.Revoke(ctx, rescind.Revocation{Key: m.Key}, rescind.AckLocal); err != nil {
				nk.v.config.Logger.Debug("could not store the marker of a setting", "iss", t.Issuer, "error", err)
			}
		}
	}
}
