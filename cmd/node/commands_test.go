package main

import (
	"bytes"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rescind/cmd/node/internal/client"
	"rescind/internal/testing/fixtures"
)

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
	says(2, "completion", "tcsh")

	fixtures.NeedShell(t, "bash")
	script := exec.Command("bash", "-n")
	script.Stdin = strings.NewReader(says(0, "completion", "bash"))
	if out, err := script.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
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
		"status -addr=x": "did you mean --addr?", "revoke --issued_before x": "did you mean --issued-before?",
	} {
		var out, errs bytes.Buffer
		if code := run(t.Context(), strings.Fields(line), strings.NewReader(""), &out, &errs); code != client.ExitUsage ||
			out.Len() > 0 ||
			!strings.Contains(errs.String(), want) {
			t.Errorf("%q: exit code %d, %s%s, want %q", line, code, out.String(), errs.String(), want)
		}
	}
}
