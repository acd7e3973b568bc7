package kubernetes

import (
	"crypto/rand"
	"encoding/base64"
	"net"
	"net/http"
	"testing"
	"time"
)

// newKey returns 32 random bytes in base64.
func newKey() string {
	key := make([]byte, 32)
	rand.Read(key)
	return base64.StdEncoding.EncodeToString(key)
}

// startAPI applies a manifest of examples/replicas, and sends users to it.
func startAPI(n namespace, manifest string, lag time.Duration) (workload, *traffic) {
	n.step("first start")
	n.apply(manifest)

	api := workload{in: n, kind: "deployment", name: "api", port: "8000", check: "GET /me"}
	logIn := func(address string) string {
		status, token := send(address, "POST /login", "", "user="+rand.Text())
		if status != http.StatusOK {
			return ""
		}
		return token
	}
	return api, startTraffic(application{workloads: []workload{api}, logIn: logIn, logout: "POST /logout", lag: lag})
}

func TestReplicasInMemory(t *testing.T) {
	n := newNamespace(t)
	manifest := manifestWith(t, "replicas.yaml", buildReplica(t))
	n.createSecret("api", map[string]string{"jwt-secret": newKey(), "cluster-key": newKey(), "admin-token": newKey()})

	// The first pod can ask before its address is published. DNS then repeats "no such name" for 30 s.
	if addresses, err := net.LookupHost("api-gossip." + n.name + ".svc.cluster.local."); err == nil {
		t.Fatal("the seed exists already: ", addresses)
	}
	api, users := startAPI(n, manifest, spreadsWithin)

	api.roll()
	api.scale(5)
	api.scale(2)
	api.drain()
	users.audit()
}

func TestReplicasWithADatabase(t *testing.T) {
	n := newNamespace(t)
	db := startDatabase(t)
	n.createSecret("api", map[string]string{"jwt-secret": newKey(), "database-url": db.url, "admin-token": newKey()})
	api, users := startAPI(n, manifestWith(t, "database.yaml", buildReplica(t)), 0)

	api.roll()
	api.scale(5)
	users.interrupt(func() {
		api.scale(0)
		api.scale(2)
	})
	api.drain()
	db.rollDuringOutage(api, users)
	users.audit()
}
