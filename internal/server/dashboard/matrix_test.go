package dashboard

import (
	"fmt"
	"strings"
	"testing"

	"rescind/cluster"
)

func heard(name string) cluster.Member {
	return cluster.Member{Name: name, Origin: name, Epoch: 1, State: cluster.MemberAlive, Known: true}
}

// Each row is one node's report, and a cell without a recent report is not shown as "up to date".
func TestMatrix(t *testing.T) {
	b, c := heard("b"), heard("c")
	b.Unacked, b.Lags = 2, map[string]cluster.Lag{"c": {Records: 7, Unheard: true}}
	c.Behind, c.Lags = 3, map[string]cluster.Lag{"b": {Earlier: true}}
	members := []cluster.Member{
		b, c, {Name: "d", State: cluster.MemberUnreachable}, {Name: "e", State: cluster.MemberLeft},
	}
	var got strings.Builder
	for _, row := range matrixOf(cluster.Status{Name: "a", Members: members}).Rows {
		got.WriteString("\n" + row.Name)
		for _, c := range row.Cells {
			got.WriteString("|" + c.Text)
		}
	}
	const want = `
a||up to date|3 behind|no contact
b|2 behind||no contact, 7 behind|unknown
c|up to date|catching up||unknown
d`
	if got.String() != want {
		t.Errorf("the matrix is%s\nwant%s", &got, want)
	}
}

func TestMatrixOfManyShowsBothEndsOfABrokenLink(t *testing.T) {
	var st cluster.Status
	for i := range 100 {
		st.Members = append(st.Members, heard(fmt.Sprint(i)))
	}
	st.Members[40].Lags = map[string]cluster.Lag{"50": {Unheard: true}}
	if m := matrixOf(st); m.More != 100-maxMatrix || m.Rows[1].Name != "40" || m.Rows[1].Cells[2].Text != "no contact" {
		t.Errorf("the matrix is %v", m)
	}
}
