package cluster

import (
	"slices"

	"rescind"
)

// This file is the one door by which the records of other nodes enter the set.

// apply puts records of others in force.
func (n *Node) apply(records []rescind.Record) (news int) {
	for len(records) > 0 {
		plain := slices.IndexFunc(records, func(r rescind.Record) bool { _, used := r.Use(); return used })
		if plain < 0 {
			plain = len(records)
		}
		n.set.MergeAll(records[:plain], func(joined rescind.Record) {
			n.replica.Notify(joined, false)
			news++
		})
		if records = records[plain:]; len(records) > 0 { // a use is held against those of this node
			if _, changed := n.merge(records[0]); changed {
				news++
			}
			records = records[1:]
		}
	}
	n.counters.Applied.Add(uint64(news))
	return news
}

// heal merges what comparisons have found to be missing, but not what this
// node has forgotten because its time is over: a member whose clock is behind
// may still hold that.
func (l *loop) heal(records []rescind.Record) {
	now, trusted := l.node.lapsing()
	for _, rec := range records {
		if trusted && rec.Lapsed(now) {
			continue
		}
		if _, changed := l.node.merge(rec); changed {
			l.node.counters.Healed.Add(1)
		}
		l.node.passOn(rec)
	}
}

// merge joins a record from elsewhere into the set and tells whoever watches.
func (n *Node) merge(r rescind.Record) (joined rescind.Record, changed bool) {
	if joined, changed = n.mergeUse(r); changed {
		n.replica.Notify(joined, false)
	}
	return joined, changed
}
