package site

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/api"
	"rescind/cmd/node/e2e/internal/launch"
)

// These values apply to the nodes that run Server.
const (
	Issuer     = "https://login.rescind.invalid" // The site signs its tokens as this issuer.
	Audience   = "site"                          // Logout tokens and security events must have this audience.
	AdminToken = "an-admin-token-for-tests-only" // #nosec G101 -- only tests use this token
)

// Program is what a node runs. Use the zero value if the test starts its own processes.
type Program struct {
	// Path may be set to another build of the same program, such as that of an earlier release.
	Path string

	build func(testing.TB) string // build provides the program if Path is empty.
	args  []string
	env   func(*Node) []string // env tells the program where to listen, and which tokens to trust.

	// Each route is a method and a path. A program without a login gets tokens that the site signs. A program without
	// a route for readiness listens only once it is ready.
	login, check, logout, ready string

	lifetime time.Duration // The program accepts no token that lives longer. The default is Lifetime.

	needsIssuer bool // The program accepts only tokens of Issuer.
	usesDNS     bool // The program sends its DNS queries to the site's server.
	follows     bool // The program can only be a follower, and has no settings for gossip.
	measures    bool // The program listens on a Unix socket, and answers with an api.Reply.
}

// Hello is examples/hello. It keeps its logouts in memory, and reads the RESCIND_* variables.
var Hello = Program{
	build: buildHello,
	env: func(n *Node) []string {
		dns := n.Site.DNS
		return []string{
			"ADDR=" + n.Addr(), "JWT_SECRET=" + n.Site.Secret, "TEST_DNS_SERVER=" + net.JoinHostPort(dns.IP, dns.Port),
		}
	},
	login:    "POST /login",
	check:    "GET /hello",
	logout:   "POST /logout",
	lifetime: time.Hour,
	usesDNS:  true,
}

// buildHello builds the example with package auto, because scenarios give its replicas a store or an admin API.
func buildHello(t testing.TB) string {
	source, err := os.ReadFile("../../examples/hello/main.go")
	launch.Must(t, err)
	withAuto := filepath.Join(t.TempDir(), "main.go")
	// #nosec G703 -- the test has created the directory
	launch.Must(t, os.WriteFile(withAuto, bytes.ReplaceAll(source, []byte("gossipguard"), []byte("auto")), 0o600))
	return launch.BuildFiles(t, "hello", withAuto, "../internal/site/testdata/resolver.go")
}

// PlainHello returns Hello as the README shows it, with package gossipguard.
func PlainHello() Program {
	plain := Hello
	plain.build = func(t testing.TB) string {
		return launch.BuildFiles(t, "plain-hello", "../../examples/hello/main.go", "../internal/site/testdata/resolver.go")
	}
	return plain
}

// API is an embedded guard that can use a database. It measures its own waits, and states its staleness with each
// answer. Node.API holds its settings.
var API = Program{
	build: func(t testing.TB) string { return launch.Build(t, "api", "rescind/cmd/node/e2e/internal/api/program") },
	env: func(n *Node) []string {
		settings := n.API
		settings.Socket = n.socket
		encoded, err := json.Marshal(settings)
		n.Site.Must(err)
		return []string{api.Variable + "=" + string(encoded), "RESCIND_NODE_NAME=" + n.Name}
	},
	check:    "POST /hello",
	logout:   "POST /logout",
	measures: true,
}

// Server is "rescind serve". Without a database, a node has a data directory that outlasts its restarts.
var Server = Program{
	build:       launch.Rescind,
	args:        []string{"serve"},
	env:         serverEnv,
	check:       "GET /v1/check",
	logout:      "DELETE /v1/session",
	ready:       "GET /readyz",
	needsIssuer: true,
}

func serverEnv(n *Node) []string {
	write := func(name, content string) string {
		path := filepath.Join(n.Dir, name)
		n.Site.Must(os.WriteFile(path, []byte(content), 0o600))
		return path
	}
	issuers := fmt.Sprintf(
		"- {issuer: %q, algorithms: [HS256], hs256-secret-file: %q, logout-audience: %s, events-audience: %[3]s}\n",
		Issuer, write("hs256.secret", n.Site.Secret), Audience)
	env := []string{
		"RESCIND_NODE_NAME=" + n.Name,
		"RESCIND_HTTP_ADDR=" + n.Addr(),
		"RESCIND_TOKENS_ISSUERS=" + write("issuers.yaml", issuers),
		"RESCIND_ADMIN_TOKEN_FILE=" + write(AdminTokenFile, AdminToken),
	}
	if n.Site.Database != nil {
		env = append(env, "RESCIND_STORE_URL="+n.Site.Database.NodeURL)
	}
	return env
}

// AdminTokenFile is the file in Node.Dir that holds AdminToken.
const AdminTokenFile = "admin.token"
