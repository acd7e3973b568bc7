package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/internal/client"
	"rescind/internal/testing/fixtures"
)

// TestFilesAndTokensAsPeopleSaveThem runs the commands against a node whose files came from Windows.
func TestFilesAndTokensAsPeopleSaveThem(t *testing.T) {
	const secret, admin = "0123456789abcdef9f8e7d6c5b4a3210fedcba98", "an-admin-token-0123456789"
	dir := t.TempDir()
	t.Chdir(dir)
	put(t, "secret", "\uFEFF"+secret)
	put(t, "admin", "\uFEFF"+admin+"\r\n")
	put(t, "quoted", `"`+admin+`"`)
	put(t, "issuers", `[{"issuer":"https:\/\/id.test","hs256-secret-file":"secret"}]`)
	addr := freePorts(t, 1)[0]
	settings := []string{"--tokens.issuers=issuers", "--admin.token-file=admin", "--http.addr", addr,
		"--shutdown.delay=0s", "--data.dir=rescind-data", alone}
	t.Setenv("RESCIND_FOLLOWER_KEY", "of another program")

	expect := func(code int, want, stdin string, args ...string) {
		t.Helper()
		var out strings.Builder
		got := run(t.Context(), args, strings.NewReader(stdin), &out, &out)
		if got != code || !strings.Contains(out.String(), want) {
			t.Errorf("%.80q: exit code %d with %q, want %d with %q", args, got, out.String(), code, want)
		}
	}
	expect(client.ExitOK, "secret file has a byte-order mark", "", append([]string{"config", "check"}, settings...)...)
	serve := func(wantLog string) (stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		log, done := new(lockedBuffer), make(chan int)
		go func() { done <- run(ctx, append([]string{"serve"}, settings...), nil, log, log) }()
		fixtures.Eventually(t, "the node", func() bool {
			return run(ctx, []string{"healthcheck", "--addr", addr}, nil, io.Discard, io.Discard) == client.ExitOK
		})
		if !strings.Contains(log.String(), wantLog+`" dir=`+dir+string(os.PathSeparator)+"rescind-data") {
			t.Errorf("the log lacks %q: %s", wantLog, log)
		}
		return func() { cancel(); <-done }
	}
	serve("is new and holds no revocations")()
	defer serve("existing data directory")()

	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"iss": "https://id.test", "sub": "ada", "jti": "a",
		"iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(),
	}).SignedString([]byte(secret))
	if err != nil {
		t.Fatal(err)
	}
	pasted := "\uFEFF\"Bearer " + raw[:40] + "\r\n" + raw[40:] + "\"\r\n"
	expect(client.ExitOK, "valid", pasted, "check", "--addr", addr)
	expect(client.ExitUsage, "copy the whole token", raw[:len(raw)-5], "check", "--addr", addr)
	expect(client.ExitUsage, "looks like a token", "", "check", "--addr", addr, raw)
	expect(client.ExitUsage, "larger than 128 KiB", strings.Repeat(raw, 1000), "check", "--addr", addr)
	expect(client.ExitUsage, "is a directory", "", "restore", "--addr", addr, dir)
	expect(client.ExitRefused, "has quotes", raw, "revoke", "--addr", addr, "--token=-", "--admin-token-file=quoted")

	revoke := []string{"revoke", "--addr", addr, "--admin-token-file=admin\r"}
	expect(client.ExitRefused, "a line break", "", append(revoke, "--scope=jti", "--id=a\r")...)
	expect(client.ExitRefused, `issuer is "https://id.test"`, "",
		append(revoke, "--scope=sub", "--id=ada", "--iss=https://id.test/")...)
	body, _ := json.Marshal(map[string]string{"token": pasted})
	request := "POST /v1/revocations HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" +
		"Content-Type: application/json\r\n" +
		fmt.Sprintf("Authorization: Bearer %s\r\nContent-Length: %d\r\n\r\n%s", admin, len(body), body)
	wantRawStatus(t, addr, request, http.StatusCreated)
	expect(client.ExitOK, "", pasted, append(revoke, "--token=-")...)
	expect(client.ExitRefused, "refused", pasted, "check", "--addr", addr)

	request = "GET /v1/check HTTP/1.1\r\nHost: localhost\r\nCookie: " + strings.Repeat("c", 90_000) + "\r\n\r\n"
	wantRawStatus(t, addr, request, http.StatusRequestHeaderFieldsTooLarge)
}

// wantRawStatus sends a request and reads until the connection ends, which must not be by a reset.
func wantRawStatus(t *testing.T, addr, request string, status int) {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, request); err != nil {
		t.Fatal(err)
	}
	if answer, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(answer), fmt.Sprint("HTTP/1.1 ", status)) {
		t.Errorf("want %d, got %q, %v", status, answer, err)
	}
}
