package manual_test

import (
	"strings"
	"testing"

	"rescind/internal/storage/sqldb"
	"rescind/internal/storage/sqllog"
)

func TestDatabasePageHasTheCodesDDL(t *testing.T) {
	page := read(t, "docs/library/database.md")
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
		if block := "```sql\n-- " + name + "\n" + ddl + "```\n"; !strings.Contains(page, block) {
			t.Errorf("library/database.md lacks this block:\n%s", block)
		}
	}
}
