package server

import (
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
)

func TestRevokePrintsWarningsOnStandardError(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	addr := launch.FreeAddr(t)
	w.serve(addr, "--gossip.bind", "127.0.0.1:0", "--admin.token-file", "admin.token", "--tokens.issuers", "issuers.yaml",
		loneName, loneMember, onDisk, alone)

	lines := strings.Repeat(`{"scope":"sub","id":"bob"}`+"\n", 25) + `{"scope":"sub","id":"e\u200cve"}`
	for flags, want := range map[string][]string{
		"--scope sub --id ada": {"warning: ", "seen no token"},
		"--file -":             {"warning: line 26: The identifier contains the invisible", "--json prints all", "26 with"},
	} {
		got := w.try(lines, at(addr, strings.Fields("revoke "+flags)...)...)
		for _, part := range want {
			if got.Code != 0 || !strings.Contains(got.Stderr, part) || strings.Contains(got.Stdout, "warning") {
				t.Errorf("%s: exit code %d, want %q on standard error of\n%s", flags, got.Code, part, got.Output())
			}
		}
	}
}

// TestRevokeAtAFollowerWithoutMembers: what a real follower keeps for later is not a failure.
func TestRevokeAtAFollowerWithoutMembers(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	addr := launch.FreeAddr(t)
	p := w.start("serve", "--http.addr", addr, "--cluster.follow", launch.FreeAddr(t),
		"--admin.token-file", "admin.token", "--tokens.issuers", "issuers.yaml")
	p.Await("the follower listens", func() bool { return statusOf(t, addr, "GET /healthz", "") != 0 })

	for flags, want := range map[string]string{"--scope sub --id ada": "", "--file -": "0 revoked, 0 failed, 1 pending"} {
		revoke := at(addr, strings.Fields("revoke --timeout 50ms "+flags)...)
		w.expect(w.try(`{"scope":"sub","id":"bob"}`+"\n", revoke...), exitUnconfirmed, want)
	}
}
