package main

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"rescind/cmd/node/internal/client"
	"rescind/internal/testing/fixtures"
)

func TestRevokePrintsWarningsOnStandardError(t *testing.T) {
	t.Parallel()
	dir, addr := t.TempDir(), freePorts(t, 1)[0]
	if err := generateKeys(client.Env{Stderr: io.Discard}, dir, "ES256"); err != nil {
		t.Fatal(err)
	}
	start(t, dir, binary(t, "rescind"), "serve", "--http.addr", addr, "--data.dir", "data", "--gossip.bind", "127.0.0.1:0",
		"--admin.token-file", "admin.token", "--tokens.issuers", "issuers.yaml", noPeers)
	fixtures.Eventually(t, "it is ready", func() bool {
		code, _ := request(t, "GET", "http://"+addr+"/readyz", "")
		return code == 200
	})
	for what, want := range map[string][]string{
		"--scope sub --id ada --iss https://demo.rescind.invalid/": {"warning: ", `"https://demo.rescind.invalid"`},
		"--file -": {"warning: line 26: The identifier contains a carriage return", "--json prints all", "26 with warnings"},
	} {
		var out, errs strings.Builder
		args := strings.Fields("revoke --addr " + addr + " " + what)
		args = append(args, "--admin-token-file", filepath.Join(dir, "admin.token"))
		lines := strings.Repeat(`{"scope":"sub","id":"bob"}`+"\n", 25) + `{"scope":"sub","id":"eve\r"}`
		code := run(t.Context(), args, strings.NewReader(lines), &out, &errs)
		for _, part := range want {
			if code != 0 || !strings.Contains(errs.String(), part) || strings.Contains(out.String(), "warning") {
				t.Errorf("%s: exit code %d, want %q in\n%s%s", what, code, part, errs.String(), out.String())
			}
		}
	}
}
