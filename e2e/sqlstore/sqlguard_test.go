package sqlstore

// These tests hold sqlguard.Open and gossipguard.Open to the behaviour of auto.Open with gossip.off.

import (
	"context"
	"database/sql"
	"encoding/base64"
	"errors"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/cluster"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/gossipguard"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

// entrance is a package that opens a guard.
type entrance struct {
	name string
	open func(context.Context, guard.Config) (*guard.Guard, error)
}

var (
	viaAuto        = entrance{name: "auto", open: auto.Open}
	viaGossipGuard = entrance{name: "gossipguard", open: gossipguard.Open}
	viaSQLGuard    = entrance{name: "sqlguard", open: sqlguard.Open}
)

// guarded is an open guard, with what it was opened from.
type guarded struct {
	*guard.Guard
	entrance  entrance
	db        *sql.DB
	variables []string
	log       *logbook
}

func (g guarded) node() *cluster.Node { return g.Node().(*cluster.Node) }

// tryOpen opens a guard with the cluster key, without gossip, and with the given variables.
func (e entrance) tryOpen(t *testing.T, db *sql.DB, variables ...string) (guarded, error) {
	environ := map[string]string{
		"RESCIND_CLUSTER_KEY": base64.StdEncoding.EncodeToString(clusterKey),
		"RESCIND_GOSSIP_OFF":  "true",

		"RESCIND_STORE_EMPTY_UNTIL": fixtures.EmptyUntilText(), // The tokens of mint are a minute old.
	}
	for _, pair := range variables {
		name, value, _ := strings.Cut(pair, "=")
		environ[name] = value
	}
	log := new(logbook)
	ctx, cancel := context.WithTimeout(t.Context(), fixtures.Patience)
	defer cancel()
	g, err := e.open(ctx, guard.Config{
		Secret: secret, Lifetime: time.Hour, DB: db, Logger: log.logger(),
		Getenv: func(name string) string { return environ[name] },
	})
	if err == nil {
		t.Cleanup(func() { g.Close() })
	}
	return guarded{Guard: g, entrance: e, db: db, variables: variables, log: log}, err
}

// openPair starts two replicas of one list at the same time.
func openPair(t *testing.T, db *sql.DB, first, second entrance, variables ...string) (p pair) {
	t.Helper()
	var errs [2]error
	var opening sync.WaitGroup
	opening.Go(func() { p.at, errs[0] = first.tryOpen(t, db, variables...) })
	opening.Go(func() { p.other, errs[1] = second.tryOpen(t, db, variables...) })
	opening.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestEveryMethodOfAGuard(t *testing.T) {
	for method := range reflect.TypeFor[*guard.Guard]().Methods() {
		if methodTests[method.Name] == nil {
			t.Errorf("methodTests has no test of %s", method.Name)
		}
	}
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		for _, entrances := range [][2]entrance{
			{viaAuto, viaAuto}, {viaSQLGuard, viaSQLGuard}, {viaAuto, viaSQLGuard}, {viaSQLGuard, viaAuto},
			{viaGossipGuard, viaAuto}, {viaSQLGuard, viaGossipGuard},
		} {
			name := entrances[0].name + "-to-" + entrances[1].name
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				db := poolOf(t, d.URL())
				db.SetMaxOpenConns(6)
				testMethods(t, openPair(t, db, entrances[0], entrances[1], "RESCIND_CLUSTER_NAME="+name))
			})
		}
	})
}

// testMethods runs all tests at once. They mostly wait, so they do not count towards the limit of parallel tests.
func testMethods(t *testing.T, p pair) {
	var tests sync.WaitGroup
	for method, test := range methodTests {
		tests.Go(func() {
			t.Run(method, func(t *testing.T) { test(t, p) })
		})
	}
	tests.Wait()
}

func writeKeyFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "cluster.key")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestEachImportRefusesSettingsAsAutoDoes(t *testing.T) {
	t.Parallel()
	const noKey = "RESCIND_CLUSTER_KEY="
	keyFile := "RESCIND_CLUSTER_KEY_FILE=" + writeKeyFile(t, "not a key")
	unused := new(sql.DB)
	for _, variables := range [][]string{
		{"RESCIND_CLUSTER_KEY=too-short"},
		{keyFile},
		{noKey, keyFile},
		{noKey, keyFile + ".missing"},
		{"RESCIND_CLUSTER_NAME=two words"},
		{"RESCIND_CLUSTER_NAME=\xff"},
		{"RESCIND_REVOCATIONS_MAX=0"},
		{"RESCIND_CHECKS_ON_STALE=refuse"},
		{"RESCIND_CHECKS_MAX_STALENESS=10"},
		{"RESCIND_CHECKS_MAX_STALENESS=0s", "RESCIND_REVOCATIONS_MAX=many", "RESCIND_CLUSTER_KEY=x"},
	} {
		_, want := viaAuto.tryOpen(t, unused, variables...)
		for _, other := range []entrance{viaSQLGuard, viaGossipGuard} {
			_, got := other.tryOpen(t, unused, variables...)
			if want == nil || got == nil || got.Error() != strings.Replace(want.Error(), "auto", other.name, 1) {
				t.Errorf("%q:\n%v\n%v", variables, got, want)
			}
		}
	}
}

func TestSQLGuardAppliesSettingsAsAutoDoes(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	keyFile := writeKeyFile(t, base64.StdEncoding.EncodeToString(clusterKey)+"\r\n")
	for name, variables := range map[string][]string{
		"defaults": {"RESCIND_CLUSTER_NAME=defaults", "RESCIND_REVOCATIONS_MAX= "},
		"given": {
			`RESCIND_CLUSTER_NAME="given" `, "RESCIND_CLUSTER_KEY=", "RESCIND_CLUSTER_KEY_FILE=" + keyFile,
			"RESCIND_REVOCATIONS_MAX=1e+03", "RESCIND_CHECKS_ON_STALE=reject", "RESCIND_CHECKS_MAX_STALENESS=1500ms",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := poolOf(t, d.URL())
			p := openPair(t, db, viaAuto, viaSQLGuard, variables...)
			settingsOf := func(g guarded) []any {
				n := g.node()
				return []any{n.Status().Cluster, n.Status().Max, n.MaxStaleness(), n.MaxLifetime()}
			}
			if want, got := settingsOf(p.at), settingsOf(p.other); !slices.Equal(got, want) || got[0] != name {
				t.Errorf("sqlguard has %v, and auto has %v", got, want)
			}
			if strings.Contains(p.other.log.String(), "ignores") {
				t.Errorf("sqlguard warns of a variable that it knows:\n%s", p.other.log)
			}

			db.Close() // The replicas cannot read any more, so they become stale.
			var want error
			if name == "given" {
				want = errUnavailable
			}
			p.expectSoon(t, checkByProtect, logIn(t, "ann", 0), want)
		})
	}
}

func TestSQLGuardWarnsOfOtherVariablesAndListensNowhere(t *testing.T) {
	t.Parallel()
	addr := must(proc.FreeAddr())(t)
	g := must(viaSQLGuard.tryOpen(t, poolOf(t, sqltest.New(t, sqltest.Postgres).URL()),
		"RESCIND_GOSSIP_OFF=false", "RESCIND_GOSSIP_BIND="+addr, "RESCIND_ADMIN_ADDR="+addr))(t)

	log := g.log.String()
	if strings.Count(log, "sqlguard ignores RESCIND_ADMIN_ADDR, RESCIND_GOSSIP_BIND;") != 1 {
		t.Errorf("the log lacks one warning with both variables:\n%s", log)
	}
	must(net.Listen("tcp", addr))(t).Close()
}
