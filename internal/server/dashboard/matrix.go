package dashboard

import (
	"cmp"
	"slices"

	"rescind/cluster"
)

// maxMatrix bounds the other members in the matrix. Those with a problem are shown first.
const maxMatrix = 11

// matrix shows how far each node is behind each other node. Its columns are the same nodes as its rows, with this node
// first.
type matrix struct {
	Rows []matrixRow
	More int // the number of members that do not fit
}

type matrixRow struct {
	Name  string
	Cells []cell // nil if the member has sent no recent report
}

type cell struct{ Text, Class string } // The cells on the diagonal are zero.

func matrixOf(st cluster.Status) matrix {
	left := func(m cluster.Member) bool { return m.State == cluster.MemberLeft }
	present := func(ms []cluster.Member) []cluster.Member { return slices.DeleteFunc(slices.Clone(ms), left) }
	members := present(st.Members[:min(len(st.Members), cluster.MaxLagged)])
	if len(members) == 0 || st.Follows != nil {
		return matrix{}
	}
	if len(members) > maxMatrix {
		members = mostTroubled(st, members)
	}
	own := matrixRow{Name: st.Name, Cells: []cell{{}}}
	for _, m := range members {
		own.Cells = append(own.Cells, cellOf(cluster.Lag{Records: m.Behind, Unheard: !isReachable(st, m)}))
	}
	rows := []matrixRow{own}
	for i, m := range members {
		row := matrixRow{Name: m.Name}
		if isReachable(st, m) {
			row.Cells = []cell{cellOf(cluster.Lag{Records: m.Unacked})}
			for _, of := range members {
				c := cellOf(m.Lags[of.Origin])
				if of.Epoch == 0 { // a named member whose stream this node has never seen
					c = cell{"unknown", "left"}
				}
				row.Cells = append(row.Cells, c)
			}
			row.Cells[1+i] = cell{}
		}
		rows = append(rows, row)
	}
	return matrix{rows, len(present(st.Members)) - len(members)}
}

// isReachable reports whether m and this node reach each other, so that the report of m is recent.
func isReachable(st cluster.Status, m cluster.Member) bool { return rowOf(st, m).Class == "alive" }

// mostTroubled returns the maxMatrix members with the most broken links. It reorders members.
func mostTroubled(st cluster.Status, members []cluster.Member) []cluster.Member {
	broken := map[string]int{}
	for _, m := range members {
		if !isReachable(st, m) {
			broken[m.Origin] += len(members)
			continue
		}
		for of, lag := range m.Lags {
			if lag.Unheard {
				broken[m.Origin]++
				broken[of]++
			}
		}
	}
	slices.SortStableFunc(members, func(a, b cluster.Member) int {
		return cmp.Compare(broken[b.Origin], broken[a.Origin])
	})
	return members[:maxMatrix]
}

func cellOf(lag cluster.Lag) cell {
	behind := showCount(lag.Records) + " behind"
	switch {
	case lag.Unheard && lag.Records > 0:
		return cell{"no contact, " + behind, "silent"}
	case lag.Unheard:
		return cell{"no contact", "silent"}
	case lag.Earlier:
		return cell{"catching up", "one-way"}
	case lag.Records > 0:
		return cell{behind, "left"} // A lag of some records is normal under load.
	}
	return cell{"up to date", "alive"}
}
