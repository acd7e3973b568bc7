package manual_test

import (
	"regexp"
	"testing"
)

// A dependency registers /debug/vars on the default mux, and that page shows the command line.
func TestSamplesUseTheirOwnMux(t *testing.T) {
	defaultMux := regexp.MustCompile(`http\.Handle(Func)?\(|ListenAndServe\(.*nil\)`)
	for _, file := range []string{"README.md", "cmd/demo/main.go", "examples/api/main.go"} {
		if use := defaultMux.FindString(read(t, file)); use != "" {
			t.Errorf("%s uses the default mux: %s", file, use)
		}
	}
}
