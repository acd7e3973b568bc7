package feed_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

// judged is a token with the guard's verdict.
type judged struct {
	Token   string
	Refused bool
	Exact   bool // The reader must agree. Otherwise it may also refuse a token that the guard accepts.
}

var userShapes = []jwt.MapClaims{
	{}, {"sub": "7"}, {"sub": "8"}, {"user_id": 7}, {"user_id": 8}, {"username": "ada"}, {"email": "a@b"},
	{"data": jwt.MapClaims{"id": 7}}, {"sub": "x", "user_id": 7}, {"sub": "x", "user_id": 8}, {"sub": "x"},
	{"sub": "x", "uid": 7, "username": "ada"}, {"sub": "7", "UserId": 7}, {"uid": 0, "user": "ada"},
}

// TestReaderNeverAcceptsMoreThanNodes logs out a token of each shape, and then asks about all tokens with its jti.
func TestReaderNeverAcceptsMoreThanNodes(t *testing.T) {
	needPython(t)
	key, quiet := bytes.Repeat([]byte("k"), 32), slog.New(slog.DiscardHandler)
	node, err := cluster.Open(t.Context(), cluster.Config{
		Drivers: drivers.All,
		DataDir: t.TempDir(), Cluster: "logouts", Key: key, Logger: quiet,
		Followers:  &cluster.Followers{Listen: "127.0.0.1:0"},
		EmptyUntil: fixtures.EmptyUntil(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	var tokens []judged
	userClaims := map[string]string{} // by issuer
	for _, userClaim := range []string{"", "uid"} {
		for _, jti := range []string{"shared", "7"} {
			for ended := range 2 * len(userShapes) {
				issuer := fmt.Sprint("issuer ", len(userClaims))
				userClaims[issuer] = userClaim
				tokens = append(tokens, logOutOne(t, node, issuer, userClaim, jti, ended)...)
			}
		}
	}

	verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{Checker: node})
	if err != nil {
		t.Fatal(err)
	}
	defer verifier.Close()
	api, err := httpapi.New(httpapi.Config{Node: node, Verifier: verifier})
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(api.Handler())
	defer server.Close()
	keyFile := filepath.Join(t.TempDir(), "follower.key")
	if err := os.WriteFile(keyFile, []byte(stream.DeriveKeys(key, "logouts").FollowerText()), 0o600); err != nil {
		t.Fatal(err)
	}
	input, _ := json.Marshal([]any{userClaims, tokens})
	cmd := exec.CommandContext(t.Context(), python, "-B", "-c", `
import base64, json, sys
from rescind_feed import Feed, Issuer
claims, tokens = json.load(sys.stdin)
feed = Feed([sys.argv[2]], sys.argv[1],
            issuers=[Issuer(name, subject_claim=claim, lenient_claims=True) for name, claim in claims.items()])
feed.start()
if not feed.ready.wait(60): sys.exit(feed.trouble)
wrong = [t for t in tokens if (t["Refused"] or t["Exact"]) and feed.refuses_token(t["Token"]) != t["Refused"]]
for t in wrong[:10]:
    print("want refused:", t["Refused"], base64.urlsafe_b64decode(t["Token"].split(".")[1] + "=="))
sys.exit(f"{len(wrong)} of {len(tokens)} answers are wrong" if wrong else None)
`, keyFile, server.URL)
	cmd.Stdin = bytes.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// logOutOne mints an access and a refresh token of each shape, and logs out the one with the index ended.
func logOutOne(t *testing.T, node *cluster.Node, issuer, userClaim, jti string, ended int) (tokens []judged) {
	secret := []byte("Zr8Kq2Vb6Nx1Ld5Tf9Hs3Wc7Jm0Gp4Ye")
	declared := map[string]string{"RESCIND_TOKENS_CHANGE_UNTIL": time.Now().Add(time.Hour).Format(time.RFC3339)}
	g, err := guard.New(t.Context(), node, guard.Config{
		Secret: secret, Lifetime: time.Hour, UserClaim: userClaim, Issuer: token.TrustedIssuer{Issuer: issuer},
		Logger: slog.New(slog.DiscardHandler), AllowMissing: []string{"sub", "sid"},
		Getenv: func(name string) string { return declared[name] }, // Each issuer is new to the list.
	})
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	now := time.Now().Unix()
	for _, shape := range userShapes {
		for _, kind := range []string{"access", "refresh"} {
			claims := jwt.MapClaims{"iss": issuer, "jti": jti, "iat": now - 10, "exp": now + 3000, "token_type": kind}
			maps.Copy(claims, shape)
			raw, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
			tokens = append(tokens, judged{Token: raw, Exact: kind == "access" || len(jti) > 1})
		}
	}
	if err := g.LogoutToken(t.Context(), tokens[ended].Token); err != nil {
		t.Fatal(err)
	}
	for i := range tokens {
		check := g.Check
		if i%2 == 1 {
			check = g.CheckRefresh
		}
		_, err := check(t.Context(), tokens[i].Token)
		tokens[i].Refused = err != nil
	}
	return tokens
}
