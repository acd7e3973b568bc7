package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rescind/cmd/node/internal/client"
	"rescind/internal/testing/fixtures"
)

// rescind runs a command of the real binary against node i and returns its exit
// code and what it says.
func (s *site) rescind(i int, stdin string, args ...string) (code int, stdout, stderr string) {
	s.t.Helper()
	name, rest := args[0], args[1:]
	cmd := exec.Command(binary(s.t, "rescind"), append([]string{
		name, "--addr", s.http[i], "--admin-token-file", filepath.Join(s.dir, "keys", "admin.token"),
	}, rest...)...)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.Dir = strings.NewReader(stdin), &out, &errs, s.dir
	err := cmd.Run()
	if _, ended := err.(*exec.ExitError); err != nil && !ended {
		s.t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), errs.String()
}

// TestCommands runs the commands that talk to a node, in words and as JSON.
func TestCommands(t *testing.T) {
	t.Parallel()
	s := newSite(t, "gossip")
	says := func(want int, says string, stdin string, args ...string) string {
		t.Helper()
		code, out, errs := s.rescind(0, stdin, args...)
		if code != want || !strings.Contains(out+errs, says) {
			t.Errorf("%v: exit code %d\n%s%s\nwant %d and %q", args, code, out, errs, want, says)
		}
		return out
	}
	ada, ben := s.mint("ada", "phone"), s.mint("ben", "phone")

	// Revoke from arguments, a token from standard input, lines from there and
	// from a file.
	says(0, "revoked          sub ", "", "revoke", "--scope", "sub", "--id", "eve", "--ack", "all")
	var receipt struct{ Acknowledged []any }
	if out := says(0, "", ada, "revoke", "--token", "-", "--ack", "all", "--json"); json.Unmarshal([]byte(out),
		&receipt) != nil || len(receipt.Acknowledged) != 2 {
		t.Errorf("a receipt as JSON: %s", out)
	}
	s.expect(401, ada)
	says(0, "2 lines, 2 revoked, 0 failed",
		"{\"scope\":\"jti\",\"id\":\"a\"}\n{\"scope\":\"jti\",\"id\":\"b\"}\n", "revoke", "--file", "-")
	put(t, filepath.Join(s.dir, "lines"),
		strings.Repeat("{\"scope\":\"jti\",\"id\":\"c\"}\n", 50)+"{\"scope\":\"nothing\",\"id\":\"c\"}\n")
	says(1, "line 51: scope", "", "revoke", "--file", "lines")
	says(2, "no such file", "", "revoke", "--file", "gone")

	// Check, and why.
	says(0, "valid", ben, "check")
	says(1, "revoked", ada, "check")
	says(0, `"verdict":"valid"`, ben, "check", "--json")
	if out := says(1, "SCOPE", ada, "check", "--explain"); !strings.Contains(out, "jti") ||
		!strings.Contains(out, "revoked") {
		t.Errorf("why: %s", out)
	}
	says(0, "not-revoked", ben, "check", "--explain")
	var why struct{ Scopes []any }
	if out := says(1, "", ada, "check", "--explain", "--json"); json.Unmarshal([]byte(out), &why) != nil ||
		len(why.Scopes) < 4 {
		t.Errorf("why, as JSON: %s", out)
	}
	says(2, "no token", "", "check")

	// Tables.
	says(0, "revocations  5 of", "", "status")
	says(0, "NAME", "", "members")
	var members struct{ Members []any }
	if out := says(0, "", "", "members", "--json"); json.Unmarshal([]byte(out), &members) != nil ||
		len(members.Members) != 2 {
		t.Errorf("members as JSON: %s", out)
	}

	s.watch()
	s.backUpAndRestore(says, ada)
}

// watch watches revocations as they come, until it is interrupted.
func (s *site) watch() {
	t := s.t
	t.Helper()
	p := start(t, s.dir, binary(t, "rescind"), "watch", "--addr", s.http[1], "--admin-token-file", "keys/admin.token")
	n := 0
	fixtures.Eventually(t, "an event", func() bool { // it begins when it has connected, which nothing signals
		n++
		s.rescind(0, "", "revoke", "--scope", "jti", "--id", fmt.Sprint("watched", n))
		return strings.Contains(p.out.String(), "revoked jti ")
	})
	if err := p.end(t, os.Interrupt); err != nil {
		t.Errorf("watch after Ctrl-C: %v", err)
	}
}

