package sqlstore

import (
	"encoding/hex"
	"strings"
	"testing"

	"rescind/guard/sessions"
	"rescind/internal/storage/sqldb"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// These tests concern settings and errors that only MySQL and MariaDB have.

func TestServerWithOldSettings(t *testing.T) {
	t.Parallel()
	d := ownDatabase(t, sqltest.MariaDB)
	errorLog := admin(t, d, "SELECT @@datadir") + "errors.log"
	must(d, d.Server.RestartWith("--log-error="+errorLog, "--log-bin=binlog", "--binlog-format=STATEMENT",
		"--sync-binlog=0", "--innodb-default-row-format=compact"))(t)

	db := sized(t, poolOf(t, d.URL()), 1)
	g, log, err := openGuard(t, db, "RESCIND_CLUSTER_KEY=")
	app := sessionsOf(t, must(g, err)(t), sessions.Config{})
	if !strings.Contains(log.String(), "setting=sync_binlog") {
		t.Errorf("the log does not warn of sync_binlog:\n%s", log)
	}

	if rows := admin(t, d, "SELECT COUNT(*) FROM rescind_settings"); rows != "1" {
		t.Errorf("the settings have %s rows", rows)
	}

	must(db.Exec("SET autocommit = 0"))(t) // A write must notice this, although it cannot test the variable.
	tokens := must(app.tryRefresh(t, app.login(t, "augusta", sessions.Options{})))(t)
	if user := admin(t, d, "SELECT user_id FROM rescind_sessions"); user != "augusta" {
		t.Errorf("the committed session is of %q", user)
	}
	must(retrying(func() (any, error) { return nil, app.End(t.Context(), "augusta", tokens.SessionID) }))(t)

	const readKey = "SELECT secret FROM rescind_keys"
	key := admin(t, d, readKey)
	admin(t, d, "DELETE FROM rescind_keys; DELETE FROM rescind_log")
	fixtures.Eventually(t, "the key is written back", func() bool { return admin(t, d, readKey) == key })

	logged := fixtures.ReadText(t, errorLog)
	for name, value := range map[string]string{"key": key, "user": "augusta", "session": tokens.SessionID} {
		if strings.Contains(logged, hex.EncodeToString([]byte(value))) {
			t.Errorf("the server's error log holds the %s:\n%s", name, logged)
		}
	}
}

func TestStatementsRaiseNoWarning(t *testing.T) {
	t.Parallel()
	if !sqltest.UsesMySQL() {
		t.Skip("only MySQL counts warnings by default, and SQLTEST_MYSQL is not set")
	}
	d := sqltest.New(t, sqltest.MariaDB)
	app := openSessions(t, d, sessions.Config{})
	tokens := must(app.tryRefresh(t, app.login(t, "ada", sessions.Options{})))(t)
	must(retrying(func() (any, error) { return nil, app.End(t.Context(), "ada", tokens.SessionID) }))(t)
	app.list(t, "ada")

	const ours = ` FROM performance_schema.events_statements_summary_by_digest
		WHERE schema_name = DATABASE() AND digest_text LIKE '%rescind%' AND digest_text NOT LIKE 'CREATE%'`
	if admin(t, d, "SELECT COUNT(*)"+ours) == "0" {
		t.Fatal("the server has counted no statement")
	}
	if warned := admin(t, d, "SELECT digest_text"+ours+" AND sum_warnings > 0"); warned != "" {
		t.Errorf("these statements raise warnings:\n%s", warned)
	}
}

func TestUnusableAccountFailsTheStart(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.MariaDB)
	for suffix, change := range map[string]string{"_expired": "PASSWORD EXPIRE", "_locked": "ACCOUNT LOCK"} {
		l := newLogin(t, d, suffix)
		admin(t, d, "ALTER USER "+l.name+" "+change)
		_, err := tryOpen(t, poolOf(t, l.url("")))
		if !sqldb.NeedsOperator(err) {
			t.Errorf("after %s, the start waits: %v", change, err)
		}
		wantError(t, err, "locked out this user or host, or the password has expired")
	}
}

func TestWrongVariableInTheDSNFailsTheStart(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.MariaDB)
	for _, parameter := range []string{"colour=1", "sql_mode=%27LAX%27", "time_zone=%27Moon%27"} {
		_, err := tryOpen(t, openByName("mysql")(t, d.DSN()+"?"+parameter, 2))
		wantError(t, err, "the rest of its URL")
	}
}

// The trigger gives the first two attempts the error with which Group Replication settles a conflict.
func TestWriteThatTheGroupRollsBackIsRepeated(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.MariaDB)
	admin(t, d, `CREATE TABLE contested (n bigint);
DELIMITER //
CREATE TRIGGER conflict BEFORE INSERT ON contested FOR EACH ROW BEGIN
	SET @attempts = COALESCE(@attempts, 0) + 1;
	IF @attempts < 3 THEN SIGNAL SQLSTATE '40000' SET MYSQL_ERRNO = 3101; END IF;
END //`)

	insert := sqldb.SQL{MySQL: "INSERT INTO contested VALUES (1)"}
	if changed := must(sqldb.New(poolOf(t, d.URL())).Exec(t.Context(), insert))(t); changed != 1 {
		t.Errorf("the write has changed %d rows", changed)
	}
}
