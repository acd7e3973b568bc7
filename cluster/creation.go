package cluster

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"rescind/cluster/internal/store"

	"rescind"
	"rescind/gossip"
	"rescind/internal/base/retry"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/replica"
)

// listCreator gives every list its creation record (recordfmt.Creation), and applies Config.EmptyUntil to that record.
//
// A new list may replace one that was lost, so it refuses the tokens from before its start time. listCreator guarantees
// that a node with a new store is not ready before the record is stored and that time has come.
//
// When two creation records merge, the earlier start time wins. So nodes that start together need not agree on who
// creates the list. And if a lost list reappears, because a node writes it back or a partition ends, its earlier start
// time applies again.
//
// The stores of releases up to 0.13 have no such record. They get one without a start time, so that an upgrade logs
// nobody out.
//
// Only the loop calls its methods.
type listCreator struct {
	cfg      Config
	replica  *replica.Replica
	log      *slog.Logger
	stored   store.Loaded
	inMemory bool // The store is volatile.

	// write adds records to the set and to this node's stream, and returns the sequence number of the last one.
	write func(records ...rescind.Record) (seq uint64)

	isPending bool   // This node has neither found nor written the record.
	createdAs uint64 // This is the sequence number under which this node has created a list, or 0.

	isOtherwiseReady bool           // Only listCreator still keeps the node unready.
	waitsUntil       time.Duration  // The wait for the start time ends by then, even if the wall clock stands still.
	startInMemory    rescind.Millis // This was the start time of the list in memory at the latest call of moveStartBack.

	hasReportedLate bool // See reportLate.
}

func newListCreator(l *loop, r *replica.Replica, stored store.Loaded, log *slog.Logger) *listCreator {
	onlyVisits := l.cfg.SQLSetup.IsVisitor && !stored.IsNew
	return &listCreator{
		cfg: l.cfg, replica: r, log: log, stored: stored, inMemory: l.store.Volatile != nil,
		write: l.proposeOwn, isPending: !onlyVisits,
	}
}

// create writes the record as soon as this node knows what it must contain. The loop calls create before each view and
// each commit, so a data directory is never marked as complete without the record.
func (c *listCreator) create(core *gossip.Core) {
	if !c.isPending {
		return
	}

	// A list from before creation records existed gets this one, which refuses no token.
	withoutStart := recordfmt.Creation{At: recordfmt.Always, Start: recordfmt.Always}
	switch {
	case c.replica.Creation() != recordfmt.Creation{}: // The list already has the record.
	case c.inMemory:
		count := core.InMemory().Decisions()
		if !core.Synced() || count.Provisional || count.AwaitsOlderList {
			return
		}
		creation := recordfmt.Creation{At: rescind.MillisOf(c.cfg.Now()), Start: core.InMemory().ListStart()}
		c.write(c.replica.CreationRecord(creation))
	case !c.stored.IsNew:
		c.write(c.replica.CreationRecord(withoutStart))
	case !core.Synced() && !c.isOtherwiseReady: // A peer may yet supply a list.
		return
	case c.hasServedBefore(core.Members(steady())):
		c.write(c.replica.CreationRecord(withoutStart))
	default:
		c.createNew()
	}
	c.isPending = false
}

// hasServedBefore reports whether a shared log without records has nevertheless served a list. The evidence is a
// progress marker from an earlier writer. A writer whose heartbeats this node has received is no evidence, because it
// may be starting at the same time as this node.
func (c *listCreator) hasServedBefore(members []gossip.Member) bool {
	isUnknown := func(o gossip.Origin) bool {
		return !slices.ContainsFunc(members, func(m gossip.Member) bool { return m.Origin == o && m.Protocol != 0 })
	}
	return slices.ContainsFunc(c.stored.EarlierWriters, isUnknown)
}

func (c *listCreator) createNew() {
	now := c.cfg.Now()
	creation := recordfmt.Creation{At: rescind.MillisOf(now), Start: startTimeAt(now)}
	if c.isWaived(creation.Start) {
		creation.Start = recordfmt.Always
		c.log.Warn("started an empty revocation list that accepts tokens of any age; " + onlyForFirstDeployment)
	} else {
		c.log.Info("started an empty revocation list, so older tokens are refused", "start", creation.Start.Time())
	}
	c.createdAs = c.write(c.replica.CreationRecord(creation))
}

const onlyForFirstDeployment = "store.empty-until is only for a first deployment, and undoes logouts after the loss " +
	"of a list"

// startTimeAt returns the start time of a list that is created at now. It rounds up to a whole second, because a
// token's iat is rounded down to one. So every token from before now is refused, and every token from the start time on
// is accepted.
func startTimeAt(now time.Time) rescind.Millis { return (rescind.MillisOf(now) + 999) / 1000 * 1000 }

// isWaived reports whether Config.EmptyUntil cancels this start time.
func (c *listCreator) isWaived(start rescind.Millis) bool {
	return start > recordfmt.Always && c.cfg.EmptyUntil.After(start.Time())
}

