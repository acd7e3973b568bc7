package manual_test

import (
	"slices"
	"strings"
	"testing"

	"rescind/internal/storage/sessionstore"
)

func TestDevicesPageHasTheCodesDDL(t *testing.T) {
	page := read(t, "docs/reference/session-rules.md")
	both := sessionstore.Table.DDL()
	for name, ddl := range map[string]string{"PostgreSQL": both.Postgres, "MySQL and MariaDB": both.MySQL} {
		if block := "```sql\n-- " + name + "\n" + ddl + "```\n"; !strings.Contains(page, block) {
			t.Errorf("reference/session-rules.md lacks this block:\n%s", block)
		}
	}
}

// The recipe's own tests run these files, and the page's DDL, against PostgreSQL and MariaDB.
func TestExistingLoginsPageShowsTheTestedCode(t *testing.T) {
	var want []string
	for _, name := range []string{"config.go", "once.go"} {
		source := read(t, "examples/sessions/exchange/"+name)
		want = append(want, source[strings.Index(source, "package exchange\n"):])
	}
	if !slices.Equal(goBlocks(read(t, "docs/reference/existing-logins.md")), want) {
		t.Error("the code in docs/reference/existing-logins.md differs from the files in examples/sessions/exchange")
	}
}
