package token

// This file stores what lets a later process tell a renamed issuer from a removed one.
//
// A record shows only 32 bits of its issuer's name. A link is a record that refuses no token, and ties those bits to a
// handle: one of the issuer's keys, or the name of the entry that has them as an alias. A process that has the same
// handle can look the link up. Links have the issuer name of retired keys, which every release ignores, and which only
// members write.

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
	"rescind/token/internal/names"
)

// maxKeyLinks limits how many of an issuer's keys get a link.
const maxKeyLinks = 4

// maxUnlinked limits how many issuers wait for their first links. Further ones get them from RenewLinks.
const maxUnlinked = 64

// linkWait limits RenewLinks, which a shutdown waits for.
const linkWait = time.Second

func link(handle string, bits uint32) rescind.Key {
	id := names.Derived(fmt.Sprintf("link\x00%d\x00%s", bits, handle))
	return rescind.Key{Scope: rescind.ScopeJTI, Issuer: recordfmt.RetiredKeyIssuer, ID: id}
}

// aliasHandle is the handle of the aliases of the entry with this name.
func aliasHandle(issuer string) string { return "alias of " + issuer }

// laterHandle marks a name that has got a revocation after all its tokens were ended up to cutoff.
func laterHandle(cutoff rescind.Millis) string { return fmt.Sprint("later than ", int64(cutoff)) }

// keyHandles returns a handle for each key of t. A key set that is found by discovery has none, because its URL follows
// from the issuer's name, and a start does not wait for its keys.
func (nk NameKeeper) keyHandles(t *trusted) (handles []string) {
	switch {
	case nk.v.naming.rules.KeyName != "":
		return []string{nk.v.naming.rules.KeyName}
	case t.remote != nil && !t.remote.Discovered():
		return []string{names.Derived(t.remote.URL())}
	case t.remote != nil, t.keys() == nil:
		return nil
	}

	for _, key := range t.keys().Keys {
		material, isSecret := key.Public.([]byte)
		if !isSecret {
			material, _ = x509.MarshalPKIXPublicKey(key.Public) // Every key that verifies signatures has this form.
		}
		handles = append(handles, names.Derived(string(material)))
	}
	return handles
}

// linkedHandles returns the key handles that get links, by issuer. A key that several entries share identifies none of
// them, and the removal of one would look like a change of the other's name.
func (c *comparison) linkedHandles() map[string][]string {
	byIssuer := map[string][]string{}
	owners := map[string]int{}
	for name, entry := range c.trust.issuers {
		if !entry.EventsOnly && !c.v.naming.rules.RowsIdentify {
			byIssuer[name] = c.keyHandles(entry)
		}
		for _, handle := range byIssuer[name] {
			owners[handle]++
		}
	}
	for name, handles := range byIssuer {
		handles = slices.DeleteFunc(handles, func(handle string) bool { return owners[handle] > 1 })
		byIssuer[name] = handles[:min(len(handles), maxKeyLinks)]
	}
	return byIssuer
}

// expiryOf returns when the record with key, whose scope is jti, expires. The result is 0 if it has expired.
func (nk NameKeeper) expiryOf(key rescind.Key) rescind.Millis {
	found := nk.v.node.Explain(rescind.Token{Issuer: key.Issuer, ID: key.ID})[0]
	if !found.Held || found.Record.ExpiresAt < rescind.MillisOf(nk.v.config.Now()) {
		return 0
	}
	return found.Record.ExpiresAt
}

func (nk NameKeeper) isLinked(handles []string, bits uint32) bool {
	return slices.ContainsFunc(handles, func(handle string) bool { return nk.expiryOf(link(handle, bits)) != 0 })
}

// keepsLinks reports whether this node stores links. A node whose own settings are in doubt must not.
func (nk NameKeeper) keepsLinks() bool {
	return nk.v.naming.isRequired.Load() && !nk.v.naming.isPending.Load() && !nk.v.node.Has(nodeapi.IsFollower)
}

// linksFor returns the link that must precede r, a revocation of t, if all tokens of t have been ended before. The
// other links must not fail or slow a logout, so it asks WatchNames to store them.
func (nk NameKeeper) linksFor(t *trusted, r rescind.Revocation) (missing []rescind.Revocation) {
	if !nk.keepsLinks() || r.Key.Validate() != nil || r.Scope == rescind.ScopeIss {
		return nil
	}

	if _, isNoticed := nk.v.naming.noticed.LoadOrStore(t.Issuer, true); !isNoticed {
		select {
		case nk.v.naming.unlinked <- t.Issuer:
		default:
		}
	}

	for _, f := range t.holdings.Explain(rescind.Token{Issuer: t.Issuer}) {
		if f.Scope != rescind.ScopeIss || !f.Held {
			continue
		}
		if key := link(laterHandle(f.Record.IssuedBefore), bitsOf(t.holdings, t.Issuer)); nk.expiryOf(key) == 0 {
			missing = append(missing, rescind.Revocation{Key: key})
		}
	}
	return missing
}

