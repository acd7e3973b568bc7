package docs_test

import (
	"os"
	"strings"
	"testing"

	"rescind/internal/storage/sqllog"
)

func TestDatabasePageHasTheCodesDDL(t *testing.T) {
	page, err := os.ReadFile("database.md")
	if err != nil {
		t.Fatal(err)
	}
	both := sqllog.LogTables.DDL()
	for name, ddl := range map[string]string{"PostgreSQL": both.Postgres, "MySQL and MariaDB": both.MySQL} {
		if block := "```sql\n-- " + name + "\n" + ddl + "```\n"; !strings.Contains(string(page), block) {
			t.Errorf("database.md lacks this block:\n%s", block)
		}
	}
}
