package kubernetes

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
)

// TestSeveralServices rolls each service of examples/services. All of them must refuse the next request after a logout.
func TestSeveralServices(t *testing.T) {
	n := newSoleNamespace(t)
	db := startDatabase(t)
	password := rand.Text()
	private, public := newKeyPair(t)
	n.createSecret("services", map[string]string{
		"database-url": db.url,
		"password":     password,
		"private-key":  private,
		"public-key":   public,
	})
	n.apply(manifestWith(t, "services.yaml", buildService(t, "login"), buildService(t, "orders"), buildService(t, "chat")))

	login := workload{in: n, kind: "deployment", name: "login", port: "8000", check: "GET /auth/sessions"}
	orders := workload{in: n, kind: "deployment", name: "orders", port: "8000", check: "GET /orders"}
	chat := workload{in: n, kind: "deployment", name: "chat", port: "8000", check: "GET /me"}
	login.settle()
	key := launch.Run(t, exec.Command(buildServer(t, "current", root), "keys", "follower", "--database", db.url))
	n.createSecret("services-follower", map[string]string{"key": key})

	users := startTraffic(application{
		workloads: []workload{login, orders, chat},
		logIn:     func(address string) string { return logInWith(address, password) },
		logout:    "POST /auth/logout",
	})
	for _, service := range users.workloads {
		service.roll()
	}
	login.drain()
	users.interrupt(func() {
		login.scale(0)
		login.scale(2)
	})
}

// newKeyPair returns a key pair in PEM, as the manifest's comment creates it.
func newKeyPair(t *testing.T) (private, public string) {
	private = launch.Run(t, exec.Command("openssl", "genpkey", "-algorithm", "ed25519"))
	derive := exec.Command("openssl", "pkey", "-pubout")
	derive.Stdin = strings.NewReader(private)
	return private, launch.Run(t, derive)
}

// logInWith returns the access token of a new user, or "".
func logInWith(address, password string) string {
	var tokens struct {
		Access string `json:"access_token"`
	}
	status, body := send(address, "POST /login", "", "user="+rand.Text()+"&password="+password)
	if status != http.StatusOK || json.Unmarshal([]byte(body), &tokens) != nil {
		return ""
	}
	return tokens.Access
}
