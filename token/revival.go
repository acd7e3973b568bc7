package token

// This file refuses the settings that would revive a stored revocation: another name of an issuer, or another claim for
// the user, the session or the client. Guards and the server ask for that, at their start and at each reload.
//
// The evidence is in the list: changedsettings.go has the markers of claims, and namelinks.go the links of names.
// Records under a name that no entry has are orphans. Without evidence that ties them to an entry, they belong to an
// issuer that was removed, or that other nodes trust, and cause only a warning.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/tokens/issuernames"
	"rescind/token/internal/names"
)

// NameKeeper keeps a change of the issuers' names or claims from reviving a revoked token. It stores markers of the
// settings beside the revocations, and compares later settings with them. It is safe for concurrent use.
type NameKeeper struct{ v *Verifier }

// NameKeeper returns the name keeper of v.
func (v *Verifier) NameKeeper() NameKeeper { return NameKeeper{v: v} }

// settleWait limits the wait for a record that a comparison stores.
const settleWait = 5 * time.Second

// naming is the state of a verifier's comparison with its list.
type naming struct {
	rules      issuernames.Rules // The field is set before isRequired.
	isRequired atomic.Bool

	// isPending is set until the settings have passed the first comparison. No token is accepted meanwhile.
	isPending atomic.Bool

	comparing chan struct{} // This lock guards refusal, and is held during the first comparison.
	refusal   error
	isLogged  atomic.Bool // The refusal has been logged.

	inherits atomic.Bool // The verifier is a follower's, and its parent has stated its settings.

	unlinked chan string // The names of issuers that are about to get a record, for WatchNames.
	noticed  sync.Map    // The names that have been sent to unlinked since the last renewal.
}

// RequireNames makes the verifier refuse the issuers that would revive a stored revocation. It then accepts no token
// before CheckNames has passed, and SetIssuers fails for such issuers.
func (nk NameKeeper) RequireNames(rules issuernames.Rules) {
	if !nk.v.node.Has(nodeapi.HasHoldings) {
		return
	}
	nk.v.naming.rules = rules
	nk.v.naming.comparing = make(chan struct{}, 1)
	nk.v.naming.isPending.Store(true)
	nk.v.naming.isRequired.Store(true)
}

// CheckNames compares the issuers with the list, once. Its error matches ErrNotReady if the caller may retry.
func (nk NameKeeper) CheckNames() error {
	n := &nk.v.naming
	if !n.isPending.Load() {
		return nil
	}
	if nk.v.config.Checker.Check(rescind.Token{IssuedAt: rescind.MillisOf(nk.v.config.Now())}) == rescind.Unknown {
		return ErrNotReady
	}

	n.comparing <- struct{}{}
	defer func() { <-n.comparing }()
	if !n.isPending.Load() || n.refusal != nil {
		return n.refusal
	}

	c := nk.newComparison(nk.v.trust.Load())
	if n.refusal = c.run(); n.refusal != nil {
		return n.refusal
	}
	if err := c.settle(); err != nil {
		return fmt.Errorf("%w: %w", ErrNotReady, err)
	}
	if n.rules.OnPass != nil {
		ctx, cancel := context.WithTimeout(context.Background(), settleWait)
		defer cancel()
		n.rules.OnPass(ctx)
	}
	n.isPending.Store(false)
	return nil
}

// hasPassedNames is CheckNames for a caller that cannot return the cause. It logs a refusal once.
func (nk NameKeeper) hasPassedNames() bool {
	err := nk.CheckNames()
	if err != nil && !errors.Is(err, ErrNotReady) && !nk.v.naming.isLogged.Swap(true) {
		nk.v.config.Logger.Error("no token is accepted, because the settings would revive a revoked one",
			"cause", err.Error())
	}
	return err == nil
}

// checkReload returns an error if next would revive a record that old looks up. Before the first comparison has passed,
// the list may be incomplete, and that comparison will judge next.
func (nk NameKeeper) checkReload(old, next *trust) error {
	if !nk.v.naming.isRequired.Load() || nk.v.naming.isPending.Load() {
		return nil
	}

	c := nk.newComparison(next)
	c.old = old
	if err := c.run(); err != nil {
		return err
	}
	return c.settle()
}

// comparison compares one set of issuers with the list.
type comparison struct {
	NameKeeper
	trust *trust
	old   *trust // the issuers before a reload, or nil at a start

	held    map[uint32]rescind.Holding
	orphans map[uint32]rescind.Holding
	past    func() issuernames.Past

	due       []rescind.Revocation // These records make a permitted change safe.
	dueClaims []claimLinks
}

