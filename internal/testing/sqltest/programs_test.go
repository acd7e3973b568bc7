//go:build unix

package sqltest

import (
	"os"
	"path/filepath"
	"testing"
)

func install(t *testing.T, programs ...string) (dir string) {
	dir = t.TempDir()
	for _, program := range programs {
		if err := os.WriteFile(filepath.Join(dir, program), nil, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// Homebrew's libpq has an initdb, which fails because no server is beside it.
func TestPostgresProgramsComeFromBesideTheServer(t *testing.T) {
	clients := install(t, "initdb", "psql", "pg_dump")
	server := install(t, "initdb", "psql", "postgres")

	t.Setenv("PATH", clients)
	if got := findOfPostgres("initdb", nil); got != "" {
		t.Errorf("without a server, initdb is %q, want none", got)
	}

	t.Setenv("PATH", clients+":"+server)
	for program, dir := range map[string]string{"initdb": server, "psql": server, "pg_dump": clients} {
		if got, want := findOfPostgres(program, nil), filepath.Join(dir, program); got != want {
			t.Errorf("%s is %q, want %q", program, got, want)
		}
	}
}
