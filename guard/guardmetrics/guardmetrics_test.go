package guardmetrics_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/prometheus/client_golang/prometheus"

	"rescind/cluster"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/guard/followguard"
	"rescind/guard/guardmetrics"
	"rescind/guard/sqlguard"
	"rescind/internal/storage/durable"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqlmodel"
	"rescind/internal/testing/storetest"
	"rescind/rescindtest"
	"rescind/token"
)

// These tests have no real database. Package e2e/alerts shows that the gauge follows a lease.

const (
	guaranteed = "rescind_next_request_guaranteed"
	checkWaits = "rescind_store_check_waits_total"
)

var clusterKey = []byte("T4nE8uY2oI6pA1sD5fG9hJ3kL7zX0cVb")

func settings(variables map[string]string) guard.Config {
	return guard.Config{
		Secret:   []byte("Jq8vN2xR7mK4tZ9cW3hB6yD1fL5sP0aG"),
		Lifetime: time.Hour,
		Logger:   slog.New(slog.DiscardHandler),
		Getenv:   func(name string) string { return variables[strings.TrimPrefix(name, "RESCIND_")] },
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// gauges returns the value of each metric's first series. A metric that is no gauge has the value 0.
func gauges(t *testing.T, c prometheus.Collector) map[string]float64 {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	check(t, registry.Register(c))
	families, err := registry.Gather()
	check(t, err)

	values := map[string]float64{}
	for _, family := range families {
		values[family.GetName()] = family.Metric[0].GetGauge().GetValue()
	}
	return values
}

// wantNoGuarantee checks both collectors of g.
func wantNoGuarantee(t *testing.T, g *guard.Guard, others ...string) {
	t.Helper()
	for _, collector := range []prometheus.Collector{guardmetrics.OfFollower(g), guardmetrics.Of(g)} {
		values := gauges(t, collector)
		for _, name := range append(others, guaranteed, "rescind_checks_total") {
			if _, isExported := values[name]; !isExported {
				t.Errorf("%s is missing", name)
			}
		}
		if _, hasLeases := values[checkWaits]; hasLeases || values[guaranteed] != 0 {
			t.Errorf("%s is %v, and %s is exported: %v", guaranteed, values[guaranteed], checkWaits, hasLeases)
		}
	}
}

func TestFollowerOfAMemberWithADisk(t *testing.T) {
	drivers := cluster.Drivers{
		OpenDisk: func(cfg cluster.Config, _ durable.StoreKeys, _ *slog.Logger) (durable.Disk, error) {
			return storetest.OpenBlankDisk(cfg.DataDir)
		},
	}
	member, err := cluster.Open(t.Context(), cluster.Config{
		Drivers:     drivers,
		DataDir:     t.TempDir(),
		Key:         clusterKey,
		MaxLifetime: time.Hour,
		Followers:   &cluster.Followers{Listen: "127.0.0.1:0"},
		Logger:      slog.New(slog.DiscardHandler),
		EmptyUntil:  fixtures.EmptyUntil(),
	})
	check(t, err)
	defer member.Close()
	parent, err := guard.New(t.Context(), member, settings(nil))
	check(t, err)
	defer parent.Close()
	g, err := followguard.Open(t.Context(), settings(map[string]string{
		"CLUSTER_FOLLOW": member.FollowAddr(),
		"FOLLOW_KEY":     stream.DeriveKeys(clusterKey, "rescind").FollowerText(),
	}))
	check(t, err)
	defer g.Close()

	wantNoGuarantee(t, g, "rescind_ready", "rescind_revocations_pending")

	if _, isExported := gauges(t, guardmetrics.Of(parent))[guaranteed]; isExported {
		t.Errorf("a member without a database exports %s", guaranteed)
	}
	err = prometheus.NewRegistry().Register(guardmetrics.OfFollower(parent))
	if err == nil || !strings.Contains(err.Error(), "auto.Metrics") {
		t.Errorf("registering a member returns %v", err)
	}
}

func TestGuardWithoutParent(t *testing.T) {
	g, err := followguard.Open(t.Context(), settings(map[string]string{"CLUSTER_FOLLOW": "none"}))
	check(t, err)
	defer g.Close()
	wantNoGuarantee(t, g)
	wantReady(t, g, true)
}

// wantReady fails the test unless the probe and the metric agree.
func wantReady(t *testing.T, g *guard.Guard, want bool) {
	t.Helper()
	probe := httptest.NewRecorder()
	g.Ready(probe, httptest.NewRequest(http.MethodGet, "/ready", nil))
	metric := gauges(t, guardmetrics.Of(g))["rescind_ready"]
	if (probe.Code == http.StatusOK) != want || (metric == 1) != want {
		t.Errorf("the probe answers %d and rescind_ready is %v, but ready should be %v", probe.Code, metric, want)
	}
}

func TestAServiceThatLacksTheListsClaimIsNotReadyAndCountsIts503s(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, database := t.Context(), new(sqlmodel.Database)
		open := func(userClaim string) *guard.Guard {
			cfg := settings(nil)
			cfg.DB = database.Connect(t).DB
			cfg.UserClaim = userClaim
			g, err := sqlguard.Open(ctx, cfg)
			check(t, err)
			t.Cleanup(func() { g.Close() })
			time.Sleep(time.Second) // A new list refuses the tokens of its first second.
			return g
		}

		api := open("id")
		own := guard.Claims{User: "ada", IssuedAt: time.Now(), ExpiresAt: time.Now().Add(time.Hour)}
		claims := jwt.MapClaims{"sub": "ada", "id": "ada", "iat": own.IssuedAt.Unix(), "exp": own.ExpiresAt.Unix()}
		raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(settings(nil).Secret)
		check(t, err)
		own.Raw = raw
		_, err = api.Check(ctx, raw)
		check(t, err)
		time.Sleep(time.Second)
		wantReady(t, api, true)

		service := open("")
		wantReady(t, service, false)
		check(t, service.Suspend(ctx, "eve")) // It could also be a script.

		request := httptest.NewRequest(http.MethodGet, "/", nil)
		request.Header.Set("Authorization", "Bearer "+raw)
		service.Protect(http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), request)
		_, _ = service.Check(ctx, raw) // The count shows the results.
		_, _ = service.ParseWithClaims(ctx, raw, jwt.MapClaims{})
		_ = service.CheckClaims(ctx, own)
		if counts := service.Verifier().Report().CheckStats().Results; counts[token.ResultUnknown] != 4 {
			t.Errorf("four checks got 503, but the counts are %v", counts)
		}

		check(t, api.Close())
		wantReady(t, api, false)
	})
}

