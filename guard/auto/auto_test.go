package auto

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/guard"
	"rescind/internal/network/embedded"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
	"rescind/internal/wiring/startup"
	"rescind/token"
)

const (
	withKey    = "RESCIND_CLUSTER_KEY=MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	adminToken = "an-admin-token-for-tests"
)

var (
	app   = guard.Config{Secret: []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1uXo5NiC0eTzWb"), Lifetime: 24 * time.Hour}
	quiet = slog.New(slog.DiscardHandler)
)

func TestMain(m *testing.M) {
	slog.SetDefault(quiet)
	fixtures.RunInParallel(16)
	m.Run()
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func mint(user string) string {
	claims := jwt.MapClaims{"sub": user, "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()}
	return must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(app.Secret))
}

// firstDeployment is the variable of a member whose tokens are older than its list.
func firstDeployment() string { return "RESCIND_STORE_EMPTY_UNTIL=" + fixtures.EmptyUntilText() }

// freeAddr returns a loopback address on which nothing listens.
func freeAddr() string { return must(proc.FreeAddr()) }

// natsURL starts a NATS server, with JetStream if storeDir is set, and returns the variable that names it.
func natsURL(t *testing.T, storeDir string) string {
	var server *embedded.Server
	var err error
	fixtures.Poll(func() bool { // A busy machine can exceed the timeout of the start.
		server, err = embedded.Start(embedded.Config{Listen: "127.0.0.1:0", StoreDir: storeDir, Logger: quiet})
		return err == nil
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Shutdown)
	return "RESCIND_NATS_URL=" + server.ClientURL()
}

// running is an open guard with its node and its log.
type running struct {
	*guard.Guard
	node startup.Node

	mu     sync.Mutex
	logged strings.Builder
}

func (r *running) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.logged.Write(p)
}

func (r *running) hasLogged(text string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Contains(r.logged.String(), text)
}

// stop closes the guard. A busy machine can exceed the timeout of Close, which stops the node nevertheless.
func (r *running) stop(t *testing.T) {
	if err := r.Guard.Close(); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}

func (r *running) expect(t *testing.T, raw string, want error) {
	t.Helper()
	if _, err := r.Check(t.Context(), raw); !errors.Is(err, want) {
		t.Errorf("the check returned %v, want %v", err, want)
	}
}

// await waits until the check of raw returns want.
func (r *running) await(t *testing.T, raw string, want error) {
	t.Helper()
	fixtures.Eventually(t, fmt.Sprint("the check returns ", want), func() bool {
		_, err := r.Check(t.Context(), raw)
		return errors.Is(err, want)
	})
}

// logOut ends a new token, and returns that token and one that is still good.
func (r *running) logOut(t *testing.T) (ended, good string) {
	t.Helper()
	ended, good = mint("ada"), mint("bob")
	r.expect(t, ended, nil)
	if err := fixtures.UntilConfirmed(func() error { return r.LogoutToken(t.Context(), ended) }); err != nil {
		t.Fatal(err)
	}
	return ended, good
}

func expectError(t *testing.T, err error, words ...string) {
	t.Helper()
	for _, want := range words {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error does not say %q: %v", want, err)
		}
	}
}

func TestMembersInMemory(t *testing.T) {
	t.Parallel()
	eachImport(t, testMembersInMemory)
}

func testMembersInMemory(t *testing.T, via entrance) {
	t.Parallel()
	for name, environs := range map[string]func(*testing.T) (first, second []string){
		"gossip": func(*testing.T) (first, second []string) {
			seed := freeAddr()
			join := "RESCIND_GOSSIP_JOIN=" + seed
			return []string{withKey, join, "RESCIND_GOSSIP_BIND=" + seed},
				[]string{withKey, join, "RESCIND_GOSSIP_BIND=127.0.0.1:0", "RESCIND_REVOCATIONS_ACK=local"}
		},
		"NATS": func(t *testing.T) (first, second []string) {
			both := []string{withKey, natsURL(t, "")}
			return both, both
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first, second := environs(t)
			a, b := via.start(t, first...), via.start(t, second...)
			if s := a.node.Status(); !s.InMemory || s.Name == b.node.Status().Name {
				t.Errorf("the first replica is %+v", s)
			}
			if gossips := a.node.GossipAddr() != ""; gossips != (name == "gossip") {
				t.Errorf("the gossip address is %q", a.node.GossipAddr())
			}
			ended, good := b.logOut(t)
			a.await(t, ended, rescind.ErrRevoked)
			b.stop(t)
			a.expect(t, ended, rescind.ErrRevoked)
			a.await(t, good, nil)

			a.stop(t)
			a = via.start(t, first...)
			a.expect(t, ended, rescind.ErrPredated)
			a.expect(t, mint("ada"), nil)
		})
	}
}

