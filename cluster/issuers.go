package cluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/issuerrow"
	"rescind/internal/tokens/filing"
)

// This file has the methods with which a program keeps its settings for issuers compatible with the list. Package
// filing has the rule, and package namekeeper calls most of them.

// State adds facts to the issuers that the list has recorded, with the capacity of an administrator. It does not wait
// until they are stored, because any later record of this node is stored after them. It is not for applications.
func (n *Node) State(ctx context.Context, facts []filing.Fact) error {
	if err := n.state.checkAccepting(); err != nil {
		return err
	}

	w := n.writer
	ctx = rescind.AsAdministrator(ctx)
	for _, fact := range facts {
		d := n.set.Digest(recordfmt.FactKey(fact.Name, fact.Field))
		held, _ := n.set.Lookup(d)
		record, _, err := w.records.addForIssuer(ctx, recordfmt.FactRecord(d, held, fact.Value), submission{})
		if err == nil {
			err = w.propose(ctx, record, w.newWaiter(time.Now(), w.requirementsOf(localWrite, rescind.AckDefault)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// IsAlone reports whether no other member runs. With a database, it waits to see whether a registered replica that it
// cannot reach renews its registration. It is not for applications.
func (n *Node) IsAlone(ctx context.Context) bool {
	if registry := n.store.Registry; registry != nil && !registry.IsAlone(ctx) {
		return false
	}
	return !slices.ContainsFunc(n.state.members(), func(m gossip.Member) bool { return m.Alive })
}

// MayHold returns a function that reports whether the node may have a record under this issuer name. That function
// neither blocks nor allocates.
func (n *Node) MayHold(issuer string) func() bool { return n.replica.MayHold(issuer) }

// Holdings summarises the records in effect by their rescind.Digest.Issuer. The result may be some seconds old, and
// must not be modified.
func (n *Node) Holdings() map[uint32]rescind.Holding { return n.replica.Holdings(n.cfg.Now()) }

// IssuerSettings say how a node names and dates tokens.
type IssuerSettings struct {
	Claims map[string]string // The map has the text of sqllog.Settings.Claims for each issuer.

	// Standing decides which rows the node may write. The node raises it if it listens for followers, and again when a
	// follower connects.
	Standing issuerrow.Standing
}

// RecordSettings makes a node with a database record its settings, for standbys and for the commands that use only the
// database. With any store, a member also sends them to its followers. A standby that verifies no tokens sends those
// that the other members have recorded, so its owner must repeat the call to pass changes on. While the standby cannot
// read them, it sends those that it has read last.
func (n *Node) RecordSettings(ctx context.Context, settings IssuerSettings) {
	tables, feed := n.store.Tables, n.followers
	if tables == nil {
		feed.setSettings(settings.Claims)
		return
	}

	if isStandby := len(settings.Claims) == 0 && feed != nil; !isStandby {
		feed.setSettings(settings.Claims)
	} else if recorded, err := tables.ClaimsForFollowers(ctx); err == nil {
		feed.setSettings(withoutFormerNames(filing.Read(n), recorded))
	}

	var hasFollower func() bool
	if feed != nil {
		hasFollower = func() bool { return len(feed.stats().Followers) > 0 }
	}
	tables.RecordSettings(ctx, settings.Claims, settings.Standing, hasFollower)
}

// SettingsReader returns a reader of the settings in the node's database, or nil if the node has no database.
func (n *Node) SettingsReader() issuerrow.Reader { return n.store.Tables }

// withoutFormerNames deletes the settings of each issuer whose records are now stored under another of the names.
func withoutFormerNames(l filing.List, byName map[string]string) map[string]string {
	names := slices.Collect(maps.Keys(byName))
	maps.DeleteFunc(byName, func(name, _ string) bool {
		return l.IsRenamed(name) && slices.ContainsFunc(names, func(present string) bool {
			return l.StoresUnder(name, present) && !l.IsRenamed(present)
		})
	})
	return byName
}
