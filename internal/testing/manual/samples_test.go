package manual_test

import (
	"regexp"
	"strings"
	"testing"
)

// A dependency registers /debug/vars on the default mux, and that page shows the command line.
func TestSamplesUseTheirOwnMux(t *testing.T) {
	defaultMux := regexp.MustCompile(`http\.Handle(Func)?\(|ListenAndServe\(.*nil\)`)
	for _, file := range []string{"README.md", "examples/api/main.go"} {
		if use := defaultMux.FindString(read(t, file)); use != "" {
			t.Errorf("%s uses the default mux: %s", file, use)
		}
	}
}

func TestGoGuideCuresTheCommonTraps(t *testing.T) {
	traps := section(t, "docs/library/guard.md", "Common traps")
	for _, cure := range []string{"RESCIND_DATA_DIR", "go mod vendor", "CORS before `Protect`", "http.NewServeMux"} {
		if !strings.Contains(traps, cure) {
			t.Errorf("docs/library/guard.md does not name the cure %s", cure)
		}
	}
}
