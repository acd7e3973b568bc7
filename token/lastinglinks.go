package token

// This file keeps the evidence of names and claims for as long as a ban, even while no member runs.
//
// No release accepts a revocation that outlasts a token, but all keep a suspension for years after it has ended. A
// lasting link is therefore a suspension of some seconds, whose subject is the ID of a link. Its end dates it. Only
// lists with bans get such links.

import (
	"context"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
	"rescind/token/internal/names"
)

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
