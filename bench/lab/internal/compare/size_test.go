package compare

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheOverlayOpensTheGuardWithAuto(t *testing.T) {
	source := filepath.Join("../../../..", sizeSources, "guarded", "main.go")
	file, err := overlayWith("auto", source, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var overlay struct{ Replace map[string]string }
	if err := json.Unmarshal(text, &overlay); err != nil {
		t.Fatal(err)
	}

	program, err := os.ReadFile(overlay.Replace[source])
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"rescind/guard/auto"`, "auto.Open("} {
		if !strings.Contains(string(program), want) {
			t.Errorf("the program lacks %s:\n%s", want, program)
		}
	}
}
