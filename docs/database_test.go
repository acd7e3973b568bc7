package docs_test

import (
	"os"
	"strings"
	"testing"

	"rescind/internal/storage/sqldb"
	"rescind/internal/storage/sqllog"
)

func TestDatabasePageHasTheCodesDDL(t *testing.T) {
	page, err := os.ReadFile("deploy/database.md")
	if err != nil {
		t.Fatal(err)
	}
	var all sqldb.Tables
	var names []string
	for _, tables := range []sqldb.Tables{sqllog.LogTables, sqllog.KeyTable, sqllog.SettingsTable} {
		names = append(names, tables.Names)
		all.Create.Postgres += tables.Create.Postgres
		all.Create.MySQL += tables.Create.MySQL
	}
	all.Names = strings.Join(names, ", ")
	both := all.DDL()
	for name, ddl := range map[string]string{"PostgreSQL": both.Postgres, "MySQL and MariaDB": both.MySQL} {
		if block := "```sql\n-- " + name + "\n" + ddl + "```\n"; !strings.Contains(string(page), block) {
			t.Errorf("deploy/database.md lacks this block:\n%s", block)
		}
	}
}
