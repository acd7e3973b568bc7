package auto

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"rescind/internal/testing/fixtures"
)

// api is one replica of an application, wired as the package's example shows.
type api struct {
	server *httptest.Server
}

func startAPI(t *testing.T, open entrance, environ ...string) api {
	t.Helper()
	g, err := open(t.Context(), withEnviron(app, environ))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.Close() })

	mux := http.NewServeMux()
	mux.Handle("GET /me", g.Protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	mux.HandleFunc("POST /logout", g.Logout)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return api{server: server}
}

// status returns the status of a request that bears the token.
func (a api) status(method, path, raw string) int {
	request := must(http.NewRequest(method, a.server.URL+path, nil))
	request.Header.Set("Authorization", "Bearer "+raw)
	answer := must(a.server.Client().Do(request))
	defer answer.Body.Close()
	return answer.StatusCode
}

func (a api) expect(t *testing.T, raw string, want int) {
	t.Helper()
	if got := a.status("GET", "/me", raw); got != want {
		t.Errorf("GET /me gets %d, want %d", got, want)
	}
}

// The product works end to end without a database: a logout at any of three replicas ends the token at all of them.
func TestLogoutReachesThreeReplicas(t *testing.T) {
	t.Parallel()
	eachImport(t, testLogoutReachesThreeReplicas)
}

func testLogoutReachesThreeReplicas(t *testing.T, via entrance) {
	t.Parallel()
	t.Run("gossip", func(t *testing.T) {
		t.Parallel()
		seed := freeAddr()
		join := "RESCIND_GOSSIP_JOIN=" + seed
		logOutAtEach(t,
			startAPI(t, via, withKey, join, "RESCIND_GOSSIP_BIND="+seed),
			startAPI(t, via, withKey, join, "RESCIND_GOSSIP_BIND=127.0.0.1:0"),
			startAPI(t, via, withKey, join, "RESCIND_GOSSIP_BIND=127.0.0.1:0"))
	})
	t.Run("NATS", func(t *testing.T) {
		t.Parallel()
		nats := natsURL(t, "")
		logOutAtEach(t, startAPI(t, via, withKey, nats), startAPI(t, via, withKey, nats), startAPI(t, via, withKey, nats))
	})
}

// logOutAtEach logs out one token at each replica. Every replica must then refuse that token, and accept another.
func logOutAtEach(t *testing.T, replicas ...api) {
	good := mint("bob")
	for _, here := range replicas {
		ended := mint("user of " + here.server.URL)
		for _, there := range replicas {
			there.expect(t, ended, http.StatusOK)
		}

		if got := here.status("POST", "/logout", ended); got/100 != 2 {
			t.Fatalf("the logout gets %d", got)
		}
		here.expect(t, ended, http.StatusUnauthorized)

		for _, there := range replicas {
			fixtures.Eventually(t, "every replica refuses the token", func() bool {
				return there.status("GET", "/me", ended) == http.StatusUnauthorized
			})
			there.expect(t, good, http.StatusOK)
		}
	}
}
