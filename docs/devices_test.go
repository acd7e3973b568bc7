package docs_test

import (
	"slices"
	"strings"
	"testing"

	"rescind/internal/sessionstore"
)

func TestDevicesPageHasTheCodesDDL(t *testing.T) {
	page := read(t, "docs/devices.md")
	both := sessionstore.Table.DDL()
	for name, ddl := range map[string]string{"PostgreSQL": both.Postgres, "MySQL and MariaDB": both.MySQL} {
		if block := "```sql\n-- " + name + "\n" + ddl + "```\n"; !strings.Contains(page, block) {
			t.Errorf("devices.md lacks this block:\n%s", block)
		}
	}
}

// The recipe's own test runs it against PostgreSQL.
func TestDevicesPageShowsTheTestedExchange(t *testing.T) {
	const file = "examples/sessions/exchange/exchange.go"
	_, recipe, _ := strings.Cut(read(t, file), "\n") // without the package comment
	if !slices.Contains(goBlocks(read(t, "docs/devices.md")), recipe) {
		t.Errorf("the recipe in docs/devices.md differs from %s", file)
	}
}