// backUpAndRestore takes a backup, deletes every data directory, and restores the backup at one new node, from which it
// reaches all.
func (s *site) backUpAndRestore(says func(int, string, string, ...string) string, revoked string) {
	t := s.t
	t.Helper()
	says(0, "wrote all.rescind", "", "backup", "all.rescind")
	file := get(t, filepath.Join(s.dir, "all.rescind"))
	if info, err := os.Stat(filepath.Join(s.dir, "all.rescind")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info.Mode(), err)
	}
	for _, secret := range []string{"eve", strings.TrimSpace(get(t, filepath.Join(s.dir, "keys", "cluster.key")))} {
		if strings.Contains(file, secret) {
			t.Errorf("the backup holds %q", secret)
		}
	}
	says(2, "name the file", "", "backup")
	says(2, "no such file", "", "restore", "gone.rescind")

	before := s.origin(0)
	for i, p := range s.nodes {
		p.kill()
		if err := os.RemoveAll(filepath.Join(s.dir, fmt.Sprint("data", i))); err != nil {
			t.Fatal(err)
		}
	}
	for i := range s.nodes {
		s.start(i)
	}
	s.ready()
	s.expect(200, revoked) // it is forgotten
	put(t, filepath.Join(s.dir, "cut.rescind"), file[:len(file)-9])
	put(t, filepath.Join(s.dir, "forged.rescind"), file[:100]+string([]byte{^file[100]})+file[101:])
	says(1, "cut off", "", "restore", "cut.rescind")
	says(1, "damaged or forged", "", "restore", "forged.rescind")
	says(1, "not a backup", "hello", "restore", "-")
	says(0, "restored ", "", "restore", "all.rescind")
	s.expect(401, revoked)
	if s.origin(0) == before {
		t.Error("the node has the identity of the one that the backup was taken of")
	}
	if out := says(0, "", file, "restore", "-", "--json"); !strings.Contains(out, `"lapsed":0`) {
		t.Errorf("restored from standard input: %s", out)
	}
	if err := s.nodes[0].end(t, syscall.SIGTERM); err != nil {
		t.Error(err)
	}
	says(3, "reach the node", "", "backup", "later.rescind")
	if _, err := os.Stat(filepath.Join(s.dir, "later.rescind")); err == nil {
		t.Error("a backup that failed has left a file")
	}
}

// origin returns who a node is.
func (s *site) origin(i int) string {
	s.t.Helper()
	_, out, _ := s.rescind(i, "", "status", "--json")
	var v struct{ Origin string }
	if err := json.Unmarshal([]byte(out), &v); err != nil || v.Origin == "" {
		s.t.Fatalf("status: %s", out)
	}
	return v.Origin
}

// TestCompletion asks for words as the scripts for shells do, and has a bash read its own.
func TestCompletion(t *testing.T) {
	says := func(code int, args ...string) string {
		t.Helper()
		var out, errs bytes.Buffer
		if got := run(t.Context(), args, strings.NewReader(""), &out, &errs); got != code {
			t.Fatalf("%q: exit code %d, %s", args, got, errs.String())
		}
		return out.String()
	}
	for line, want := range map[string]string{
		"ba": "backup", "check --ex": "--explain", "serve --store.k": "--store.kind",
		"config check --store.k": "--store.kind",
		"keys ro":                "rotate", "completion ba": "bash", "members accept": "accept-loss", "revoke --isk": "",
	} {
		answer, _, _ := strings.Cut(says(0, append([]string{"__completeNoDesc"}, strings.Fields(line)...)...), ":")
		if got := strings.TrimSpace(answer); got != want {
			t.Errorf("%q completes to %q, want %q", line, got, want)
		}
	}
	script := exec.Command("bash", "-n")
	script.Stdin = strings.NewReader(says(0, "completion", "bash"))
	if out, err := script.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	says(2, "completion", "tcsh")
}

// Requested help is ordinary output at every level, and lists the command's own flags. An error for a mistake suggests
// what was probably meant.
func TestHelp(t *testing.T) {
	var all func(c *cobra.Command, path ...string)
	all = func(c *cobra.Command, path ...string) {
		for _, args := range [][]string{
			append(slices.Clone(path), "--help"), append(slices.Clone(path), "-h"), append([]string{"help"}, path...),
		} {
			var out, errs bytes.Buffer
			if code := run(t.Context(), args, strings.NewReader(""), &out, &errs); code != client.ExitOK || errs.Len() > 0 {
				t.Errorf("%q: exit code %d, %s", args, code, errs.String())
			}
			c.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
				if !strings.Contains(out.String(), "--"+f.Name) {
					t.Errorf("%q does not tell --%s", args, f.Name)
				}
			})
			if !strings.Contains(out.String(), "rescind "+strings.Join(path, " ")) {
				t.Errorf("%q: %s", args, out.String())
			}
		}
		for _, sub := range c.Commands() {
			if !sub.Hidden && sub.Name() != "help" {
				all(sub, append(slices.Clone(path), sub.Name())...)
			}
		}
	}
	all(commands())
	for line, want := range map[string]string{
		"sttus": "did you mean 'status'?", "keys rotat": "did you mean 'rotate'?", "help chekc": "did you mean 'check'?",
		"status --adr x": "did you mean --addr?", "serve --http.adr x": "did you mean --http.addr?",
		"check --sub 7": "did you mean --subject?", "suspend 7 --issuer app": "did you mean --iss?",
		"suspend 7 --for 3d": "did you mean --until?", "revoke --sub 7": "did you mean --scope sub --id?",
		"revoke -expire-at x": "did you mean --expires-at?", "members gone": "gone", "version --jsn": "version --help",
	} {
		var out, errs bytes.Buffer
		if code := run(t.Context(), strings.Fields(line), strings.NewReader(""), &out, &errs); code != client.ExitUsage ||
			out.Len() > 0 ||
			!strings.Contains(errs.String(), want) {
			t.Errorf("%q: exit code %d, %s%s, want %q", line, code, out.String(), errs.String(), want)
		}
	}
}
