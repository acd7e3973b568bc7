package cluster

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/testing/fixtures"
	"rescind/internal/tokens/filing"
)

// goldenEntry has a value for every field of the statement.
var goldenEntry = filing.Entry{
	Name:       "shop",
	Aliases:    []string{"former", "app"},
	Claims:     [...]string{"uid or id", "tenant", "device", "azp", "created"},
	TakesNoIss: true,
}

// The statement in a data directory and in a backup keeps its meaning: today's code finds nothing to add to it.
func TestGoldenStatement(t *testing.T) {
	t.Parallel()
	fixtures.GoldenStored(t, func(t *testing.T, dir string) {
		synctest.Test(t, func(t *testing.T) { writeGoldenStatement(t, dir) })
	}, func(t *testing.T, dir string) {
		synctest.Test(t, func(t *testing.T) { readGoldenStatement(t, dir) })
	})
}

// writeGoldenStatement also leaves facts that have replaced others, and a retired name.
func writeGoldenStatement(t *testing.T, dir string) {
	r := goldenRig(t, dir, 1, goldenDay)
	n := r.nodes[0]
	l := filing.Read(n)
	retired := n.Digest(rescind.Key{Scope: rescind.ScopeIss, Issuer: "retired"}).Issuer()
	must(0, n.State(t.Context(), filing.Due(l, []filing.Entry{{Name: "former"}, {Name: "retired"}})))
	must(0, n.State(t.Context(), filing.Due(l, []filing.Entry{goldenEntry}, retired)))

	// State does not wait for the disk, but a later record does.
	later := rescind.Key{Scope: rescind.ScopeSID, Issuer: "shop", ID: "phone"}
	must(n.Revoke(t.Context(), rescind.Revocation{Key: later}, rescind.AckLocal))
	file, _ := backedUp(t, n)
	r.stop(0)
	must(0, os.WriteFile(filepath.Join(dir, "backup"), file, 0o600))
}

func readGoldenStatement(t *testing.T, dir string) {
	later := goldenDay.Add(10 * time.Minute)
	restored := goldenRig(t, t.TempDir(), 1, later).nodes[0]
	must(restored.Restore(t.Context(), bytes.NewReader(must(os.ReadFile(dir+"/backup")))))

	for from, n := range map[string]*Node{"backup": restored, "data directory": goldenRig(t, dir, 1, later).nodes[0]} {
		l := filing.Read(n)
		if due := filing.Due(l, []filing.Entry{goldenEntry}); len(due) > 0 {
			t.Errorf("the statement from the %s lacks the facts %v", from, due)
		}
		if l.Version() == 0 || !l.StoresUnder("former", "shop") || !l.IsRetired("retired") {
			t.Errorf("the statement from the %s has lost its version, a former name or a retired one", from)
		}
	}
}
