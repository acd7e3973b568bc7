package dashboard

import (
	"cmp"
	"slices"

	"rescind/cluster"
	"rescind/httpapi/diagnosis"
	"rescind/internal/telemetry"
)

// fleet is what a node knows of the tree below it: its own followers, and of each relay among
// them how many follow that, and which is furthest behind.
type fleet struct {
	Root                string
	Direct, Below, Most int
	Stalest             *behind  // at any depth; nil: none has said
	Branches            []branch // stale ones first, then relays, then by name
}

// behind is a follower and how far it says that it may be behind.
type behind struct{ Name, By, Class string }

type branch struct {
	behind
	Address, Since string
	Below          int
	Stalest        *behind // of those below, if that is further behind than their relay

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
	// Not by the staleness itself, or the lines would change places each second.
	slices.SortStableFunc(tree.Branches, func(a, b branch) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(b.Below, a.Below))
	})
	tree.Branches = tree.Branches[:min(tree.Direct, maxRows)]
	return tree
}
