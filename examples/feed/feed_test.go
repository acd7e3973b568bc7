// Package feed_test runs the reader in Python beside real nodes.
package feed_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/follow/stream"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/fixtures"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

const python = "/usr/bin/python3" // where Debian's packages are

// reader is a program that holds the revocations by rescind_feed.py.
type reader struct {
	t   *testing.T
	in  io.Writer
	out *bufio.Scanner
}

const program = `
import json, sys
from rescind_feed import Feed
feed = Feed(sys.argv[2:], sys.argv[1], sessions=["own"])
feed.start()
if not feed.ready.wait(60): sys.exit(feed.trouble)
for line in sys.stdin:
    print(json.dumps([feed.refuses_token(line.strip()), feed.staleness()]), flush=True)
`

func needPython(t *testing.T) {
	t.Helper()
	if out, err := exec.Command(python, "-c", "import cryptography").CombinedOutput(); err != nil {
		t.Skipf("%s has no package cryptography: %v\n%.200s", python, err, out)
	}
}

// TestDigestsInPython: the reader makes the digests that are published.
func TestDigestsInPython(t *testing.T) {
	needPython(t)
	out, err := exec.CommandContext(t.Context(), python, "-B", "-c", `
import json
from rescind_feed import Digests
published = json.load(open("../../docs/reference/digests.json"))
digests = Digests(bytes.fromhex(published["key"]))
for d in published["digests"]:
    value = d["id"] or d["issuer"]
    assert digests.of(d["scope"], d["issuer"], value).hex() == d["digest"], d
`).CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestReaderThatKnowsNothing: it says so until it has read everything, and asks ever more seldom where
// nobody answers.
func TestReaderThatKnowsNothing(t *testing.T) {
	needPython(t)
	out, err := exec.CommandContext(t.Context(), python, "-B", "-c", `
import base64, random, sys, tempfile
import rescind_feed
with tempfile.NamedTemporaryFile("w") as key:
    key.write("rescind-follower:" + base64.b64encode(bytes(96)).decode())
    key.flush()
    feed = rescind_feed.Feed(["http://127.0.0.1:1"], key.name)
try:
    token = "`+unsigned(map[string]any{}, map[string]any{"iss": "i", "jti": "a"})+`"
    sys.exit(f"it knows that a token is revoked or not: {feed.refuses_token(token)}")
except rescind_feed.NotReady:
    pass
pauses = []
class Stop:
    def wait(self, pause):
        pauses.append(pause)
        return len(pauses) > 10
feed._stop, random.uniform = Stop(), lambda least, most: most / 2
feed._run()
assert pauses[-1] == 5, pauses
`).CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func startReader(t *testing.T, key string, nodes ...string) *reader {
	t.Helper()
	needPython(t)
	file := filepath.Join(t.TempDir(), "follower.key")
	if err := os.WriteFile(file, []byte(key+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), python, append([]string{"-B", "-c", program, file}, nodes...)...)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		cmd.Wait()
	})
	return &reader{t, in, bufio.NewScanner(out)}
}

// unsigned returns a token without a signature, which the reader does not look at.
func unsigned(header, claims map[string]any) string {
	text, err := (&jwt.Token{Header: header, Claims: jwt.MapClaims(claims)}).SigningString()
	if err != nil {
		panic(err)
	}
	return text + "."
}

// ask returns whether the reader refuses a token, and how many seconds it may be behind.
func (r *reader) ask(header, claims map[string]any) (refuses bool, staleness float64) {
	r.t.Helper()
	if _, err := fmt.Fprintln(r.in, unsigned(header, claims)); err != nil {
		r.t.Fatal(err)
	}
	if !r.out.Scan() {
		r.t.Fatal("the reader has ended")
	}
	if err := json.Unmarshal(r.out.Bytes(), &[]any{&refuses, &staleness}); err != nil {
		r.t.Fatalf("the reader says %q: %v", r.out.Text(), err)
	}
	return refuses, staleness
}

