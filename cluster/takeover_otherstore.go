package cluster

import (
	"log/slog"
	"time"

	"rescind/cluster/internal/store"
	"rescind/gossip"
)

// otherStoreWatch reports why this node does not share one list with peers of the other kind: replicas in memory if
// this node has a store, and members with a store if it has none. Every node has an otherStoreWatch, even one without a
// takeover. Only the loop uses it.
type otherStoreWatch struct {
	log *slog.Logger

	logAt time.Duration // A lasting reason is logged next at this time. It is 0 if there is no reason.
	kind  ReasonKind    // This is the kind of the latest reason.
}

const logOtherStoreEvery = 10 * time.Second

// observe returns the reasons for Status, and whether this node must stay unready. t may be nil.
func (w *otherStoreWatch) observe(core *gossip.Core, t *takeover, now time.Duration) (reasons []Reason, blocks bool) {
	wait, reason := gossip.WaitsForNothing, Reason{}
	if t != nil {
		wait, reason = t.observe(core, now)
	}
	if name, isRefused := core.InMemory().OtherStore(now); isRefused && core.InMemory().OtherStoreIsNamed() {
		reason = store.Because(ReasonOtherStore, "this node and %.80q ignore each other, because named members cannot "+
			"share a list with replicas in memory: first run the members without cluster.members, then replace the "+
			"replicas, and set cluster.members only when no replica in memory is left (in Go: cluster.Config.Members)", name)
	}

	if reason.Kind == ReasonOtherStore && w.kind != ReasonOtherStore {
		w.logAt = now
	}
	w.kind = reason.Kind

	// Copying a list may take long, and is no fault.
	isWorthWarning := wait != gossip.WaitsForCopy || reason.Kind == ReasonOtherStore
	switch {
	case reason.Kind == "":
		w.logAt = 0
		return nil, false
	case w.logAt == 0:
		w.logAt = now + logOtherStoreEvery
	case now >= w.logAt && isWorthWarning:
		w.logAt = now + logOtherStoreEvery
		w.log.Warn(reason.Text)
	}
	return []Reason{reason}, wait != gossip.WaitsForNothing
}