func (nk NameKeeper) newComparison(trust *trust) *comparison {
	c := &comparison{NameKeeper: nk, trust: trust, held: nk.v.node.Holdings()}
	c.past = func() issuernames.Past { return issuernames.Past{} }
	if recall := nk.v.naming.rules.Recall; recall != nil {
		c.past = sync.OnceValue(recall)
	}

	c.orphans = maps.Clone(c.held)
	for _, issuer := range recordfmt.InternalIssuers() {
		delete(c.orphans, c.bits(issuer))
	}
	for _, t := range trust.issuers {
		for _, issuer := range t.issuerNames {
			for _, name := range issuer.withCompanions() {
				delete(c.orphans, c.bits(name))
			}
		}
	}
	return c
}

// withCompanions returns n and the issuer names that derive from it.
func (n issuerName) withCompanions() []string {
	all := []string{n.name, n.standIn, n.forced}
	for _, s := range namingSettings {
		all = append(all, names.Beside(n.name, s.name))
	}
	return all
}

func (c *comparison) bits(issuer string) uint32 { return bitsOf(&c.v.node, issuer) }

// run returns the first reason to refuse the issuers.
func (c *comparison) run() error {
	for _, name := range slices.Sorted(maps.Keys(c.trust.issuers)) {
		t := c.trust.issuers[name]
		if t.EventsOnly || c.isUnchanged(t) {
			continue
		}

		// A follower's claims are compared with its parent's. A helper serves no token of the application.
		err := c.checkFormerNames(t)
		if err == nil && !c.hasParentsSettings() {
			err = c.checkClaims(t)
		}
		if err == nil {
			err = c.checkLostTokens(t)
		}
		if err != nil && !c.past().IsHelper {
			return err
		}
	}
	return nil
}

func (c *comparison) hasParentsSettings() bool { return c.v.naming.inherits.Load() }

// isUnchanged reports whether a reload leaves the names and claims of t as they are.
func (c *comparison) isUnchanged(t *trusted) bool {
	if c.old == nil || c.old.issuers[t.Issuer] == nil {
		return false
	}
	before := c.old.issuers[t.Issuer].own
	hasSameClaims := before.SubjectClaim == t.SubjectClaim && before.SubjectPrefixClaim == t.SubjectPrefixClaim &&
		before.SessionClaim == t.SessionClaim && before.ClientClaim == t.ClientClaim
	return hasSameClaims && before.AllowNoIss == t.AllowNoIss && slices.Equal(before.IssuerAliases, t.IssuerAliases)
}

// checkFormerNames returns an error if t would ignore records under one of its former names.
func (c *comparison) checkFormerNames(t *trusted) error {
	former := c.formerNames(t)
	for _, bits := range slices.Sorted(maps.Keys(former)) {
		where := "a former name"
		if former[bits] != "" {
			where = fmt.Sprintf("the name %q", former[bits])
		}

		held, end := c.held[bits], c.endOf(t, bits)
		switch {
		case c.hasBans(held):
			return fmt.Errorf("the list has bans under %s, which the issuer %q would not look up; add that name to "+
				"issuer-aliases, or give a separate application its own RESCIND_CLUSTER_NAME", where, t.Issuer)
		case held.Cutoff > end.IssuedBefore, !c.outlastsLogouts(end, bits):
			return fmt.Errorf("the list has logouts under %s, which the issuer %q would not look up; add that name to "+
				"issuer-aliases, or first end its tokens with 'rescind revoke --scope iss', or give a separate application "+
				"its own RESCIND_CLUSTER_NAME", where, t.Issuer)
		}
		c.carryOver(end, t)
	}
	return nil
}

// formerNames returns the orphans that are known to have been names of t, by their bits. A name is "" if it is unknown.
func (c *comparison) formerNames(t *trusted) map[uint32]string {
	if len(c.orphans) == 0 {
		return nil
	}

	var handles []string
	for _, issuer := range t.issuerNames {
		handles = append(handles, aliasHandle(issuer.name))
	}
	known := slices.Concat(c.past().Former, c.lostNames(t))
	if c.isNew(t) {
		handles = append(handles, c.keyHandles(t)...)
		known = append(known, c.past().Likely...)
	}

	former := map[uint32]string{}
	for bits := range c.orphans {
		if c.isTied(handles, bits) {
			former[bits] = ""
		}
	}
	if _, wasUnnamed := former[c.bits(recordfmt.GuardIssuer)]; wasUnnamed {
		known = append(known, recordfmt.GuardIssuer)
	}
	for _, name := range known {
		if c.orphans[c.bits(name)].Records > 0 {
			former[c.bits(name)] = name
		}
	}
	return former
}

