package dashboard

import (
	"cmp"
	"slices"

	"rescind/cluster"
	"rescind/internal/base/telemetry"
	"rescind/internal/server/diagnosis"
)

// fleet is what a node knows of the followers below it. It lists the direct followers and, for each relay, the number
// of its followers and the stalest one.
type fleet struct {
	Root                string
	Direct, Below, Most int
	Stalest             *behind  // at any depth; nil if no follower has reported
	Branches            []branch // stale ones first, then relays, then by name
}

// behind is a follower and the staleness that it reports.
type behind struct{ Name, By, Class string }

type branch struct {
	behind
	Address, Since string
	Below          int
	Stalest        *behind // the stalest follower below, if it is staler than its relay

	rank int // 0 if it or one below it is stale, else 1
}

func behindOf(name string, s cluster.Staleness) *behind {
	switch {
	case !s.Known:
		return &behind{name, "staleness unknown", "left"}
	case s.Bound > diagnosis.StaleAfter:
		return &behind{name, telemetry.FormatDuration(s.Bound), "one-way"}
	}
	return &behind{name, telemetry.FormatDuration(s.Bound), "alive"}
}

func fleetOf(st cluster.Status) *fleet {
	all := st.Followers
	if all == nil {
		return nil
	}
	tree := &fleet{Root: st.Name, Direct: len(all.Followers), Below: all.Below, Most: all.Most}
	if o := all.Oldest; o.Name != "" {
		tree.Stalest = behindOf(o.Name, cluster.Staleness{Known: true, Bound: o.Behind})
	}
	for _, f := range all.Followers {
		b := branch{
			behind:  *behindOf(f.Name, cluster.Staleness{Known: f.Known, Bound: f.Staleness}),
			Address: f.Address, Since: telemetry.FormatDuration(f.Since), Below: f.Below,
		}
		if o := f.Oldest; o.Name != "" && o.Name != f.Name {
			b.Stalest = behindOf(o.Name, cluster.Staleness{Known: true, Bound: o.Behind})
		}
		if f.Oldest.Behind <= diagnosis.StaleAfter {
			b.rank = 1
		}
		tree.Branches = append(tree.Branches, b)
	}
	// Do not sort by the staleness itself, or the rows would change places every second.
	slices.SortStableFunc(tree.Branches, func(a, b branch) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(b.Below, a.Below))
	})
	tree.Branches = tree.Branches[:min(tree.Direct, maxRows)]
	return tree
}
