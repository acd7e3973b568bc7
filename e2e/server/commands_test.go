package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
)

// says runs a command against the first node, and returns its standard output. The command must end with that exit
// code, and print text.
func (c *cluster) says(code int, text, stdin string, args ...string) string {
	c.T.Helper()
	got := c.try(stdin, at(c.nodes[0].Addr(), args...)...)
	c.expect(got, code, text)
	return got.Stdout
}

func (c *cluster) decode(output string, into any) {
	c.T.Helper()
	if err := json.Unmarshal([]byte(output), into); err != nil {
		c.T.Fatalf("%v: %s", err, output)
	}
}

// TestCommands runs the commands that talk to a node, in words and as JSON.
func TestCommands(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, site.Config{Gossip: true})
	c.NameMembers(c.nodes...)
	c.Run(c.nodes...)
	ada := c.newSession("ada")
	ben := c.newSession("ben")

	// Revoke from arguments, a token from standard input, and lines from there and from a file.
	c.says(0, "revoked          sub ", "", "revoke", "--scope", "sub", "--id", "eve", "--ack", "all")
	ada.Begin()
	var receipt struct{ Acknowledged []any }
	c.decode(c.says(0, "", ada.Raw, "revoke", "--token", "-", "--ack", "all", "--json"), &receipt)
	if len(receipt.Acknowledged) != 2 {
		t.Errorf("the receipt is %+v", receipt)
	}
	c.AwaitEnded(ada, c.nodes...)

	line := func(scope, id string) string { return fmt.Sprintf(`{"scope":%q,"id":%q}`+"\n", scope, id) }
	c.says(0, "2 lines, 2 revoked, 0 failed", line("jti", "a")+line("jti", "b"), "revoke", "--file", "-")
	c.write("lines", strings.Repeat(line("jti", "c"), 50)+line("nothing", "c"))
	c.says(1, "line 51: scope", "", "revoke", "--file", "lines")
	c.says(2, "no such file", "", "revoke", "--file", "gone")

	// Check, and explain.
	c.says(0, "valid", ben.Raw, "check")
	c.says(1, "revoked", ada.Raw, "check")
	c.says(0, `"verdict":"valid"`, ben.Raw, "check", "--json")
	explanation := c.says(1, "SCOPE", ada.Raw, "check", "--explain")
	if !strings.Contains(explanation, "jti") || !strings.Contains(explanation, "revoked") {
		t.Errorf("the explanation is %s", explanation)
	}
	c.says(0, "not-revoked", ben.Raw, "check", "--explain")
	var why struct{ Scopes []any }
	c.decode(c.says(1, "", ada.Raw, "check", "--explain", "--json"), &why)
	if len(why.Scopes) < 4 {
		t.Errorf("the explanation is %+v", why)
	}
	c.says(2, "no token", "", "check")

	// Print tables.
	fixtures.Eventually(t, "the status counts five revocations", func() bool {
		return strings.Contains(c.says(0, "revocations  ", "", "status"), "revocations  5 of")
	})
	c.says(0, "NAME", "", "members")
	var view struct{ Members []any }
	c.decode(c.says(0, "", "", "members", "--json"), &view)
	if len(view.Members) != 2 {
		t.Errorf("the members are %+v", view)
	}

	c.watch()
	c.backUpAndRestore(ada)
}

// watch watches revocations as they come, until it is interrupted.
func (c *cluster) watch() {
	p := c.start(at(c.nodes[1].Addr(), "watch")...)
	count := 0
	p.Await("it prints an event", func() bool { // Nothing shows when the command has connected.
		count++
		c.administer(c.nodes[0], "revoke", "--scope", "jti", "--id", fmt.Sprint("watched", count))
		return strings.Contains(p.Log(), "revoked jti ")
	})
	p.End(syscall.SIGINT)
	p.ExpectSuccess()
}

// backUpAndRestore takes a backup, deletes every data directory, and restores the backup at one new node, from which it
// reaches all.
func (c *cluster) backUpAndRestore(revoked *judge.Token) {
	t := c.T
	c.says(0, "wrote all.rescind", "", "backup", "all.rescind")
	backup := c.read("all.rescind")
	info, err := os.Stat(c.file("all.rescind"))
	c.Must(err)
	if info.Mode().Perm() != 0o600 {
		t.Errorf("the backup has the mode %v", info.Mode())
	}
	for _, secret := range []string{"eve", c.Key} {
		if strings.Contains(backup, secret) {
			t.Errorf("the backup holds %q", secret)
		}
	}
	c.says(2, "name the file", "", "backup")
	c.says(2, "no such file", "", "restore", "gone.rescind")

	before := c.origin()
	c.loseDisks()
	site.Release(append(c.Good(), revoked)...)
	c.Run(c.nodes...)
	for _, n := range c.nodes {
		c.awaitReply(n, "GET /v1/check", revoked.Raw, http.StatusUnauthorized, "predated")
	}
	c.says(1, "backup of another list", "", "backup", "all.rescind")
	if c.read("all.rescind") != backup {
		t.Error("the backup of the new list has replaced that of the lost one")
	}

	const large = 64 << 20
	c.write("large.txt", strings.Repeat("x", large))
	c.write("large.rescind", backup[:10]+strings.Repeat("x", large))
	c.says(1, "not a backup", "", "restore", "large.txt")
	c.says(1, "another cluster", "", "restore", "large.rescind")
	c.write("cut.rescind", backup[:len(backup)-9])
	c.write("forged.rescind", backup[:100]+string([]byte{^backup[100]})+backup[101:])
	c.says(1, "cut off", "", "restore", "cut.rescind")
	c.says(1, "damaged or forged", "", "restore", "forged.rescind")
	c.says(1, "not a backup", "hello", "restore", "-")
	c.says(0, "restored ", "", "restore", "all.rescind")
	for _, n := range c.nodes {
		c.awaitReply(n, "GET /v1/check", revoked.Raw, http.StatusUnauthorized, "revoked")
	}
	c.says(0, "wrote all.rescind", "", "backup", "all.rescind")
	if c.origin() == before {
		t.Error("the node has the identity of the one that the backup was taken of")
	}
	c.says(0, `"lapsed":0`, backup, "restore", "-", "--json")

	c.nodes[0].Stop()
	c.says(3, "reach the node", "", "backup", "later.rescind")
	if _, err := os.Stat(c.file("later.rescind")); err == nil {
		t.Error("a backup that failed has left a file")
	}
}

// origin returns the identity of the first node.
func (c *cluster) origin() string {
	c.T.Helper()
	var status struct{ Origin string }
	c.decode(c.says(0, "", "", "status", "--json"), &status)
	if status.Origin == "" {
		c.T.Fatal("the status has no origin")
	}
	return status.Origin
}
