// Package footprint_test measures what Rescind adds to a program. It is in this module because the programs need a
// database driver.
package footprint_test

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"rescind/guard/sqlguard"
)

type program struct {
	bytes   int64
	modules []string // These are the linked modules, without Rescind.
}

func build(t *testing.T, name, ldflags string) program {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	cmd := exec.Command("go", "build", "-ldflags="+ldflags, "-o", path, "./testdata/"+name)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", name, err, out)
	}
	file, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	info, err := buildinfo.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	p := program{bytes: file.Size()}
	for _, module := range info.Deps {
		if module.Path != "rescind" {
			p.modules = append(p.modules, module.Path)
		}
	}
	return p
}

func TestSQLGuardAddsLittle(t *testing.T) {
	runtime.KeepAlive(sqlguard.Open) // Otherwise 'go test' would reuse this test's result after the package has grown.

	t.Run("stripped", func(t *testing.T) { expectSmallAddition(t, "-s -w", 7) })
	t.Run("with debug information", func(t *testing.T) { expectSmallAddition(t, "", 7) })
}

func expectSmallAddition(t *testing.T, ldflags string, maxMegabytes float64) {
	t.Parallel()
	const maxModules = 10 // Rescind itself counts as one.
	plain := build(t, "plain", ldflags)
	guarded := build(t, "guarded", ldflags)

	added := []string{"rescind"}
	for _, module := range guarded.modules {
		if !slices.Contains(plain.modules, module) {
			added = append(added, module)
		}
		for _, heavy := range []string{"pebble", "memberlist", "nats", "prometheus", "yaml"} {
			if strings.Contains(module, heavy) {
				t.Errorf("the program links %s", module)
			}
		}
	}
	megabytes := float64(guarded.bytes-plain.bytes) / 1e6

	t.Logf("sqlguard adds %.2f MB to %.2f MB, and %d modules: %v", megabytes, float64(plain.bytes)/1e6, len(added), added)
	if len(added) > maxModules || megabytes > maxMegabytes {
		t.Errorf("the limits are %v MB and %d modules", maxMegabytes, maxModules)
	}
}