// onlyDisk returns the variables of a member that has a disk, and is the only one although it has a transport.
func onlyDisk(t *testing.T) []string {
	return []string{"RESCIND_DATA_DIR=" + t.TempDir(), "RESCIND_NODE_NAME=only", "RESCIND_CLUSTER_MEMBERS=only"}
}

func TestStoresSurviveATotalRestart(t *testing.T) {
	t.Parallel()
	const shortWait = "RESCIND_CLUSTER_JOIN_TIMEOUT=100ms"
	for name, environ := range map[string][]string{
		"jetstream": {withKey, natsURL(t, t.TempDir()), "RESCIND_STORE_KIND=jetstream", shortWait},
		"disk":      append(onlyDisk(t), withKey, natsURL(t, ""), shortWait),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := start(t, environ...)
			ended, good := r.logOut(t)
			r.stop(t)
			r = start(t, environ...)
			r.expect(t, ended, rescind.ErrRevoked)
			r.expect(t, good, nil)
		})
	}
}

func TestFollower(t *testing.T) {
	t.Parallel()
	addr := freeAddr()
	parent := start(t, withKey, alone, "RESCIND_DATA_DIR="+t.TempDir(), "RESCIND_FOLLOW_LISTEN="+addr)
	follows := []string{withKey, "RESCIND_CLUSTER_FOLLOW=" + addr}
	r := start(t, follows...)
	ended, good := r.logOut(t)
	parent.expect(t, ended, rescind.ErrRevoked)
	r.expect(t, good, nil)
	if r.node.Status().Follows == nil {
		t.Error("the replica is no follower")
	}

	longer := app
	longer.Lifetime *= 2
	expectError(t, openWith(t.Context(), longer, follows...), "Lifetime is 48h", "Config.Lifetime where auto.Open")
}

const alone = "RESCIND_CLUSTER_ALONE=true"

func TestAlone(t *testing.T) { eachImport(t, testAlone) }

func testAlone(t *testing.T, via entrance) {
	synctest.Test(t, func(t *testing.T) {
		r := via.start(t, alone, "RESCIND_GOSSIP_JOIN=", "RESCIND_TOKENS_MAX_LIFETIME=24h")
		ended, _ := r.logOut(t)
		r.expect(t, ended, rescind.ErrRevoked)
		if r.hasLogged("alone") || !r.node.Status().InMemory {
			t.Error("the replica warns, or is not in memory")
		}
		if got := nodeapi.Adapt(r.node).MaxLifetime(); got != app.Lifetime {
			t.Errorf("the maximum token lifetime is %v", got)
		}

		existing := mint("bob")
		time.Sleep(time.Minute)
		via.start(t, alone).expect(t, existing, rescind.ErrPredated)
	})
}

func TestFirstDeployment(t *testing.T) {
	t.Parallel()
	eachImport(t, testFirstDeployment)
}

func testFirstDeployment(t *testing.T, via entrance) {
	t.Parallel()
	claims := jwt.MapClaims{"sub": "ada", "iat": time.Now().Unix() - 600, "exp": time.Now().Unix() + 600}
	existing := must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(app.Secret))
	until := "RESCIND_STORE_EMPTY_UNTIL=" + time.Now().Add(time.Hour).Format(time.RFC3339)
	via.start(t, alone, until).expect(t, existing, nil)
}

func TestAloneByAccident(t *testing.T) {
	eachImport(t, func(t *testing.T, via entrance) {
		onDisk := viaAuto.openWith(t.Context(), app, withKey, "RESCIND_DATA_DIR="+t.TempDir())
		for _, err := range []error{onDisk, via.openWith(t.Context(), app), via.openWith(t.Context(), app, withKey)} {
			expectError(t, err, "guard.Config.DB", "RESCIND_GOSSIP_JOIN", alone)
		}
	})
}

func TestBadSettings(t *testing.T) {
	t.Parallel()
	eachImport(t, testBadSettings)
}

