package database_test

import (
	"net"
	"net/url"
	"strings"
	"testing"

	"rescind/cmd/node/internal/database"
	"rescind/internal/testing/sqltest"
)

// These are the outcomes of a connection.
const (
	plain     = "plain"
	encrypted = "encrypted"
	refused   = "refused"
)

// outcomeOf connects with a URL, and asks the server whether the session is encrypted.
func outcomeOf(t *testing.T, kind sqltest.Kind, url string) (outcome string, cause error) {
	t.Helper()
	db, err := database.Open(url)
	if err != nil {
		return "invalid", err
	}
	defer db.Close()
	query := "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
	if kind == sqltest.MariaDB {
		query = "SELECT variable_value <> '' FROM information_schema.session_status WHERE variable_name = 'SSL_CIPHER'"
	}
	if sqltest.UsesMySQL() {
		query = strings.Replace(query, "information_schema", "performance_schema", 1)
	}
	var isEncrypted bool
	if err := db.QueryRowContext(t.Context(), query).Scan(&isEncrypted); err != nil {
		return refused, err
	}
	if isEncrypted {
		return encrypted, nil
	}
	return plain, nil
}

// fill returns a function that completes a URL for d. Its placeholders are LOGIN, ADDR, PORT, NAME and SOCKET, which is
// a directory for PostgreSQL, and the percent-encoded ENCODED.
func fill(t *testing.T, d *sqltest.Database) func(string) string {
	query := "SHOW unix_socket_directories"
	if d.Server.Kind == sqltest.MariaDB {
		query = "SELECT @@socket"
	}
	socket := admin(t, d, query)
	_, port, _ := net.SplitHostPort(d.Server.Addr)
	return strings.NewReplacer(
		"LOGIN", sqltest.User+":"+sqltest.Password, "ADDR", d.Server.Addr, "PORT", port, "NAME", d.Name,
		"SOCKET", socket, "ENCODED", url.QueryEscape(socket),
	).Replace
}

func TestURLsAsToolsWriteThem(t *testing.T) {
	asJDBC := "?user=" + sqltest.User + "&password=" + sqltest.Password
	urls := map[sqltest.Kind][]string{
		sqltest.Postgres: {
			"postgresql://LOGIN@ADDR/NAME?serverVersion=15&charset=utf8",
			"postgres://LOGIN@ADDR/NAME?pool_max_conns=10&pool_max_conn_lifetime=1h&binary_parameters=yes",
			"postgres://LOGIN@ADDR/NAME?schema=public&connection_limit=5&sslaccept=accept_invalid_certs",
			"postgres://LOGIN@ADDR/NAME?uselibpqcompat=true&sslmode=prefer",
			"postgres://LOGIN@ADDR/NAME?ssl=false",
			"postgres://LOGIN@ADDR/NAME?target_session_attrs=READ-WRITE&channel_binding=Prefer",
			"postgres://LOGIN@ADDR/NAME?work_mem=8MB&TimeZone=UTC&app.tenant=a&options=-c%20jit%3Doff",
			"postgres://LOGIN@ADDR,ADDR/NAME?target_session_attrs=read-write",
			"jdbc:postgresql://ADDR/NAME" + asJDBC + "&ApplicationName=shop&prepareThreshold=0",
			"postgresql+pg8000://LOGIN@/NAME?unix_sock=SOCKET/.s.PGSQL.PORT",
			"postgresql://LOGIN@/NAME?host=SOCKET&port=PORT",
			"postgresql://LOGIN@localhost:PORT/NAME?host=SOCKET/",
			"postgres://LOGIN@ENCODED:PORT/NAME",
			"postgres://LOGIN@/SOCKET/NAME?port=PORT",
			"postgres://LOGIN@SOCKET:PORT/NAME",
		},
		sqltest.MariaDB: {
			"mysql://LOGIN@ADDR/NAME?serverVersion=10.11.2-MariaDB&charset=utf8mb4",
			"mysql://LOGIN@ADDR/NAME?parseTime=true&loc=Local&timezone=Z&connectionLimit=5",
			"mysql+mysqlconnector://LOGIN@ADDR/NAME?auth_plugin=mysql_native_password",
			"mysql://LOGIN@ADDR/NAME?allowCleartextPasswords=false",
			"mysql://LOGIN@unix(SOCKET)/NAME?allowCleartextPasswords=true",
			"mysql://LOGIN@tcp(ADDR)/NAME?multiStatements=true",
			"jdbc:mysql://ADDR/NAME" + asJDBC + "&useSSL=false&allowPublicKeyRetrieval=true&serverTimezone=UTC",
			"mysql+pymysql://LOGIN@/NAME?unix_socket=SOCKET",
			"mysql://LOGIN@localhost/NAME?socketPath=SOCKET",
			"mysql://LOGIN@localhost/NAME?socket=(SOCKET)",
			"mysql://LOGIN@/NAME?host=SOCKET",
			"mysql://LOGIN@unix(SOCKET)/NAME",
			"mysql://LOGIN@ENCODED/NAME",
			"mysql://LOGIN@/SOCKET/NAME",
		},
	}
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		complete := fill(t, d)
		for _, url := range urls[d.Server.Kind] {
			if got, err := outcomeOf(t, d.Server.Kind, complete(url)); got != plain {
				t.Errorf("%s is %s: %v", url, got, err)
			}
		}
	})
}

