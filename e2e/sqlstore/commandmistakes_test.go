package sqlstore

import (
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/internal/client"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

// unchanged fails the test if mistakes changes the database.
func unchanged(t *testing.T, d *sqltest.Database, mistakes func()) {
	t.Helper()
	before := contents(t, d)
	mistakes()
	if after := contents(t, d); !slices.Equal(before, after) {
		t.Errorf("the database has changed from\n%s\nto\n%s", before, after)
	}
}

func TestCommandNamesWhatIsMissing(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		const name = "RESCIND_CLUSTER_NAME=shop"
		key := "RESCIND_CLUSTER_KEY=" + strings.Repeat("ab", 32)
		right := operatorOf(d.URL(), name, key)
		refuses := func(o operator, cause string) {
			t.Helper()
			o.fails(t, "suspend ann", client.ExitRefused, cause)
		}
		unchanged(t, d, func() { refuses(right, `has no list with the name "shop"`) })

		light.with(name, key).start(t, d).Close()
		unchanged(t, d, func() {
			refuses(operatorOf(d.URL(), key), `it has ["shop"], so set RESCIND_CLUSTER_NAME`)
			refuses(operatorOf(d.URL(), name), "set RESCIND_CLUSTER_KEY")
			refuses(operatorOf(d.URL(), name, "RESCIND_CLUSTER_KEY="+strings.Repeat("cd", 32)), "another key")
			refuses(operatorOf(strings.Replace(d.URL(), sqltest.Password, sqltest.Password+"2", 1)), "check the user")
			refuses(operatorOf(strings.Replace(d.URL(), d.Name, "misspelt", 1)), "misspelt")
			for _, line := range []string{
				"suspend ann --iss ap", "reinstate ann --iss ap", "revoke --scope sid --id 1 --iss ap",
				"revoke --scope iss --id ap",
			} {
				right.fails(t, line, client.ExitRefused, `recorded the issuer "ap"; the list has ["app"]`)
			}
		})

		keyFile := t.TempDir() + "/cluster.key"
		fixtures.ReplaceFile(t, keyFile, strings.Repeat("ab", 32)+"\r\n")
		operatorOf(d.URL(), name, "RESCIND_CLUSTER_KEY_FILE="+keyFile).succeeds(t, "suspend ann")

		renamed := token.TrustedIssuer{Issuer: "shop", IssuerAliases: []string{"app"}}
		configured(renamed).with(name, key).start(t, d).Close()
		unchanged(t, d, func() { refuses(right, "name one with --iss") })
		for _, loss := range []string{"DELETE FROM rescind_settings", "DROP TABLE rescind_settings"} {
			admin(t, d, loss)
			unchanged(t, d, func() { refuses(right, "no replica has recorded its settings") })
		}
	})
}

func TestCommandRefusesAReadOnlyDatabase(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		light.start(t, d).Close()
		url := d.URL() + "&options=-c%20default_transaction_read_only%3Don"
		if d.Server.Kind == sqltest.MariaDB {
			dump := must(d.Dump())(t)
			d = ownDatabase(t, sqltest.MariaDB)
			admin(t, d, dump+"SET GLOBAL read_only = 1")
			url = d.URL()
		}
		unchanged(t, d, func() { operatorOf(url).fails(t, "suspend ann", client.ExitRefused, "read-only") })
	})
}

// A trigger refuses every row with an error that a replica would outwait.
func TestCommandDoesNotOutwaitAnOutage(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		light.start(t, d).Close()
		trigger := "CREATE TRIGGER refuse BEFORE INSERT ON rescind_log FOR EACH ROW "
		if d.Server.Kind == sqltest.MariaDB {
			admin(t, d, trigger+"SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'the disk is full'")
		} else {
			admin(t, d, "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS "+
				"$$BEGIN RAISE 'the disk is full'; END$$;"+trigger+"EXECUTE FUNCTION refuse()")
		}
		operatorOf(d.URL()).fails(t, "suspend ann", client.ExitUnreachable, "the disk is full")
	})
}

func TestCommandGivesUpOnAnUnreachableDatabase(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"postgres", "mysql"} {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			url := func(addr string) string { return scheme + "://app:" + sqltest.Password + "@" + addr + "/app" }
			at := func(addr string) operator { return operatorOf(url(addr)) }
			at(must(proc.FreeAddr())(t)).fails(t, "suspend ann", client.ExitUnreachable, "connection refused")

			lookUp := operator{flags: []string{"--database", url(must(proc.FreeAddr())(t))}} // check has no --timeout.
			lookUp.fails(t, "check --subject ann", client.ExitUnreachable, "connection refused")

			silent := must(net.Listen("tcp", "127.0.0.1:0"))(t)
			defer silent.Close()
			c := at(silent.Addr().String()).start(t, "suspend ann")
			defer must(silent.Accept())(t).Close()
			must(c, c.Process.Signal(os.Interrupt))(t)
			if code := c.wait(t); code != client.ExitRefused || !strings.Contains(c.stderr.String(), "interrupted") {
				t.Errorf("the interrupted command exits with %d: %s", code, &c.stderr)
			}
			at(silent.Addr().String()).fails(t, "suspend ann", client.ExitUnreachable, "does not answer")
		})
	}
}

func TestCommandRefusesAWrongClock(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		light.start(t, d).Close()
		for _, lead := range []time.Duration{-time.Hour, time.Hour} {
			now := func() time.Time { return time.Now().Add(lead) }
			_, _, err := sqllog.Inspect(t.Context(), poolOf(t, d.URL()), "rescind", nil, now)
			wantError(t, err, "clock differs from the database's")
		}
	})
}

// None of these commands connects.
func TestCommandRefusesAWrongCommandLine(t *testing.T) {
	t.Parallel()
	url := "postgres://app:" + sqltest.Password + "@" + must(proc.FreeAddr())(t) + "/app"
	empty := t.TempDir() + "/empty"
	fixtures.ReplaceFile(t, empty, "\r\n")
	for line, cause := range map[string]string{
		"suspend ann --database=":                          "--database: it is empty",
		"suspend ann --database-file=":                     "--database-file: it is empty",
		"suspend ann --database-file " + empty:             "--database-file: it is empty",
		"suspend ann --database-file " + empty + "2":       "no such file",
		"suspend ann --database-file URL":                  "--database-file: ",
		"suspend ann --database URL --database-file URL":   "either --database or --database-file",
		"suspend ann --database xURL":                      "must start with postgres://",
		"suspend ann --database URL?colour=red":            "colour",
		"suspend ann --database app:" + sqltest.Password:   "--database: use",
		"suspend ann --database URL --ack local":           "--ack cannot be combined with --database",
		"reinstate ann --database URL --addr 127.0.0.1:1":  "--addr cannot be combined",
		"reinstate ann --database URL --key-file " + empty: "RESCIND_CLUSTER_KEY_FILE",
		"revoke --token - --database URL":                  "--token cannot be combined",
		"revoke --file - --database-file " + empty:         "--file cannot be combined with --database-file",
	} {
		operator{}.fails(t, strings.ReplaceAll(line, "URL", url), client.ExitUsage, cause)
	}
	operatorOf(url, "RESCIND_CLUSTER_KEY=short").fails(t, "suspend ann", client.ExitUsage, "RESCIND_CLUSTER_KEY")
}
