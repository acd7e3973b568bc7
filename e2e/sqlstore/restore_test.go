package sqlstore

import (
	"regexp"
	"strings"
	"testing"

	"rescind"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

const restorePage = "../../docs/library/restore-database.md"

// restoreCommands are the manual's commands for MySQL and MariaDB.
type restoreCommands struct{ whileRunning, saveTables, whileStopped string }

func readRestoreCommands(t *testing.T) restoreCommands {
	var blocks []string
	page := fixtures.ReadText(t, restorePage)
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(page, -1) {
		if strings.Contains(block[1], "mysql") {
			blocks = append(blocks, block[1])
		}
	}
	if len(blocks) != 3 {
		t.Fatalf("the page has %d blocks for MySQL", len(blocks))
	}
	return restoreCommands{whileRunning: blocks[0], saveTables: blocks[1], whileStopped: blocks[2]}
}

func TestManualsRestoreKeepsLaterLogouts(t *testing.T) {
	t.Parallel()
	commands := readRestoreCommands(t)
	first := sqltest.New(t, sqltest.MariaDB)
	if sqltest.UsesMySQL() {
		first = ownDatabase(t, sqltest.MariaDB)
		must(first, first.Server.RestartWith("--gtid-mode=ON", "--enforce-gtid-consistency=ON"))(t)
		// After a failover, the server has the GTIDs of another one too, and a dump lists them on several lines.
		admin(t, first, "SET GLOBAL gtid_purged = '+aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:1-5'")
	}
	owner := first.Name + "_owner"
	admin(t, first, "CREATE USER "+owner)

	for name, role := range map[string]string{"root": "root", "owner": owner} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := must(first.Server.NewDatabase())(t)
			admin(t, d, "GRANT ALL ON * TO "+owner)
			commands.test(t, d, role)
		})
	}
}

func (c restoreCommands) test(t *testing.T, d *sqltest.Database, role string) {
	dir := t.TempDir()
	runAs := func(role, script string) error {
		_, err := d.Server.Shell(role, dir, strings.ReplaceAll(script, " app ", " "+d.Name+" "))
		return err
	}
	wantUsers := func(want string) {
		t.Helper()
		if got := admin(t, d, "SELECT COUNT(*) FROM users; DELETE FROM users"); got != want {
			t.Errorf("the application has %s users, want %s", got, want)
		}
	}

	r := open(t, d)
	r.revoke(t, "earlier")
	admin(t, d, "CREATE TABLE users (id int); INSERT INTO users VALUES (1)")
	must(d, runAs("root", "mysqldump app > app.sql"))(t)
	wantUsers("1")
	r.revoke(t, "later")
	r.Close()

	if runAs(role, c.whileStopped) == nil {
		t.Error("the restore succeeds although the tables were not saved")
	}
	wantUsers("0")
	must(d, runAs(role, c.saveTables))(t)
	must(d, runAs(role, c.whileStopped))(t)
	wantUsers("1")
	if runAs(role, c.saveTables) == nil {
		t.Error("the saved tables are overwritten")
	}
	r = open(t, d)
	r.wantRevoked(t, "earlier", "later")

	// The page says to repeat a restore that has met a replica's row.
	fixtures.Eventually(t, "the restore succeeds", func() bool { return runAs(role, c.whileRunning) == nil })
	wantUsers("1")
	open(t, d).eventuallyFinds(t, "later", rescind.Revoked)
}