// awaitLinking waits for d, and meanwhile links the issuers that get records. It reports whether ctx is still alive.
func (nk NameKeeper) awaitLinking(ctx context.Context, d time.Duration) bool {
	elapsed := time.After(d)
	for {
		select {
		case <-ctx.Done():
			return false
		case <-elapsed:
			return true
		case issuer := <-nk.v.naming.unlinked:
			nk.linkFirst(ctx, issuer)
		}
	}
}

// linkFirst stores the links of an issuer whose first record may still be on its way.
func (nk NameKeeper) linkFirst(ctx context.Context, issuer string) {
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()

	c := nk.newComparison(nk.v.trust.Load())
	handles, bits := c.linkedHandles()[issuer], c.bits(issuer)
	if t := c.trust.issuers[issuer]; t != nil && !c.isLinked(handles, bits) {
		c.storeLinks(ctx, t, bits, handles)
	}
}

// RenewLinks stores the records by which a later start recognises a renamed issuer. WatchNames does so every minute,
// and the owner of a member does so before it stops. The next call repeats what has failed.
func (nk NameKeeper) RenewLinks(ctx context.Context) {
	if !nk.keepsLinks() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, linkWait)
	defer cancel()

	nk.v.naming.noticed.Clear()
	c := nk.newComparison(nk.v.trust.Load())
	handles := c.linkedHandles()
	for _, t := range c.trust.issuers {
		for _, issuer := range t.issuerNames {
			if bits := c.bits(issuer.name); c.held[bits].Records > 0 {
				c.storeLinks(ctx, t, bits, handles[t.Issuer])
				c.renewClaims(ctx, t, issuer.name)
			}
		}
	}
	c.linkQuietNames(ctx)
}

// linkQuietNames stores the links that no logout brings about: those of the aliases that hold records, and those of an
// entry without records whose key is linked to a name with records. That entry would otherwise look like the successor
// of the other name, once no entry has that name.
func (c *comparison) linkQuietNames(ctx context.Context) {
	isTaken := map[string]bool{}
	var quiet []*trusted
	for _, t := range c.trust.issuers {
		for _, alias := range t.issuerNames[1:] {
			if bits := c.bits(alias.name); c.held[bits].Records > 0 {
				c.storeLinks(ctx, t, bits, []string{aliasHandle(t.Issuer)})
			}
		}

		bits := c.bits(t.Issuer)
		if !c.holdsUse(bits) {
			quiet = append(quiet, t)
			continue
		}
		for _, handle := range c.keyHandles(t) {
			isTaken[handle] = isTaken[handle] || c.isLinked([]string{handle}, bits)
		}
	}
	if c.v.naming.rules.RowsIdentify {
		return
	}

	for _, t := range quiet {
		for _, handle := range c.keyHandles(t) {
			if isTaken[handle] || c.hasLinkedOrphan(handle) {
				c.storeLinks(ctx, t, c.bits(t.Issuer), []string{handle})
			}
		}
	}
}

func (c *comparison) hasLinkedOrphan(handle string) bool {
	for bits := range c.orphans {
		if c.isTied([]string{handle}, bits) {
			return true
		}
	}
	return false
}

func (c *comparison) storeLinks(ctx context.Context, t *trusted, bits uint32, handles []string) {
	mustLast := c.holdsAnyBan()
	for _, handle := range handles {
		key := link(handle, bits)
		var err error
		if c.isDue(t, marker{Key: key}) {
			err = c.storeOwn(ctx, rescind.Revocation{Key: key})
		}
		if err == nil && mustLast && c.isOld(key) {
			err = c.storeLasting(ctx, key, c.nextDate(key))
		}
		if err != nil {
			c.v.config.Logger.Debug("could not store the link of an issuer's name", "iss", t.Issuer, "error", err)
			return
		}
	}
}

// The code below keeps the evidence of names and claims for as long as a ban, even while no member runs.
//
// No release accepts a revocation that outlasts a token, but all keep a suspension for years after it has ended. A
// lasting link is therefore a suspension of some seconds, whose subject is the ID of a link. Its end dates it. Only
// lists with bans get such links.

// lastingStep separates the dates of successive lasting links, so that members may store them at the same time.
const lastingStep = 30 * time.Second