// isNew reports whether nothing shows that t has been in use under one of its present names.
func (c *comparison) isNew(t *trusted) bool {
	isInUse := func(issuer issuerName) bool {
		bits := c.bits(issuer.name)
		wasTrusted := c.old != nil && c.old.names.exact[issuer.name] != nil
		handles := c.keyHandles(t)
		return wasTrusted || c.holdsUse(bits) || c.isLinked(handles, bits) || c.keptItsKey(handles, bits)
	}
	return !c.hasParentsSettings() && !c.past().IsEstablished && !slices.ContainsFunc(t.issuerNames, isInUse)
}

// holdsUse reports whether the name with these bits has other records than the end of all its tokens.
func (c *comparison) holdsUse(bits uint32) bool {
	return c.held[bits].Scopes&^(1<<rescind.ScopeIss) != 0
}

// lostNames returns the names of the entries that t succeeds in a reload.
func (c *comparison) lostNames(t *trusted) (lost []string) {
	if c.old == nil {
		return nil
	}

	isAdded := c.old.issuers[t.Issuer] == nil
	handles := c.keyHandles(t)
	hasHandle := func(handle string) bool { return slices.Contains(handles, handle) }
	isNameOfT := func(issuer issuerName) bool { return c.trust.names.find(issuer.name) == t }
	for _, before := range c.old.issuers {
		isReplaced := isAdded && c.trust.issuers[before.Issuer] == nil && slices.ContainsFunc(c.keyHandles(before), hasHandle)
		if !isReplaced && !slices.ContainsFunc(before.issuerNames, isNameOfT) {
			continue
		}
		for _, issuer := range before.issuerNames {
			lost = append(lost, issuer.name)
		}
	}
	return lost
}

// checkClaims returns an error if t has records that were filed by another claim.
func (c *comparison) checkClaims(t *trusted) error {
	for _, issuer := range t.issuerNames {
		bits := c.bits(issuer.name)
		held, end := c.held[bits], c.endOf(t, bits)
		for _, s := range namingSettings {
			if !s.namesHolder() {
				continue
			}
			value := strings.Join(s.values(t), "")
			if links := s.links(bits, value); !c.isLatest(links) {
				c.dueClaims = append(c.dueClaims, links)
			}
			if c.hasLatestClaim(t, issuer.name, s) {
				continue
			}

			isEnded := held.Cutoff <= end.IssuedBefore
			if s.scope == rescind.ScopeSID {
				isEnded = c.outlastsLogouts(end, bits)
			}
			if held.Scopes&(1<<s.scope) != 0 && !isEnded {
				return fmt.Errorf("the list has revocations of the issuer %q that were stored with another value of %s, and "+
					"would not apply here; use that value in every program, or first lift all bans and end all tokens with "+
					"'rescind revoke --scope iss'", t.Issuer, s.name)
			}
			c.due = append(c.due, rescind.Revocation{Key: s.markerKey(issuer.name, value)})
		}
	}
	return nil
}

// checkLostTokens returns an error if another entry takes tokens that t has taken through an alias or AllowNoIss, and
// for which t may have records.
func (c *comparison) checkLostTokens(t *trusted) error {
	bits := c.bits(t.Issuer)
	held, end := c.held[bits], c.endOf(t, bits)
	for _, s := range namingSettings {
		if s.scope != anyScope {
			continue
		}
		var before []string // A reload may come before the markers are stored.
		if c.old != nil && c.old.issuers[t.Issuer] != nil {
			before = s.values(c.old.issuers[t.Issuer])
		}
		if len(before) == 0 && c.held[c.bits(names.Beside(t.Issuer, s.name))].Records == 0 {
			continue
		}

		for _, other := range c.trust.issuers {
			for _, value := range append(slices.Clip(s.values(other)), other.Issuer) {
				permit := link("gave up "+value, bits)
				wasOwn := slices.Contains(before, value) || c.expiryOf(s.markerKey(t.Issuer, value)) > c.expiryOf(permit)
				if other == t || !wasOwn {
					continue
				}
				if held.Cutoff > end.IssuedBefore || !c.outlastsLogouts(end, bits) {
					return fmt.Errorf("the issuer %q takes tokens whose revocations are stored under %q; give %s back to that "+
						"entry, or first lift its bans and end its tokens with 'rescind revoke --scope iss'",
						other.Issuer, t.Issuer, s.name)
				}
				c.due = append(c.due, rescind.Revocation{Key: permit})
				c.carryOver(end, other)
			}
		}
	}
	return nil
}

