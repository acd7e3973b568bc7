package rescind_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestImageHasWhatItIsBuiltFrom: the context of the image names each
// folder by itself, so a new one is forgotten easily.
func TestImageHasWhatItIsBuiltFrom(t *testing.T) {
	read := func(path string) string {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	context := read(".dockerignore")
	out, err := exec.Command("go", "list", "-deps", "./cmd/node").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for path := range strings.FieldsSeq(string(out)) {
		inside, ours := strings.CutPrefix(path, "rescind/")
		if !ours {
			continue
		}
		folder, _, _ := strings.Cut(inside, "/")
		if !strings.Contains(context, "\n!"+folder+"\n") {
			t.Errorf("%s is built from %s, which .dockerignore does not name", "cmd/node", folder)
		}
	}
}