func TestAGuardExportsTheStartOfItsListWhileItIsReady(t *testing.T) {
	const start = "rescind_store_list_start_timestamp_seconds"
	synctest.Test(t, func(t *testing.T) {
		cfg := settings(nil)
		cfg.DB = new(sqlmodel.Database).Connect(t).DB
		opened := float64(time.Now().Unix())
		g, err := sqlguard.Open(t.Context(), cfg)
		check(t, err)
		if got := gauges(t, guardmetrics.Of(g))[start]; got < opened || got > float64(time.Now().Unix()+1) {
			t.Errorf("the list started at %v, but the guard opened at %v", got, opened)
		}

		check(t, g.Close())
		if _, isExported := gauges(t, guardmetrics.Of(g))[start]; isExported {
			t.Error("a guard that is not ready exports a start time")
		}
	})
}

func TestATokenForAGuardWithoutAKeyIsNoFault(t *testing.T) {
	cfg := settings(nil)
	cfg.Secret = nil
	cfg.OwnParser = true
	g, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg)
	check(t, err)
	defer g.Close()

	raw, err := jwt.New(jwt.SigningMethodHS256).SignedString(settings(nil).Secret)
	check(t, err)
	_, _ = g.Check(t.Context(), raw) // The counts show the result.
	stats := g.Verifier().Report().CheckStats()
	if state := g.Verifier().Readiness(); stats.Results[token.ResultUnknown] != 1 || stats.Unavailable != 0 ||
		state.Refusal != "" {
		t.Errorf("the counts are %+v, and the state is %+v", stats, state)
	}
}
