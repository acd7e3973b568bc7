package main

import (
	"bytes"
	"context"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"rescind/cmd/node/internal/client"
	"rescind/internal/testing/fixtures"
)

// An operator with a certificate needs no token, until the certificate is revoked.
func TestOperatorByCertificateFile(t *testing.T) {
	t.Parallel()
	dir, addr := t.TempDir(), freePorts(t, 1)[0]
	file := func(name string) string { return filepath.Join(dir, name) }
	fixtures.WriteServerCertificate(t, dir, 1)
	fixtures.WriteClientCertificate(t, dir, "alice")
	fixtures.WriteClientCertificate(t, dir, "bob")
	put(t, file("revoked.crl"), get(t, file("bob.crl")))
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan int, 1)
	var log lockedBuffer
	go func() {
		ended <- run(ctx, []string{"serve", "--http.addr", addr, "--data.dir", file("data"), alone,
			"--shutdown.delay", "0s", "--http.tls-cert-file", file("cert.pem"), "--http.tls-key-file", file("key.pem"),
			"--admin.client-ca-file", file("cert.pem"), "--admin.client-crl-file", file("revoked.crl"),
			"--admin.client-names", "cn:alice", "--admin.client-names=cn:bob"}, strings.NewReader(""), io.Discard, &log)
	}()
	defer func() {
		stop()
		if code := <-ended; code != 0 || t.Failed() {
			t.Errorf("serve ends with %d:\n%s", code, log.String())
		}
	}()
	as := func(who string, args ...string) (int, string) {
		var out bytes.Buffer
		code := run(t.Context(),
			append(args, "--addr", "https://"+addr, "--ca-file", file("cert.pem"), "--cert-file", file(who+".pem"),
				"--key-file", file(who+".key")), nil, &out, &out)

		return code, out.String()
	}
	fixtures.Eventually(t, "ready", func() bool { code, _ := as("alice", "status"); return code == 0 })
	if code, out := as("alice", "revoke", "--scope", "jti", "--id", "x", "--iss", "i"); code != 0 ||
		!strings.Contains(log.String(), "caller=cn:alice") {
		t.Errorf("revoke exits with %d: %s", code, out)
	}
	if code, out := as("bob", "status"); code == 0 || !strings.Contains(out, "admin token") {
		t.Errorf("a revoked certificate: %d %s", code, out)
	}
	put(t, file("revoked.crl"), get(t, file("alice.crl")))
	fixtures.Eventually(t, "the list is read again", func() bool { code, _ := as("alice", "status"); return code != 0 })
	if code, out := as("bob", "status"); code != 0 {
		t.Errorf("a certificate that is revoked no longer: %d %s", code, out)
	}
	var out bytes.Buffer
	if code := run(t.Context(),
		[]string{"status", "--addr", "https://" + addr, "--cert-file", file("bob.pem")},
		nil, &out, &out); code != client.ExitUsage {
		t.Errorf("a certificate without its key: %d %s", code, out.String())
	}
}
