package javascript_test

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
)

func TestOAuthClients(t *testing.T) {
	const page = "server/issue-tokens.md"
	p := newProject(t)

	secret := rand.Text() + rand.Text()
	hash := p.command(nil, launch.Rescind(t), "keys", "hash", "--for", "client")
	hash.Stdin = strings.NewReader(secret)
	p.write("keys/clients.yaml", fmt.Sprintf(`
- {id: shop, issue: true, secret-hash: %q}
- {id: orders-api, introspect: true, public-keys: %q}
`, launch.Run(t, hash), launch.Run(t, p.command(nil, "node", "client-key.js"))))

	launch.Run(t, p.command(nil, launch.Rescind(t), "keys", "generate", "--dir", "answers"))
	settings := p.recipe(page, "clients-file", "https://auth.example", p.rescind, "/etc/rescind", "keys")
	p.serve(settings, "--oauth.key-file", "answers/issuer.jwks", "--oauth.issuer", p.rescind)

	env := []string{"SECRET=" + secret, fmt.Sprint("AUTH_TIME=", time.Now().Unix())}
	login := launch.Run(t, p.command(env, "sh", "-ec", p.recipe(page, "/v1/sessions", "https://auth.example", p.rescind)))
	launch.Run(t, p.command([]string{"LOGIN=" + login}, "node", "clients.js"))
}

func TestGeneratedTypesCompile(t *testing.T) {
	p := newProject(t)
	p.serve("tokens: {issuers: keys/issuers.yaml}")
	p.write("openapi.json", newBrowser(t).expect(http.StatusOK, "GET", p.rescind+"/openapi.json", nil))

	types := launch.Run(t, p.command(nil, "node_modules/.bin/openapi-typescript", "openapi.json"))
	if strings.Contains(types, ": Record<string, never>") {
		t.Error(`an object can have no members; give it "additionalProperties": true`)
	}
	p.write("rescind.ts", types)
	launch.Run(t, p.command(nil, "node_modules/.bin/tsc", "--noEmit", "--strict", "--skipLibCheck", "typed.ts"))
}
