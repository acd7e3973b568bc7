package proxies_test

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/server/extauthz"
	"rescind/internal/server/forwardauth"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

const issuer = "https://issuer.example"

var secret = []byte("jX2v9Q!r7Tz#Lm4Kp8Wd$Yc6Bn1Gs5Hf")

// setup is a backend and a cluster of two nodes in this process. Proxies ask both nodes. Tests revoke at the second.
type setup struct {
	asked   [2]*httptest.Server // the nodes' HTTP interfaces
	other   *cluster.Node
	backend *httptest.Server
}

// addrs are those of the nodes.
func (s *setup) addrs() [2]string {
	return [2]string{s.asked[0].Listener.Addr().String(), s.asked[1].Listener.Addr().String()}
}

// seen is what the backend reports about a request that reached it.
type seen struct {
	Method string
	Header http.Header
	Body   int
}

func newSetup(t testing.TB) *setup {
	t.Helper()
	first := open(t, "first", nil)
	other := open(t, "other", []string{first.GossipAddr()})
	s := &setup{other: other, backend: newBackend(t)}
	for i, node := range []*cluster.Node{first, other} {
		s.asked[i] = serve(t, node)
	}
	return s
}

func newBackend(t testing.TB) *httptest.Server {
	backend := httptest.NewServer(http.HandlerFunc(tell))
	t.Cleanup(backend.Close)
	return backend
}

// serve returns the HTTP interface of a node, which also answers gRPC.
func serve(t testing.TB, node *cluster.Node, changes ...func(*forwardauth.Settings)) *httptest.Server {
	t.Helper()
	verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers: []token.TrustedIssuer{{
			Issuer: issuer, Algorithms: []string{"HS256"}, HS256Secret: secret, SenderConstrained: token.BoundCheck,
			AllowAnyAudience: true, // The recipes pass require_aud.
		}, {
			Issuer: nonceIssuer, Algorithms: []string{"HS256"}, HS256Secret: secret,
			SenderConstrained: token.BoundCheck, DPoPNonce: true, AllowAnyAudience: true,
		}},
		Checker: node,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(verifier.Close)
	settings := forwardauth.Settings{TokenCookie: "token", TokenQuery: "token"}
	for _, change := range changes {
		change(&settings)
	}
	api, err := httpapi.New(httpapi.Config{
		Node: node, Verifier: verifier, Logger: quiet,
		Origins: []string{page}, ForwardAuth: settings,
	})
	if err != nil {
		t.Fatal(err)
	}
	web, rpc := api.Handler(), extauthz.NewGRPCServer(api, nil)
	t.Cleanup(rpc.Stop)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Content-Type") == "application/grpc" {
			rpc.ServeHTTP(w, r)
		} else {
			web.ServeHTTP(w, r)
		}
	}))
	server.Config.MaxHeaderBytes = api.NewServer("", nil).MaxHeaderBytes
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Listener.Close()
	server.Listener = listen(t, launch.FreeAddr(t)) // which nobody takes while the node is away
	server.Start()
	t.Cleanup(server.Close)
	return server
}

var quiet = slog.New(slog.DiscardHandler)

func open(t testing.TB, name string, join []string) *cluster.Node {
	t.Helper()
	node, err := cluster.Start(cluster.Config{
		Drivers: drivers.All,
		Name:    name, DataDir: t.TempDir(), JoinTimeout: time.Second, Bootstrap: join == nil, Logger: quiet,
		Gossip:     &cluster.Gossip{Bind: "127.0.0.1:0", Join: join},
		ServeStale: true, // Two nodes cannot be named members.
		EmptyUntil: fixtures.EmptyUntil(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	return node
}

// meet waits until both nodes know each other.
func (s *setup) meet(t testing.TB) {
	t.Helper()
	<-s.other.Ready()
	fixtures.Eventually(t, "the first node is ready", func() bool {
		resp, err := http.Get(s.asked[0].URL + "/readyz")
		if err != nil {
			return false
		}
		resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	})
	fixtures.Eventually(t, "the nodes have met", func() bool { return len(s.other.Status().Members) == 1 })
}

func tell(w http.ResponseWriter, r *http.Request) {
	n, _ := io.Copy(io.Discard, r.Body)
	if r.URL.Path == "/broken" {
		http.Error(w, "the backend's own", http.StatusInternalServerError)
		return
	}
	if r.URL.Path == "/events" {
		w.Header().Set("X-Accel-Buffering", "no") // or nginx waits for more
		io.WriteString(w, "data: first\n\n")
		http.NewResponseController(w).Flush()
		<-r.Context().Done()
		return
	}
	if r.Header.Get("Upgrade") == "websocket" {
		echo(w, r)
		return
	}
	json.NewEncoder(w).Encode(seen{r.Method, r.Header, int(n)})
}

// mint returns a token with this jti; pairs change its claims, and nil removes
// one.
func mint(t testing.TB, jti string, pairs ...any) string {
	t.Helper()
	claims := jwt.MapClaims{
		"iss": issuer, "sub": "alice", "sid": "session of " + jti, "jti": jti, "aud": "api",
		"iat": time.Now().Add(-time.Minute).Unix(), "exp": time.Now().Add(time.Hour).Unix(),
	}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] == nil {
			delete(claims, pairs[i].(string))
		} else {
			claims[pairs[i].(string)] = pairs[i+1]
		}
	}
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}
