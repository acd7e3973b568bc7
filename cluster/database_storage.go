package cluster

import (
	"context"
	"fmt"
	"iter"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/sqllog"
)

func (d *databaseBackend) gossipAddress() string {
	if d.network.memberlist == nil {
		return ""
	}
	return d.network.memberlist.Advertised()
}

func (d *databaseBackend) load(
	ctx context.Context, set *filter.Set, changed func(rescind.Record),
) (storedState, error) {
	loader := set.NewLoader(changed)
	defer loader.Flush()
	err := d.Load(ctx, rescind.MillisOf(d.cfg.Now()), func(r rescind.Record) {
		d.isBlank = false
		loader.Add(r)
	})
	if err != nil {
		return storedState{}, fmt.Errorf("load the revocations: %w", err)
	}
	return storedState{clock: d.Clock(), isNew: !d.IsUsed()}, nil
}

// CloseGap is for a command that visits a database. If rows of the log are missing, CloseGap ends all tokens that have
// been issued so far, and lets replicas start again. It reports whether there was such a gap.
func (n *Node) CloseGap(ctx context.Context) (hadGap bool, err error) {
	d, hasDatabase := n.backend.(*databaseBackend)
	if !hasDatabase || !d.HasGap() {
		return false, nil
	}
	if err := n.endOlderTokens(ctx, func(*gossip.Core) error { return nil }); err != nil {
		return true, err
	}
	return true, d.CloseGap(ctx, databaseList{node: n})
}

func (d *databaseBackend) loadingReason() Reason {
	if err := d.ReadTrouble(); err != nil {
		return because(d.outageKind(err), "waiting for the database: %v", err)
	}
	return Reason{ReasonLoading, "reading the revocations from the database"}
}

func (d *databaseBackend) commit(ctx context.Context, b durable.Batch) error { return d.Commit(ctx, b) }

// noteReceived passes a peer's records to the log, which stores them later if their author has not.
func (d *databaseBackend) noteReceived(records []rescind.Record) {
	if len(records) > 0 {
		d.Expect(records, d.node.set.Lookup)
	}
}

// Blank reports whether the log held no record when it was loaded.
func (d *databaseBackend) Blank() bool { return d.isBlank }

func (d *databaseBackend) outage() (<-chan struct{}, error) {
	changed, err := d.Trouble()
	if err != nil {
		err = fmt.Errorf("%w: %w", rescind.ErrUnavailable, err)
	}
	return changed, err
}

func (*databaseBackend) outageKind(outage error) ReasonKind {
	if sqllog.NeedsOperator(outage) {
		return ReasonStoreUnfit
	}
	return ReasonStoreAway
}

func (d *databaseBackend) storageWarnings() (reasons []Reason) {
	if _, err := d.Trouble(); err != nil {
		reasons = append(reasons, outageWarning(d.outageKind(err), err))
	}
	if err := d.ReadTrouble(); err != nil && !Has(reasons, ReasonStoreAway) {
		reasons = append(reasons, because(d.outageKind(err), "it cannot use the database: %v", err))
	}
	if !d.Intact() {
		reasons = append(reasons, because(ReasonStoreLost, "the database has lost rows, and this node is writing them back"))
	}
	if n := d.Unreadable(); n > 0 {
		reasons = append(reasons, because(ReasonStrangers,
			"row %d of rescind_log is unreadable: it is damaged, or this cluster did not write it", n))
	}
	return reasons
}

// databaseList is the node's set as a sqllog.List.
type databaseList struct{ node *Node }

// Merge adds the records to the set, and passes them on to the followers. It does not pass on a repeated row (isCopy)
// that has left the set unchanged.
func (l databaseList) Merge(records []rescind.Record, isCopy bool) {
	if changed := l.node.records.mergeStored(records); changed > 0 || !isCopy {
		l.node.feed.append(records...)
	}
}

func (l databaseList) All() iter.Seq[rescind.Record] { return l.node.records.all }
func (l databaseList) Len() int                      { return l.node.set.Len() }
func (l databaseList) Clock() (durable.Clock, bool)  { return l.node.state.expiryClock() }

// claim and claimCounter make the backend a claimStore. A unique key in the database decides which claim is the first.
func (d *databaseBackend) claim(ctx context.Context, p pendingUse) error {
	hasWon, winner, err := d.Claim(ctx, p.record)
	if err != nil || hasWon {
		return err
	}
	p.record.IssuedBefore = winner
	d.node.writer.keepFirstUse(ctx, p.record, d.log)
	return rescind.ErrConsumed
}

func (d *databaseBackend) claimCounter(ctx context.Context, counter rescind.Record) error {
	hasWon, _, err := d.Claim(ctx, counter)
	if err == nil && !hasWon {
		return rescind.ErrConsumed
	}
	return err
}

func (*databaseBackend) storesUses() bool { return true }