// TestReaderInPython: it refuses what was revoked before and after its start, by each
// scope, from its own memory, says how far it is behind, and goes on at another node.
func TestReaderInPython(t *testing.T) {
	const iss = "https://login.example/with-a-name-that-takes-more-than-one-block"
	key := []byte(strings.Repeat("k", 32))
	var nodes []*cluster.Node
	var servers []*httptest.Server
	var urls, seeds []string
	for range 2 {
		n, err := cluster.Open(t.Context(), cluster.Config{
			Drivers: drivers.All,
			DataDir: t.TempDir(), Cluster: "shop", Key: key, Gossip: &cluster.Gossip{Bind: "127.0.0.1:0", Join: seeds},
			Followers: &cluster.Followers{Listen: "127.0.0.1:0"}, ServeStale: true,
			EmptyUntil: fixtures.EmptyUntil(),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{Checker: n})
		if err != nil {
			t.Fatal(err)
		}
		defer verifier.Close()
		api, err := httpapi.New(httpapi.Config{Node: n, Verifier: verifier})
		if err != nil {
			t.Fatal(err)
		}
		server := httptest.NewServer(api.Handler())
		defer server.Close()
		nodes, seeds = append(nodes, n), append(seeds, n.GossipAddr())
		servers, urls = append(servers, server), append(urls, server.URL)
	}
	claims := map[string]any{
		"iss":       iss,
		"jti":       "t",
		"sid":       "a session of 28 characters..",
		"sub":       "ada",
		"client_id": "shop",
		"iat":       time.Now().Unix() - 60,
	}
	header := map[string]any{"kid": "key 1"}
	revoke := func(n *cluster.Node, scope rescind.Scope, id string) {
		t.Helper()
		r := rescind.Revocation{Key: rescind.Key{Scope: scope, Issuer: iss, ID: id}}
		if _, err := n.Revoke(t.Context(), r, rescind.AckAll); err != nil {
			t.Fatal(err)
		}
	}
	revoke(nodes[0], rescind.ScopeJTI, "before")
	r := startReader(t, stream.DeriveKeys(key, "shop").FollowerText(), urls...)
	if refuses, _ := r.ask(header, map[string]any{"iss": iss, "jti": "before"}); !refuses {
		t.Error("it does not refuse what was revoked before it was started")
	}
	for days, want := range map[int64]bool{30: false, 31: true} {
		now := time.Now().Unix()
		long := map[string]any{"iss": iss, "jti": "long", "iat": now, "exp": now + days*24*3600}
		if refuses, _ := r.ask(header, long); refuses != want {
			t.Errorf("it refuses a token that lives %d days: %v", days, refuses)
		}
	}
	endsSessions(t, r, nodes[0])
	for i, scope := range rescind.Scopes() {
		own := map[string]any{"iss": iss, "jti": "another", "iat": claims["iat"]}
		kid := map[string]any{}
		id, _ := claims[scope.String()].(string)
		switch scope {
		case rescind.ScopeKID:
			id = "key 1"
			kid["kid"] = id
		case rescind.ScopeIss:
			id = ""
		default:
			own[scope.String()] = id
		}
		if refuses, _ := r.ask(kid, own); refuses {
			t.Errorf("it refuses %v before anybody has revoked it", own)
		}
		if i == 3 {
			servers[0].Close() // the reader has to go on at the other node
		}
		revoke(nodes[i%2], scope, id)
		awaitRefusal(t, r, kid, own)
	}
	if _, staleness := r.ask(header, claims); staleness <= 0 || staleness > 10 {
		t.Errorf("it says that it is %v s behind", staleness)
	}
}

func awaitRefusal(t *testing.T, r *reader, header, claims map[string]any) {
	t.Helper()
	fixtures.Eventually(t, fmt.Sprint("the reader refuses ", claims), func() bool {
		refuses, _ := r.ask(header, claims)
		return refuses
	})
}

// endsSessions: the reader knows the further names of sessions that Rescind issues.
func endsSessions(t *testing.T, r *reader, node *cluster.Node) {
	keys, _ := signing.Generate()
	own, _ := issuer.New(issuer.Config{Issuer: "own", Keys: keys, Checker: node, Revoker: node})
	login := func(subject string, only issuer.Only) issuer.Pair {
		pair, err := own.Login(t.Context(), subject, issuer.LoginOptions{ClientID: "app", Only: only})
		if err != nil {
			t.Fatal(err)
		}
		return pair
	}
	refuses := func(p issuer.Pair) bool {
		parsed, _, _ := jwt.NewParser().ParseUnverified(p.AccessToken, jwt.MapClaims{})
		refuses, _ := r.ask(parsed.Header, parsed.Claims.(jwt.MapClaims))
		return refuses
	}
	first, second := login("bob", issuer.OnePerClient), login("bob", issuer.OnePerClient)
	other, kept := login("ada", issuer.AnyNumber), login("ada", issuer.AnyNumber)
	own.PasswordChangedExcept(t.Context(), "ada", kept.SessionID, time.Time{}, rescind.AckLocal)
	fixtures.Eventually(t, "the ended sessions are refused", func() bool { return refuses(first) && refuses(other) })
	if refuses(second) || refuses(kept) {
		t.Error("a session that goes on is refused")
	}
}