// moveStartBack moves the start time in the creation record back, in two cases:
//
//   - Config.EmptyUntil cancels the start time.
//   - The record holds the previous start time of the list in memory, and that time has moved back since the last call,
//     because this replica has copied an older list that has no creation record.
//
// startInMemory is the present start time of the list in memory, or 0 at a node with a store.
func (c *listCreator) moveStartBack(startInMemory rescind.Millis) {
	creation, before := c.replica.Creation(), c.startInMemory
	c.startInMemory = startInMemory

	switch {
	case c.isWaived(creation.Start):
		c.log.Warn("removed the start time of the revocation list, so tokens of any age are accepted; "+
			onlyForFirstDeployment, "start", creation.Start.Time())
		creation.Start = recordfmt.Always
	case creation.Start == before && startInMemory < before:
		creation.Start = startInMemory
	default:
		c.reportLate(cmp.Or(creation.Start, startInMemory))
		return
	}
	c.write(c.replica.CreationRecord(creation))
}

// reportLate warns once if the list has started after Config.EmptyUntil, and may still refuse tokens for their age.
func (c *listCreator) reportLate(start rescind.Millis) {
	isLate := !c.cfg.EmptyUntil.IsZero() && start > recordfmt.Always && !c.isWaived(start)
	if !isLate || c.hasReportedLate {
		return
	}
	c.hasReportedLate = true

	if c.cfg.Now().Before(start.Time().Add(c.cfg.MaxLifetime)) {
		c.log.Warn("the time in store.empty-until had passed when the revocation list started, so older tokens are refused",
			"cure", "at a first deployment, set a future time, and restart one replica; otherwise remove the setting",
			"until", c.cfg.EmptyUntil, "start", start.Time())
	}
}

// delaysReadiness reports whether a starting node with a store must stay unready, although nothing else keeps it so.
// The node waits until it has stored a new list's creation record, and until the list's start time has come.
//
// The second wait ensures that a token issued by a ready node is accepted, even if a node with a faster clock has
// created the list. The node does not wait for a start time that is further ahead than clocks may differ.
func (c *listCreator) delaysReadiness(core *gossip.Core, now time.Duration) bool {
	if c.inMemory {
		return false
	}
	c.isOtherwiseReady = true
	isUnwritten := c.isPending && c.stored.IsNew
	if isUnwritten || core.Durable() < c.createdAs {
		return true
	}

	untilStart := c.replica.Start().Time().Sub(c.cfg.Now())
	if untilStart <= 0 || untilStart > rescind.MaxClockSkew+time.Second {
		return false
	}
	if c.waitsUntil == 0 {
		c.waitsUntil = now + untilStart + time.Second
	}
	return now < c.waitsUntil
}

// endOlderTokens permanently revokes every token that has been issued so far, because the list has lost revocations. It
// first calls mayEnd on the loop's goroutine, and does nothing if that returns an error. It returns when this node has
// stored the records and their start time has come, so that a new token is accepted.
func (n *Node) endOlderTokens(ctx context.Context, mayEnd func(*gossip.Core) error) error {
	var start rescind.Millis
	var records []rescind.Record
	err := n.loop.do(ctx, func(core *gossip.Core) error {
		if err := mayEnd(core); err != nil {
			return err
		}
		start = startTimeAt(n.cfg.Now())
		records = n.replica.StartRecords(start, n.cfg.Issuers, n.cfg.Now())
		n.loop.proposeOwn(records...)
		return nil
	})
	if err != nil {
		return err
	}

	// proposeOwn gives no way to wait for the commit, so write one of the records again, and wait for that. Commits are
	// ordered, so the other records are then stored too.
	if err := n.writer.persist(ctx, time.Now(), records[0], localWrite); err != nil {
		return err
	}
	retry.Pause(ctx, start.Time().Sub(n.cfg.Now()))
	return nil
}

// InMemory reports whether Config.Memory is set.
func (n *Node) InMemory() bool { return n.cfg.Memory != nil }

// ListStart returns the start time of the revocation list; see Config.EmptyUntil. It returns the zero time if the list
// has no start time, or if this node holds no list yet.
func (n *Node) ListStart() time.Time {
	if v := n.state.latest(); v != nil && v.listStart > gossip.Always {
		return v.listStart.Time()
	}
	return time.Time{}
}

// CloseGap is for a command that visits a database. If rows of the log are missing, CloseGap ends all tokens that have
// been issued so far, and lets replicas start again. It reports whether there was such a gap.
func (n *Node) CloseGap(ctx context.Context) (hadGap bool, err error) {
	tables := n.store.Tables
	if tables == nil || !tables.HasGap() {
		return false, nil
	}
	if err := n.endOlderTokens(ctx, func(*gossip.Core) error { return nil }); err != nil {
		return true, err
	}
	return true, tables.CloseGap(ctx)
}
