package sqlstore

import (
	"fmt"
	"strings"
	"testing"

	"rescind/cmd/node/internal/client"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// readerOf returns the URL of a new role that may only read the existing tables.
func readerOf(t *testing.T, d *sqltest.Database) string {
	t.Helper()
	role := "reader_" + d.Name
	create := "CREATE ROLE %[1]s LOGIN PASSWORD '%[2]s'; GRANT SELECT ON ALL TABLES IN SCHEMA public TO %[1]s"
	if d.Server.Kind == sqltest.MariaDB {
		create = "CREATE USER %[1]s IDENTIFIED BY '%[2]s'; GRANT SELECT ON * TO %[1]s"
	}
	admin(t, d, fmt.Sprintf(create, role, sqltest.Password))
	return strings.Replace(d.URL(), "//"+sqltest.User, "//"+role, 1)
}

// prints runs a command that must exit with this code, print want, and warn of nothing.
func (o operator) prints(t *testing.T, line string, code int, want string) {
	t.Helper()
	c := o.start(t, line)
	if got := c.wait(t); got != code || !strings.Contains(c.stdout.String(), want) || c.stderr.Len() > 0 {
		t.Errorf("%s exits with %d, want %d and %q: %s%s", line, got, code, want, &c.stdout, &c.stderr)
	}
}

func TestCommandLooksAUserUp(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		owner := operator{flags: []string{"--database", d.URL()}}
		owner.fails(t, "check --subject ann", client.ExitUsage, "has no list")

		api := light.start(t, d)
		repeatUntilStored(t, api.Suspend, "ann")
		repeatUntilStored(t, api.LogoutUser, "bob")
		api.Close()

		file := t.TempDir() + "/url.txt"
		fixtures.ReplaceFile(t, file, "\ufeff"+readerOf(t, d)+"\r\n")
		reader := operator{flags: []string{"--database-file", file}}
		unchanged(t, d, func() {
			owner.prints(t, "check --subject ann", client.ExitRefused, "is suspended until")
			reader.prints(t, "check --subject ann --iss app", client.ExitRefused, "is suspended until")
			reader.prints(t, "check --subject bob --json", client.ExitOK, "issued_before")
			reader.prints(t, "check --subject cy", client.ExitOK, "not suspended, and no logout")
		})

		// No failure may exit with the code of a suspension.
		reader.fails(t, "check --subject ann --iss ap", client.ExitUsage, `the list has ["app"]`)
		reader.fails(t, "check --subject ann --addr 127.0.0.1:1", client.ExitUsage, "cannot be combined")
		reader.fails(t, "check --explain", client.ExitUsage, "needs --subject")
		admin(t, d, "DELETE FROM rescind_log")
		reader.fails(t, "check --subject ann", client.ExitUsage, "the list may be incomplete")
	})
}
