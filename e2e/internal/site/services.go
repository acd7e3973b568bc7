package site

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
)

// Password is the password of every user of LoginService.
const Password = "a-password-for-tests-only"

// These are the programs of examples/services. LoginService needs a Database. Its tokens come from the route
// POST /login, and not from Node.LogIn. The other two programs are followers.
var (
	LoginService = Program{
		build: func(t testing.TB) string { return launch.Service(t, "login") },
		env: func(n *Node) []string {
			private, _ := n.Site.keyPair()
			database := n.Site.Database.NodeURL
			return append(serviceEnv(n), "PRIVATE_KEY="+private, "PASSWORD="+Password, "DATABASE_URL="+database)
		},
		check:  "GET /me",
		logout: "POST /auth/logout",
		ready:  "GET /ready",
	}
	OrdersService = followingService("orders", "GET /orders")
	ChatService   = followingService("chat", "GET /me")
)

func followingService(name, check string) Program {
	return Program{
		build:   func(t testing.TB) string { return launch.Service(t, name) },
		env:     serviceEnv,
		check:   check,
		ready:   "GET /ready",
		follows: true,
	}
}

func serviceEnv(n *Node) []string {
	_, public := n.Site.keyPair()
	return []string{"LISTEN_ADDR=" + n.Addr(), "PUBLIC_KEY=" + public, "RESCIND_NODE_NAME=" + n.Name}
}

// keyPair derives an Ed25519 key from the site's secret, and returns its halves in PEM.
func (s *Site) keyPair() (private, public string) {
	seed := sha256.Sum256([]byte(s.Secret))
	key := ed25519.NewKeyFromSeed(seed[:])
	privateDER, err := x509.MarshalPKCS8PrivateKey(key)
	s.Must(err)
	publicDER, err := x509.MarshalPKIXPublicKey(key.Public())
	s.Must(err)

	private = string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: privateDER}))
	public = string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: publicDER}))
	return private, public
}
