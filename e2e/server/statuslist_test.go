package server

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
)

// TestStatusLists runs two services that know nothing of each other but a list:
// one publishes it for an issuer, the other checks the issuer's tokens by it.
func TestStatusLists(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	home := launch.FreeAddr(t)
	away := launch.FreeAddr(t)
	base := "http://" + home
	const secret = "a secret of at least thirty-two bytes"
	w.write("secret", secret)
	w.write("home.yaml", "- {issuer: shop, hs256-secret-file: secret, publish-status: shop}\n")
	w.write("away.yaml", fmt.Sprintf("- {issuer: shop, hs256-secret-file: secret, status-lists: '%s/statuslists/', "+
		"status-jwks-url: '%[1]s/.well-known/jwks.json'}\n", base))
	if w.checkConfig("--tokens.issuers", "home.yaml", onDisk, alone).Code == 0 {
		t.Error("a list without keys to sign it is accepted")
	}
	w.serve(home, "--data.dir", "home", alone, "--tokens.issuers", "home.yaml",
		"--oauth.issuer", base, "--oauth.key-file", "oauth.jwks", "--oauth.status-list-ttl", "1s")
	w.serve(away, "--data.dir", "away", alone, "--tokens.issuers", "away.yaml")

	mint := func(index int) string {
		raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
			"iss": "shop", "sub": "ada", "sid": fmt.Sprint("s", index), "jti": fmt.Sprint("t", index),
			"iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(),
			"status": map[string]any{"status_list": map[string]any{"idx": index, "uri": base + "/statuslists/shop"}},
		}).SignedString([]byte(secret))
		launch.Must(t, err)
		return raw
	}
	revoked := mint(131071)
	other := mint(0)
	awaitCheck(t, http.StatusOK, revoked, home, away)
	awaitCheck(t, http.StatusOK, other, home, away)

	if got := send(t, home, "DELETE /v1/session"+site.Patiently, revoked); got.Status != http.StatusOK {
		t.Fatalf("the logout gets %d %s", got.Status, got.Body)
	}
	if got := check(t, home, revoked); got != http.StatusUnauthorized {
		t.Errorf("the token gets %d where it was revoked", got)
	}
	awaitCheck(t, http.StatusUnauthorized, revoked, away)
	if got := check(t, away, other); got != http.StatusOK {
		t.Errorf("the other token gets %d", got)
	}
}