func TestPlusInAParameterOfPostgres(t *testing.T) {
	t.Parallel()
	complete := fill(t, sqltest.New(t, sqltest.Postgres))
	for prefix, want := range map[string]string{"": "ab+cd", "jdbc:": "ab cd"} {
		db := must(database.Open(complete(prefix + "postgresql://LOGIN@ADDR/NAME?application_name=ab+cd")))(t)
		defer db.Close()
		var got string
		if err := db.QueryRowContext(t.Context(), "SHOW application_name").Scan(&got); err != nil || got != want {
			t.Errorf("%spostgresql: the server got %q, want %q: %v", prefix, got, want, err)
		}
	}
}

// Every setting that the server lets a session change is a valid parameter.
func TestSettingsOfPostgresAreParameters(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	names := admin(t, d, "SELECT name FROM pg_settings WHERE context = 'user' AND category <> 'Developer Options'")
	for name := range strings.FieldsSeq(names) {
		db, err := database.Open(d.URL() + "&" + name + "=1")
		if err != nil {
			t.Error(err)
			continue
		}
		db.Close()
	}
}

func TestRefusedParametersAreNamed(t *testing.T) {
	t.Parallel()
	login := "://app:" + sqltest.Password + "@127.0.0.1/app?"
	for url, want := range map[string]string{
		"postgres" + login + "colour=red":                       "unknown parameter colour; remove it",
		"postgres" + login + "sslcrl=crl.pem":                   "unknown parameter sslcrl; remove it, and describe TLS",
		"postgres" + login + "sslmode=":                         "sslmode must be",
		"postgres" + login + "sslmode=disable&ssl=true":         "sslmode turns TLS off, but its ssl asks",
		"postgres" + login + "sslmode=require&sslmode=disable":  "turns TLS off",
		"postgres" + login + "pool=5?sslmode=require":           "separate them with &",
		"postgres" + login + "gssencmode=require":               "gssencmode asks for GSSAPI",
		"postgres" + login + "gssencmode=REQUIRE":               "gssencmode asks for GSSAPI",
		"postgres" + login + "target_session_attrs=standby":     "set it to read-write",
		"postgres" + login + "channel_binding=maybe":            "channel_binding",
		"postgres" + login + "sslkey=" + sqltest.Password:       "sslkey must name a readable PEM file",
		"postgres" + login + "cloudSqlInstance=p:r:i":           "host=/cloudsql/",
		"mysql" + login + "sslidentity=client.p12":              "sslidentity; convert",
		"mysql" + login + "sslaccept=lax":                       "sslaccept must be strict or",
		"mysql" + login + "ssl=Amazon%20RDS":                    "name the CA's PEM file",
		"mysql" + login + `ssl={"ca":"x"}`:                      "name the CA's PEM file",
		"mysql" + login + "useSSL=false&requireSSL=true":        "useSSL turns TLS off",
		"mysql" + login + "allowCleartextPasswords=1&tls=0":     "needs TLS, but its tls turns",
		"mysql" + login + "autocommit=0":                        "unknown parameter autocommit",
		"mysql" + login + "wsrep_sync_wait=7,autocommit%3D0":    "wsrep_sync_wait must be a number or one word",
		"mysql://app:1?" + sqltest.Password + "=@127.0.0.1/app": "percent-encode",
		"mysql://app@127.0.0.1":                                 "names no database",
	} {
		_, err := database.Open(url)
		wantError(t, err, want)
	}
}

func TestAmbiguousTLSGetsAWarning(t *testing.T) {
	for query, want := range map[string]bool{"ssl=true": true, "ssl=true&sslmode=require": false, "ssl=require": false} {
		if got := database.Warning("postgres://app@127.0.0.1/app?" + query); (got != "") != want {
			t.Errorf("%s: got the warning %q", query, got)
		}
	}
}