func testBadSettings(t *testing.T, via entrance) {
	t.Parallel()
	busy := must(net.Listen("tcp", "127.0.0.1:0"))
	defer busy.Close()
	_, inUse := net.Listen("tcp", busy.Addr().String()) // Each system has its own words.
	expand := strings.NewReplacer("$KEY", withKey, "$BUSY", busy.Addr().String())
	for _, c := range []struct{ environ, variable, cure string }{
		{"RESCIND_GOSSIP_JOIN=$BUSY", "RESCIND_GOSSIP_JOIN", "RESCIND_CLUSTER_KEY"},
		{"RESCIND_NATS_URL=nats://$BUSY", "RESCIND_NATS_URL", "RESCIND_CLUSTER_KEY"},
		{"RESCIND_CLUSTER_KEY=short", "RESCIND_CLUSTER_KEY", "32 random bytes"},
		{"RESCIND_CLUSTER_BOOTSTRAP=true", "RESCIND_CLUSTER_BOOTSTRAP", "remove it"},
		{"RESCIND_CHECKS_TOKEN_HEADERS=X-Token", "RESCIND_CHECKS_TOKEN_HEADERS", "TokenFrom"},
		{"RESCIND_HTTP_ADDR=127.0.0.1:0", "RESCIND_HTTP_ADDR", "RESCIND_ADMIN_ADDR"},
		{"RESCIND_NATS_EMBEDDED=127.0.0.1:0", "RESCIND_NATS_EMBEDDED", "RESCIND_NATS_URL"},
		{"RESCIND_LOG_LEVEL=debug", "RESCIND_LOG_LEVEL", "slog.Default"},
		{alone + " RESCIND_TOKENS_MAX_LIFETIME=1h", "RESCIND_TOKENS_MAX_LIFETIME", "guard.Config.Lifetime"},
		{"$KEY RESCIND_GOSSIP_JOIN=$BUSY RESCIND_GOSSIP_BIND=$BUSY", "RESCIND_GOSSIP_BIND", inUse.Error()},
	} {
		expectError(t, via.openWith(t.Context(), app, strings.Fields(expand.Replace(c.environ))...), c.variable, c.cure)
	}
}

func TestMisspeltVariable(t *testing.T) { eachImport(t, testMisspeltVariable) }

func testMisspeltVariable(t *testing.T, via entrance) {
	t.Setenv("RESCIND_GOSIP_JOIN", "127.0.0.1:1")
	_, err := via(t.Context(), app)
	expectError(t, err, "RESCIND_GOSIP_JOIN", "did you mean RESCIND_GOSSIP_JOIN")
}

func TestBadSettingsOfStoresFollowersAndTheAdminAPI(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	busy := must(net.Listen("tcp", "127.0.0.1:0"))
	defer busy.Close()
	expand := strings.NewReplacer("$KEY", withKey, "$DIR", dir, "$BUSY", busy.Addr().String())
	for _, c := range []struct{ environ, variable, cure string }{
		{"RESCIND_STORE_KIND=memory RESCIND_DATA_DIR=$DIR", "RESCIND_DATA_DIR", "RESCIND_STORE_KIND"},
		{"$KEY RESCIND_NATS_URL=nats://$BUSY RESCIND_STORE_KIND=jetstream RESCIND_DATA_DIR=$DIR",
			"RESCIND_DATA_DIR", "RESCIND_STORE_KIND"},
		{"RESCIND_STORE_KIND=jetstream", "RESCIND_STORE_KIND", "set RESCIND_NATS_URL"},
		{alone + " RESCIND_TOKENS_CACHE_SIZE=256MiB", "RESCIND_TOKENS_CACHE_SIZE", "a number from 1 to 10000000"},
		{"RESCIND_STORE_KIND=disk", "RESCIND_STORE_KIND", "set RESCIND_DATA_DIR"},
		{"RESCIND_DATA_DIR=$DIR RESCIND_STORE_STREAM=s", "RESCIND_STORE_STREAM", "jetstream"},
		{"RESCIND_CLUSTER_FOLLOW=$BUSY RESCIND_DATA_DIR=$DIR", "RESCIND_DATA_DIR", "RESCIND_CLUSTER_FOLLOW"},
		{"RESCIND_CLUSTER_FOLLOW=$BUSY RESCIND_REVOCATIONS_MAX=5", "RESCIND_REVOCATIONS_MAX", "on the members"},
		{"RESCIND_CLUSTER_FOLLOW=$BUSY RESCIND_CLUSTER_ALONE=true", "RESCIND_CLUSTER_ALONE", "remove it"},
		{"RESCIND_ADMIN_TOKEN_FILE=$DIR", "RESCIND_ADMIN_TOKEN_FILE", "set RESCIND_ADMIN_ADDR"},
		{alone + " RESCIND_ADMIN_ADDR=127.0.0.1:0 RESCIND_ADMIN_TOKEN_FILE=$DIR",
			"RESCIND_ADMIN_TOKEN_FILE", "can be read"},
		{alone + " RESCIND_ADMIN_ADDR=$BUSY", "RESCIND_ADMIN_ADDR", "its own port"},
	} {
		expectError(t, openWith(t.Context(), app, strings.Fields(expand.Replace(c.environ))...), c.variable, c.cure)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("bad settings have created a data directory")
	}
}

