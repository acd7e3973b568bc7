package propagation

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/internal/testing/fixtures"
	"rescind/token/signing"
)

// serveCluster starts three nodes and returns their URLs, a file with their admin token, and one with the keys of
// the issuer that they trust.
func serveCluster(t *testing.T, f *fixture.Fixture) (urls []string, adminFile, keyFile string) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	admin := []byte("an-admin-token-for-this-test")
	adminFile, keyFile = filepath.Join(f.Dir, "admin"), filepath.Join(f.Dir, "issuer.jwks")
	keys, err := signing.Generate()
	must(err)
	must(keys.Save(keyFile))
	must(os.WriteFile(adminFile, admin, 0o600))
	access := fixture.RemoteAccess{KeyFile: keyFile, Issuer: "https://demo.rescind.invalid", Audience: "demo"}
	signer, err := access.NewIssuer(new(fixture.RemoteNode), time.Hour)
	must(err)
	c, err := f.StartCluster(t.Context(), fixture.ClusterConfig{Nodes: 3, Transports: "both"})
	must(err)
	for _, n := range c.Nodes {
		api, _, err := f.API(n, signer.Trust(), admin)
		must(err)
		addr, err := f.Serve(api.Handler())
		must(err)
		urls = append(urls, "http://"+addr)
	}
	return urls, adminFile, keyFile
}

// TestPropagationOfARunningCluster measures a cluster of three by HTTP, by
// acknowledgement and by the first refusal of a token that it accepted.
func TestPropagationOfARunningCluster(t *testing.T) {
	t.Parallel()
	urls, admin, keys := serveCluster(t, fixture.ForTest(t))
	args := []string{
		"--nodes", strings.Join(urls, ","), "--admin-token-file", admin, "--rate", "50", "--duration", "500ms",
		"--warm-up", "100ms", "--rounds", "2", "--time-out", "1m",
	}
	withKeys := append(args, "--signing-key-file", keys, "--issuer", "https://demo.rescind.invalid", "--audience",
		"demo", "--scopes", "jti=2,sid=1,sub=1")

	t.Run("real tokens", func(t *testing.T) {
		r := report.New("propagation")
		if err := RunPropagation(t.Context(), withKeys, r); err != nil {
			t.Fatal(err)
		}
		for _, zero := range []string{"window.lost", "window.remote.failed"} {
			if v, there := r.Figures[zero]; !there || v != 0 {
				t.Errorf("%s is %v", zero, v)
			}
		}
		for _, name := range []string{
			"acknowledged.p50_ms", "acknowledged.each.p99_ms", "refused.p50_ms", "refused.each.max_ms", "check_p50_ms",
		} {
			if v := r.Figures["window.remote."+name]; v <= 0 || v > 60_000 {
				t.Errorf("%s is %v", name, v)
			}
		}
		if n := len(r.Samples["window.remote.refused.p50_ms"]); n != 2 {
			t.Errorf("%d rounds", n)
		}
		pairs, transports := tableRows(r, "All pairs of nodes"), tableRows(r, "Which transport was first")
		if pairs != 3*2 || transports != 1 {
			t.Errorf("the tables have %d rows of pairs and %d of transports, want 6 and 1", pairs, transports)
		}
	})
	t.Run("acknowledgements alone, of a node without URL too", func(t *testing.T) {
		r := report.New("propagation")
		two := append([]string{"--nodes", strings.Join(urls[:2], ",")}, args[2:]...)
		if err := RunPropagation(t.Context(), two, r); err != nil {
			t.Fatal(err)
		}
		if r.Figures["window.lost"] != 0 || r.Figures["window.remote.acknowledged.p50_ms"] <= 0 {
			t.Errorf("%v", r.Figures)
		}
		if _, there := r.Figures["window.remote.refused.p50_ms"]; there {
			t.Error("refusals were measured without tokens")
		}
		if pairs := tableRows(r, "All pairs of nodes"); pairs != 2*2 {
			t.Errorf("the table has %d pairs, want 4: two origins, each with two other nodes", pairs)
		}
	})
	t.Run("tokens that nobody trusts", func(t *testing.T) {
		foreign := append(withKeys, "--issuer", "https://other.example", "--time-out", "300ms", "--rounds", "1")
		var err error
		fixtures.Poll(func() bool { // On a busy machine, a request can time out.
			err = RunPropagation(t.Context(), foreign, report.New("propagation"))
			return !errors.Is(err, context.DeadlineExceeded)
		})
		if err == nil || !strings.Contains(err.Error(), "--issuer") {
			t.Errorf("error: %v", err)
		}
	})
	t.Run("a wrong admin token", func(t *testing.T) {
		wrong := filepath.Join(t.TempDir(), "wrong")
		if err := os.WriteFile(wrong, []byte("something-else"), 0o600); err != nil {
			t.Fatal(err)
		}
		err := RunPropagation(t.Context(), append(args, "--admin-token-file", wrong), report.New("propagation"))
		if err == nil || strings.Contains(err.Error(), "something-else") {
			t.Errorf("error: %v", err)
		}
	})
	t.Run("the same node twice", func(t *testing.T) {
		err := RunPropagation(t.Context(), append(args, "--nodes", urls[0]+","+urls[0]), report.New("propagation"))
		if err == nil || !strings.Contains(err.Error(), "load balancer") {
			t.Errorf("error: %v", err)
		}
	})
}

// tableRows counts the rows of all tables whose title has the prefix.
func tableRows(r *report.Result, prefix string) (rows int) {
	for _, b := range r.Blocks {
		if b.Table != nil && strings.HasPrefix(b.Table.Title, prefix) {
			rows += len(b.Table.Rows)
		}
	}
	return rows
}
