package compare

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

func signerOfApp(t *testing.T) *fixture.Signer {
	t.Helper()
	signer, err := fixture.NewSigner("HS256")
	if err != nil {
		t.Fatal(err)
	}
	return signer
}

func TestRequestsThatPassAfterALogoutAreCounted(t *testing.T) {
	shared := newLocalDenylist()
	for want, lists := range map[float64][]denylist{
		0:   {shared, shared, shared},
		50:  {noDenylist{}, shared, shared},
		100: {newLocalDenylist(), newLocalDenylist(), newLocalDenylist()},
	} {
		c := &appClient{signer: signerOfApp(t)}
		c.users.Store(int64(want))
		for _, list := range lists {
			a, mux := denylistApp(c.signer, list), http.NewServeMux()
			mux.Handle("/hello", a.hello)
			mux.Handle("/logout", a.logout)
			server := httptest.NewServer(mux)
			t.Cleanup(server.Close)
			c.addrs = append(c.addrs, server.Listener.Addr().String())
		}
		r := report.New("replicas")
		if err := c.measure(t.Context(), r, "", 4); err != nil {
			t.Fatal(err)
		}
		if r.Figures["passed_percent"] != want || r.Figures["requests"] != 8 {
			t.Errorf("got %v, want %v %% of 8 requests", r.Figures, want)
		}
	}
}

func TestClientSideCacheAnswersUntilALogout(t *testing.T) {
	ctx := t.Context()
	lists, err := warmDenylists(ctx, fixture.ForTest(t), 1)
	if err != nil {
		t.Fatal(err)
	}
	plain, ok := lists["redis"].(redisKeys)
	if !ok {
		t.Skip("needs redis-server")
	}
	refused := func() bool {
		revoked, err := lists["redis_cached"].revoked(ctx, sessionOf(0))
		if err != nil {
			t.Fatal(err)
		}
		return revoked
	}
	if refused() {
		t.Error("a live session is refused")
	}
	if stats := plain.client.Info(ctx, "commandstats").Val(); !strings.Contains(stats, "cmdstat_get:calls=1,") {
		t.Errorf("only the warm-up should have asked Redis:\n%s", stats)
	}
	if err := plain.revoke(ctx, sessionOf(0)); err != nil {
		t.Fatal(err)
	}
	if err := measure.WaitUntil(ctx, refused); err != nil {
		t.Errorf("the logout does not reach the cache: %v", err)
	}
}

func TestMiddlewareIsTimedForBothAlgorithms(t *testing.T) {
	t.Parallel()
	c := &comparison{settings: settings{rounds: 1, slice: time.Nanosecond, users: []int{3}}, r: report.New("compare")}
	if err := c.measureMiddleware(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, row := range []string{"hs256.3", "es256.3", "hs256.3.all_cached"} {
		if name := "compare.middleware." + row + ".ratio.golang_jwt"; c.r.Figures[name] <= 0 {
			t.Errorf("%s is missing from %v", name, c.r.Figures)
		}
	}
}

func TestARefusedRequestIsNotTimed(t *testing.T) {
	if _, err := timeRequests(denylistApp(signerOfApp(t), noDenylist{}).hello, []string{"no.such.token"}, 1); err == nil {
		t.Error("a 401 counts as a served request")
	}
}
