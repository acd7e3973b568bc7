package dashboard

import (
	"cmp"
	"slices"
	"time"

	"rescind/cluster"
)

// fleet is what a node knows of the tree below it.
type fleet struct {
	Direct, Below, Most int
	Rows                []followerRow // relays first, then who has been connected longest
}

type followerRow struct {
	Name, Address string
	Since         time.Duration
	Below         int
}

func fleetOf(st cluster.Status) *fleet {
	if st.Followers == nil {
		return nil
	}
	var rows []followerRow
	for _, f := range st.Followers.Followers {
		rows = append(rows, followerRow{f.Name, f.Address, f.Since, f.Below})
	}
	slices.SortStableFunc(rows, func(a, b followerRow) int {
		return cmp.Or(cmp.Compare(b.Below, a.Below), cmp.Compare(b.Since, a.Since))
	})
	return &fleet{len(rows), st.Followers.Below, st.Followers.Most, rows[:min(len(rows), maxRows)]}
}
