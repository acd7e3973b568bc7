package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rescind/cmd/node/internal/client"
	"rescind/internal/testing/fixtures"
)

// runKeys runs 'keys ...' and returns its exit code and output.
func runKeys(t *testing.T, args ...string) (int, string, string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	code := run(t.Context(), append([]string{"keys"}, args...), strings.NewReader(""), &stdout, &stderr)
	return code, stdout.String(), stderr.String()
}

func TestKeysRotateAndList(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "keys")
	if code, _, problem := runKeys(t, "generate", "--dir", dir); code != client.ExitOK {
		t.Fatal(problem)
	}
	list := func() []keyLine {
		code, out, problem := runKeys(t, "list", "--dir", dir, "--json")
		var lines []keyLine
		if err := json.Unmarshal([]byte(out), &lines); err != nil || code != client.ExitOK {
			t.Fatalf("%v %d: %s%s", err, code, out, problem)
		}
		return lines
	}
	first := list()
	if len(first) != 1 || first[0].State != "signs" || first[0].Until != nil {
		t.Fatalf("%+v", first)
	}
	code, out, problem := runKeys(t, "rotate", "--dir", dir)
	if code != client.ExitOK || !strings.Contains(out, "next") {
		t.Fatalf("%d: %s%s", code, out, problem)
	}
	rotated := list()
	if len(rotated) != 2 || rotated[0].State != "next" || rotated[1].State != "signs" ||
		rotated[1].KeyID != first[0].KeyID || rotated[1].Until == nil {
		t.Fatalf("%+v", rotated)
	}
	public, err := os.ReadFile(filepath.Join(dir, "jwks.json"))
	if err != nil || !bytes.Contains(public, []byte(rotated[0].KeyID)) || bytes.Contains(public, []byte(`"d"`)) {
		t.Errorf("published %s, %v", public, err)
	}
	fixtures.WantMode(t, filepath.Join(dir, issuerFile), 0o600)
	fixtures.WantMode(t, filepath.Join(dir, "jwks.json"), 0o644)
	code, _, problem = runKeys(t, "rotate", "--dir", dir, "--leaked", first[0].KeyID)
	if left := list(); code != client.ExitOK || !strings.Contains(problem, "--scope kid") || len(left) != 2 ||
		left[1].State != "signs" || left[1].KeyID == first[0].KeyID {
		t.Errorf("%d: %s, left %+v", code, problem, left)
	}
	if code, _, problem = runKeys(t, "rotate", "--dir", dir, "--leaked", "nobody"); code != client.ExitUsage {
		t.Errorf("an unknown kid: %d, %s", code, problem)
	}
}
