package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// tree loads a module with the given packages.
func tree(t *testing.T, sources map[string]string) *module {
	t.Helper()
	files := map[string]string{"go.mod": "module rescind\ngo 1.26"}
	for dir, source := range sources {
		files[dir+"/p.go"] = "package " + filepath.Base(dir) + "\n" + source
	}
	root := t.TempDir()
	for name, content := range files {
		path := filepath.Join(root, name)
		os.MkdirAll(filepath.Dir(path), 0o755)
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	m, err := load(root)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestProblems(t *testing.T) {
	released := tree(t, map[string]string{
		"a": `import ("time"; "rescind/internal/x")
			type Moved struct{ Stays, Goes int }
			func (*Moved) Method() {}
			func Listed(time.Time) {}
			func ListedButGone() {}
			func Unchanged() x.Exposed { panic(0) }`,
		"internal/x": "type Exposed struct{ Field int }; func Free() {}",
		"gone":       "",
		"cmd/free":   "func Free() {}",
	})
	current := tree(t, map[string]string{
		"a": `import ("time"; "rescind/b"; "rescind/internal/y")
			type Moved = b.Moved
			func Listed(time.Duration) {}
			func Unchanged() y.Renamed { panic(0) }`,
		"b":          "type Moved struct{ Stays int }; func (*Moved) Method(int) {}",
		"internal/y": "type Renamed struct{}",
	})
	const page = "\n## From new\n| `a.Moved.Method` |\n## From old\n" +
		"| `a.Listed`, `a.ListedButGone` | `a.Moved.Method` |\n| `a.Unchanged` |\n"

	var got []string
	for _, problem := range judge(incompatible(released, current), listed(page, "old")) {
		name, _, _ := strings.Cut(problem, ": ")
		got = append(got, name)
	}
	slices.Sort(got)
	want := []string{
		"a.ListedButGone", "a.Moved.Goes", "a.Moved.Method", "a.Unchanged", "internal/x.Exposed.Field", "rescind/gone",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the problems are about %q; want %q", got, want)
	}
}