// carryOver keeps the revocation of all tokens in effect at t, which may accept those tokens.
func (c *comparison) carryOver(end rescind.Record, t *trusted) {
	if end.IssuedBefore > c.ownEnd(c.bits(t.Issuer)).IssuedBefore {
		c.due = append(c.due, rescind.Revocation{
			Key:          rescind.Key{Scope: rescind.ScopeIss, Issuer: t.Issuer},
			IssuedBefore: end.IssuedBefore.Time(),
			ExpiresAt:    min(end.ExpiresAt, rescind.MillisOf(c.v.config.Now().Add(c.v.clusterLifetime()))).Time(),
		})
	}
}

// namesHolder reports whether s names the claim with the user, the session or the client.
func (s namingSetting) namesHolder() bool {
	return strings.HasSuffix(s.name, "-claim") && s.name != "issued-at-claim"
}

// valuesLookedUp returns the values of s, a claim, whose revocations t finds. The empty value is the standard claim,
// which every entry looks up. An entry that adds alternatives, as in "id or uid", keeps the meaning of the first ones.
func (s namingSetting) valuesLookedUp(t *trusted) (values []string) {
	const or = " or "
	alternatives := strings.Split(strings.Join(s.values(t), ""), or)
	for count := range len(alternatives) + 1 {
		values = append(values, strings.Join(alternatives[:count], or))
	}
	return values
}

// hasLatestMarker reports whether t looks up the claim that the latest of the markers stands for. Earlier markers are
// left over from a change that was permitted.
func (nk NameKeeper) hasLatestMarker(t *trusted, issuer string, s namingSetting, markers rescind.Holding) bool {
	return slices.ContainsFunc(s.valuesLookedUp(t), func(value string) bool {
		return nk.expiryOf(s.markerKey(issuer, value)) >= markers.Until
	})
}

func (c *comparison) hasBans(held rescind.Holding) bool {
	return held.Cutoff > rescind.MillisOf(c.v.config.Now().Add(rescind.MaxClockSkew))
}

// ownEnd returns the revocation of all tokens of the name with these bits. A withdrawal counts with its time.
func (c *comparison) ownEnd(bits uint32) rescind.Record {
	end := c.held[bits].Issuer
	if end.Withdraws() {
		end.IssuedBefore = min(end.ExpiresAt.Add(-c.v.clusterLifetime()), rescind.MillisOf(c.v.config.Now()))
	}
	return end
}

// endOf returns the later revocation of all tokens, of t or of its name with these bits.
func (c *comparison) endOf(t *trusted, bits uint32) rescind.Record {
	ofName, ofEntry := c.ownEnd(bits), c.ownEnd(c.bits(t.Issuer))
	if ofName.IssuedBefore >= ofEntry.IssuedBefore {
		return ofName
	}
	return ofEntry
}

// outlastsLogouts reports whether end came after all revocations of tokens and sessions under the name with these bits.
// Those have no cutoff, so their expiry dates them roughly, and a link marks the later ones that members have stored.
func (c *comparison) outlastsLogouts(end rescind.Record, bits uint32) bool {
	until := c.held[bits].Until
	hasLater := until > end.ExpiresAt.Add(rescind.MaxLeeway) || c.isLinked([]string{laterHandle(end.IssuedBefore)}, bits)
	return until == 0 || !hasLater
}

// settle stores what a permitted change needs. A follower leaves that to its parent, and so does a helper.
func (c *comparison) settle() error {
	if c.v.naming.rules.OnlyReads || c.v.node.Has(nodeapi.IsFollower) {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), settleWait)
	defer cancel()
	for _, r := range c.due {
		if c.past().IsHelper {
			break
		}
		if err := c.storeOwn(ctx, r); err != nil {
			return fmt.Errorf("store the change of an issuer's settings: %w", err)
		}
	}
	for _, links := range c.dueClaims {
		if c.past().IsHelper {
			break
		}
		if err := c.storeClaim(ctx, links); err != nil {
			return fmt.Errorf("store the change of an issuer's claim: %w", err)
		}
	}
	c.linkQuietNames(ctx)
	return nil
}

// storeOwn stores a record of the verifier's own, even in a full list.
func (nk NameKeeper) storeOwn(ctx context.Context, r rescind.Revocation) error {
	_, err := nk.v.node.Revoke(rescind.AsAdministrator(ctx), r, rescind.AckLocal)
	return err
}
