package kubernetes

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/sqltest"
)

// servicePort is where the pods of services.yaml serve HTTP.
const servicePort = "8000"

// shop is deploy/kubernetes/services.yaml, with its database.
type shop struct {
	namespace
	db                  database
	password            string
	login, orders, chat workload
}

func startShop(n namespace, kind sqltest.Kind, image string) shop {
	rescind := buildServer(n.t, "current", root)
	s := shop{namespace: n, db: startDatabaseOf(n.t, kind), password: rand.Text()}
	s.login = workload{in: n, kind: "deployment", name: "login", port: servicePort, check: "GET /auth/sessions"}
	s.orders = workload{in: n, kind: "deployment", name: "orders", port: servicePort, check: "GET /orders"}
	s.chat = workload{in: n, kind: "deployment", name: "chat", port: servicePort, check: "GET /me"}

	private, public := newKeyPair(n.t)
	n.createSecret("services", map[string]string{
		"database-url": s.db.url,
		"password":     s.password,
		"private-key":  private,
		"public-key":   public,
	})
	n.apply(manifestOf(n.t, "services.yaml", image))
	s.login.settle()

	key := launch.Run(n.t, exec.Command(rescind, "keys", "follower", "--database", s.db.url))
	n.createSecret("services-follower", map[string]string{"key": key})
	return s
}

// startTraffic lets users log in and out at the login service, and checks their tokens at the workloads.
func (s shop) startTraffic(workloads ...workload) *traffic {
	return startTraffic(application{
		workloads: workloads,
		loginAt:   s.login.address(),
		logIn:     func(address string) string { return logInWith(address, s.password) },
		logout:    "POST /auth/logout",
	})
}

// TestSeveralServices rolls each service of examples/services. All of them must refuse the next request after a logout.
func TestSeveralServices(t *testing.T) {
	s := startShop(newSoleNamespace(t), sqltest.Postgres, importServices(t, "current", root))
	users := s.startTraffic(s.login, s.orders, s.chat)
	for _, service := range users.workloads {
		service.roll()
	}
	s.login.drain()
	users.interrupt(func() {
		s.login.scale(0)
		s.login.scale(2)
	})

	// The judge accepts no 503, so the last of these rollouts shows that strict followers keep their leases.
	for _, service := range []workload{s.orders, s.chat, s.login} {
		s.step("strict checks for " + service.name)
		s.kubectl("set", "env", service.String(), "RESCIND_CHECKS_ON_STALE=strict")
		service.settle()
	}
	users.audit()
}

// TestServicesFromTheLastRelease upgrades examples/services, and rolls it back. The login service goes first both
// times, so that each release follows the other.
func TestServicesFromTheLastRelease(t *testing.T) {
	n := newSoleNamespace(t)
	if *previous == "" {
		t.Skip("it needs -previous")
	}
	old := importServices(t, "previous", *previous)
	current := importServices(t, "current", root)
	s := startShop(n, sqltest.Postgres, old)
	users := s.startTraffic(s.login, s.orders, s.chat)

	for _, image := range []string{current, old} {
		for _, service := range users.workloads {
			s.step(image + " for " + service.name)
			s.kubectl("set", "image", service.String(), service.name+"="+image)
			service.settle()
		}
		users.audit()
	}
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