// dateOf returns the date of the lasting form of a link, or 0 if there is none.
func (nk NameKeeper) dateOf(key rescind.Key) rescind.Millis {
	for _, f := range nk.v.node.Explain(rescind.Token{Issuer: key.Issuer, Subject: key.ID}) {
		if f.Scope == rescind.ScopeSub && f.Held {
			return f.Record.IssuedBefore
		}
	}
	return 0
}

// latestDate returns the date of the latest lasting link between the bits and one of the handles.
func (nk NameKeeper) latestDate(handles []string, bits uint32) (latest rescind.Millis) {
	for _, handle := range handles {
		latest = max(latest, nk.dateOf(link(handle, bits)))
	}
	return latest
}

// isOld reports whether a lasting link is missing, or due for renewal.
func (nk NameKeeper) isOld(key rescind.Key) bool {
	return nk.dateOf(key) < rescind.MillisOf(nk.v.config.Now().Add(-nk.v.clusterLifetime()/2))
}

func (nk NameKeeper) nextDate(key rescind.Key) rescind.Millis {
	return max(nk.dateOf(key), rescind.MillisOf(nk.v.config.Now())).Add(lastingStep)
}

func (nk NameKeeper) storeLasting(ctx context.Context, key rescind.Key, date rescind.Millis) error {
	s := rescind.Suspension{Issuer: key.Issuer, Subject: key.ID, Until: date.Time()}
	_, err := nk.v.node.Suspend(rescind.AsAdministrator(ctx), s, rescind.AckLocal)
	return err
}

// holdsAnyBan reports whether the list has a ban. A lasting link that has not ended yet is none.
func (c *comparison) holdsAnyBan() bool {
	ofLinks := c.bits(recordfmt.RetiredKeyIssuer)
	for bits, held := range c.held {
		if bits != ofLinks && c.hasBans(held) {
			return true
		}
	}
	return false
}

// isTied reports whether a link of either form ties the bits to one of the handles.
func (c *comparison) isTied(handles []string, bits uint32) bool {
	return c.isLinked(handles, bits) || c.hasBans(c.held[bits]) && c.latestDate(handles, bits) != 0
}

// keptItsKey reports whether the name with these bits had one of the handles for as long as any orphan had.
func (c *comparison) keptItsKey(handles []string, bits uint32) bool {
	date := c.latestDate(handles, bits)
	for orphan := range c.orphans {
		if c.latestDate(handles, orphan) > date.Add(c.v.clusterLifetime()) {
			return false
		}
	}
	return date != 0
}

// claimLinks are the lasting links of one claim under one issuer name. The claim's latest value is the one whose link
// is not older than ofAny.
type claimLinks struct{ ofAny, ofValue rescind.Key }

func (s namingSetting) links(bits uint32, value string) claimLinks {
	return claimLinks{ofAny: link(s.name, bits), ofValue: link(s.name+"\x00"+value, bits)}
}

func (nk NameKeeper) isLatest(l claimLinks) bool { return nk.dateOf(l.ofValue) >= nk.dateOf(l.ofAny) }

// hasLatestClaim reports whether t looks up the value of s that the list shows last, under one of its names.
func (c *comparison) hasLatestClaim(t *trusted, issuer string, s namingSetting) bool {
	if markers := c.held[c.bits(names.Beside(issuer, s.name))]; markers.Records > 0 {
		return c.hasLatestMarker(t, issuer, s, markers)
	}
	return slices.ContainsFunc(s.valuesLookedUp(t), func(value string) bool {
		return c.isLatest(s.links(c.bits(issuer), value))
	})
}

func (nk NameKeeper) storeClaim(ctx context.Context, l claimLinks) error {
	date := nk.nextDate(l.ofAny)
	if err := nk.storeLasting(ctx, l.ofValue, date.Add(lastingStep/2)); err != nil {
		return err
	}
	return nk.storeLasting(ctx, l.ofAny, date)
}

// renewClaims stores the lasting links of the claims on which the bans under issuer, a name of t, depend.
func (c *comparison) renewClaims(ctx context.Context, t *trusted, issuer string) {
	bits := c.bits(issuer)
	for _, s := range namingSettings {
		value := strings.Join(s.values(t), "")
		if !s.namesHolder() || s.scope != rescind.ScopeSub || value == "" || !c.hasBans(c.held[bits]) {
			continue
		}

		l := s.links(bits, value)
		if !c.isOld(l.ofValue) || !c.hasLatestClaim(t, issuer, s) {
			continue
		}
		if err := c.storeClaim(ctx, l); err != nil {
			c.v.config.Logger.Debug("could not store the link of a claim", "iss", t.Issuer, "error", err)
		}
	}
}
