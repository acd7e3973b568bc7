package server

import (
	"crypto/rand"
	"crypto/tls"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"

	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health/grpc_health_v1"

	"rescind/internal/testing/fixtures"
)

// TestInterfaces runs the binary with everything that the HTTP interface can be given: TLS,
// a listener for admins, named admins, clients, signed introspection; and
// replaces the files while it runs.
func TestInterfaces(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	addrs := freeAddrs(t, 3)
	const alice, bob, secret = "token-of-alice-0123456789", "token-of-bob-0123456789", "secret-of-the-server"
	fixtures.WriteServerCertificate(t, w.dir, 1)
	w.write("admins.yaml", "- {name: alice, sha256: "+w.hashOf("admin", alice)+"}\n")
	w.write("clients.yaml", "- id: server\n  secret-hash: "+w.hashOf("client", secret)+"\n  introspect: true\n")
	w.write("transport.keys", w.read("cluster.key"))
	args := []string{
		"--cluster.key-file", "cluster.key", "--cluster.transport-keys-file", "transport.keys",
		"--http.addr", addrs[0], "--admin.addr", addrs[1], "--grpc.addr", addrs[2], "--tokens.issuers", "issuers.yaml",
		"--http.tls-cert-file", "cert.pem", "--http.tls-key-file", "key.pem",
		"--admin.tokens-file", "admins.yaml", "--oauth.clients-file", "clients.yaml",
		"--oauth.key-file", "oauth.jwks", "--oauth.issuer", "https://rescind.example", "--shutdown.delay", "0s",
		onDisk, alone,
	}
	w.expect(w.checkConfig(args...), 0, "")
	p := w.start(append([]string{"serve"}, args...)...)

	transport := &http.Transport{
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true, DisableKeepAlives: true,
	}
	client := &http.Client{Transport: transport, Timeout: fixtures.Patience}
	ask := func(addr, path, bearer, form string) (*http.Response, string) {
		method := "GET"
		if form != "" {
			method = "POST"
		}
		req, err := http.NewRequestWithContext(t.Context(), method, "https://"+addr+path, strings.NewReader(form))
		if err != nil {
			t.Fatal(err)
		}
		if form != "" {
			req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			req.SetBasicAuth("server", secret)
			req.Header.Set("Accept", "application/token-introspection+jwt")
		} else if bearer != "" {
			req.Header.Set("Authorization", "Bearer "+bearer)
		}
		resp, err := client.Do(req)
		if err != nil {
			return &http.Response{}, err.Error()
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return resp, string(body)
	}
	status := func(addr, path, bearer string) int { resp, _ := ask(addr, path, bearer, ""); return resp.StatusCode }
	fixtures.Eventually(t, "ready", func() bool { return status(addrs[0], "/readyz", "") == 200 })

	resp, body := ask(addrs[0], "/oauth2/introspect", "", "token=x")
	if resp.StatusCode != 200 || resp.Header.Get("Content-Type") != "application/token-introspection+jwt" ||
		strings.Count(body, ".") != 2 || resp.ProtoMajor != 2 {
		t.Errorf("introspection answers %d %v by %s: %s", resp.StatusCode, resp.Header, resp.Proto, body)
	}
	for _, c := range []struct {
		addr, path, bearer string
		want               int
	}{
		{addrs[0], "/v1/cluster", alice, 404}, // only on its own listener
		{addrs[1], "/v1/cluster", alice, 200},
		{addrs[1], "/v1/cluster", bob, 401},
		{addrs[1], "/v1/check", alice, 404},
		{addrs[1], "/readyz", "", 200},
		{addrs[0], "/.well-known/jwks.json", "", 200},
	} {
		if got := status(c.addr, c.path, c.bearer); got != c.want {
			t.Errorf("%s answers %d, want %d", c.path, got, c.want)
		}
	}
	w.run("healthcheck", "--addr", "https://"+addrs[0], "--ca-file", "cert.pem")
	w.write("admin.token", alice)
	asAlice := func(args ...string) []string {
		return append(at("https://"+addrs[1], args...), "--ca-file", "cert.pem")
	}
	w.run(asAlice("status")...)

	// Envoy's interface, with the same certificate.
	conn, err := grpc.NewClient(addrs[2],
		grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{InsecureSkipVerify: true})))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	answer, err := auth.NewAuthorizationClient(conn).Check(t.Context(), &auth.CheckRequest{})
	if err != nil || answer.GetDeniedResponse().GetStatus().GetCode() != 401 {
		t.Errorf("by gRPC: %v %v", answer, err)
	}
	watch, err := grpc_health_v1.NewHealthClient(conn).Watch(t.Context(), &grpc_health_v1.HealthCheckRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := watch.Recv(); err != nil { // goes on, and must not keep the node from ending
		t.Fatal(err)
	}

	// Transport keys: a second one is installed; a line that is none changes nothing.
	key := strings.TrimSpace(w.read("cluster.key"))
	const second = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE"
	w.write("transport.keys", key+"\n"+second+"\n")
	awaitLog(p, `what="transport keys"`)
	w.write("transport.keys", second+"\nno key at all\n")
	awaitLog(p, "line 2 of")
	if strings.Contains(p.Log(), second) || strings.Contains(p.Log(), "no key at all") {
		t.Error("the log tells a transport key")
	}

	// A file of revocations, one of them wrong.
	w.write("leaked",
		"{\"scope\":\"jti\",\"id\":\"a\"}\n{\"scope\":\"x\",\"id\":\"b\"}\n{\"scope\":\"jti\",\"id\":\"c\"}\n")
	imported := w.try("", asAlice("revoke", "--file", "leaked")...)
	w.expect(imported, 1, "line 2: ")
	w.expect(imported, 1, "3 lines, 2 revoked, 1 failed")

	// An operator who watches sees a revocation.
	watcher := w.start(asAlice("watch")...)
	watcher.Await("it prints a revocation", func() bool { // Nothing shows when the command has connected.
		w.run(asAlice("revoke", "--scope", "sub", "--id", rand.Text())...)
		return len(watcher.Logged("revoked sub", "accepted here")) > 0
	})
	watcher.Stop()

	// All of it is replaced, and once by nonsense, which changes nothing.
	w.write("admins.yaml", "- {name: alice, token: x}\n")
	awaitLog(p, "stays in effect")
	if got := status(addrs[1], "/v1/cluster", alice); got != 200 {
		t.Errorf("after a bad file alice gets %d", got)
	}
	w.write("admins.yaml", "- {name: bob, sha256: "+w.hashOf("admin", bob)+"}\n")
	fixtures.WriteServerCertificate(t, w.dir, 2)
	fixtures.Eventually(t, "the admins are replaced", func() bool {
		return status(addrs[1], "/v1/cluster", alice) == 401 && status(addrs[1], "/v1/cluster", bob) == 200
	})
	fixtures.Eventually(t, "the certificate is replaced", func() bool {
		resp, _ := ask(addrs[0], "/readyz", "", "")
		return resp.TLS != nil && resp.TLS.PeerCertificates[0].SerialNumber.Int64() == 2
	})
	if log := p.Log(); strings.Contains(log, alice) || strings.Contains(log, bob) || strings.Contains(log, secret) {
		t.Error("the log tells a secret")
	}
	p.End(syscall.SIGINT)
	p.ExpectSuccess()
}