func TestBadConfigStartsNoNode(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	t.Setenv("RESCIND_DATA_DIR", dir)
	t.Setenv("RESCIND_CLUSTER_ALONE", "true")
	for field, cfg := range map[string]guard.Config{
		"Config.Lifetime": {Secret: app.Secret},
		"Config.Secret":   {Secret: []byte("short"), Lifetime: time.Hour},
		"Config.Issuer":   {Issuer: token.TrustedIssuer{Issuer: "a", JWKSFile: dir}, Lifetime: time.Hour},
	} {
		_, err := Open(t.Context(), cfg)
		expectError(t, err, field)
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("a node has started")
	}
}

// ask returns the status and the body of an administrator's request, or 0 if nobody answers.
func ask(method, url, body string) (int, string) {
	r := must(http.NewRequest(method, url, strings.NewReader(body)))
	r.Header.Set("Authorization", "Bearer "+adminToken)
	r.Header.Set("Content-Type", "application/json")
	r.Close = true
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	return answer.StatusCode, string(must(io.ReadAll(answer.Body)))
}

func TestAdminAPI(t *testing.T) {
	t.Parallel()
	addr, tokenFile := freeAddr(), filepath.Join(t.TempDir(), "admin.token")
	fixtures.ReplaceFile(t, tokenFile, adminToken)
	r := start(t, alone, "RESCIND_ADMIN_ADDR="+addr, "RESCIND_ADMIN_TOKEN_FILE="+tokenFile)
	ada, bob := mint("ada"), mint("bob")
	for _, c := range []struct {
		method, path, body string
		want               int
	}{
		{"POST", "/v1/revocations?timeout=1m", `{"scope": "sub", "id": "ada"}`, 201},
		{"POST", "/v1/revocations?timeout=1m", fmt.Sprintf(`{"token": %q}`, bob), 201},
		{"GET", "/v1/cluster", "", 200},
		{"GET", "/metrics", "", 200},
		{"GET", "/dashboard/check", "", 200},
		{"GET", "/v1/check", "", 401},
		{"DELETE", "/v1/session", "", 404},
	} {
		if got, body := ask(c.method, "http://"+addr+c.path, c.body); got != c.want {
			t.Errorf("%s %s: %d %.300s", c.method, c.path, got, body)
		}
	}
	r.expect(t, ada, rescind.ErrRevoked)
	r.expect(t, bob, rescind.ErrRevoked)

	r.stop(t)
	must(net.Listen("tcp", addr)).Close()
	if r.node.Check(rescind.Token{}) != rescind.Unknown {
		t.Error("the node is still open")
	}
}

// While Open waits, the admin API says why. When the context ends, the error says so too, and nothing stays open.
func TestContextEndsTheWait(t *testing.T) {
	t.Parallel()
	addr := freeAddr()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error, 1)
	go func() {
		result <- openWith(ctx, app, withKey, "RESCIND_NATS_URL=nats://"+freeAddr(), "RESCIND_ADMIN_ADDR="+addr)
	}()
	fixtures.Eventually(t, "the replica reports that NATS is away", func() bool {
		status, body := ask("GET", "http://"+addr+"/readyz", "")
		return status == http.StatusServiceUnavailable && strings.Contains(body, "NATS")
	})
	cancel()
	err := <-result
	if expectError(t, err, "NATS"); !errors.Is(err, context.Canceled) {
		t.Errorf("Open returned %v", err)
	}
	must(net.Listen("tcp", addr)).Close()
}
