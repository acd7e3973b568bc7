//go:build unix

package database_test

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"rescind/cmd/node/internal/database"
	"rescind/internal/storage/sqldb"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// tlsCases gives the outcome of each query at a server without TLS, at one with TLS, and at the latter under a name
// that its certificate lacks. An outcome that is left out is a refusal. The file CA verifies the server, but OTHER does
// not.
var tlsCases = []struct {
	kind                        sqltest.Kind // The zero value means both kinds.
	query                       string
	withoutTLS, right, misnamed string
}{
	{query: "", withoutTLS: plain, right: encrypted, misnamed: encrypted},
	{query: "ssl=false", withoutTLS: plain, right: plain, misnamed: plain},
	{query: "useSSL=false", withoutTLS: plain, right: plain, misnamed: plain},
	{query: "ssl=require", right: encrypted, misnamed: encrypted},
	{query: "useSSL=true", right: encrypted, misnamed: encrypted},
	{query: "sslmode=require&uselibpqcompat=true", right: encrypted, misnamed: encrypted},
	{query: `ssl={"rejectUnauthorized":false}`, right: encrypted, misnamed: encrypted},
	{query: `ssl={"rejectUnauthorized":true}`},
	{query: `ssl={}`},
	{query: `ssl={"rejectUnauthorized":true}&ssl-ca=CA`, right: encrypted},
	{query: "sslaccept=strict"},
	{query: "sslmode=require&sslaccept=strict"},
	{query: "sslmode=require&uselibpqcompat=false"},
	{query: "sslaccept=strict&sslcert=CA", right: encrypted},
	{query: "sslaccept=strict&sslcert=OTHER"},
	{query: "useSSL=true&verifyServerCertificate=true"},
	{query: "sslMode=VERIFY_IDENTITY&ssl-ca=CA", right: encrypted},
	{query: "ssl-mode=VERIFY_CA&ssl-ca=CA", right: encrypted, misnamed: encrypted},
	{query: "ssl-mode=VERIFY_CA&ssl-ca=OTHER"},
	{query: "sslmode=require&sslrootcert=OTHER"},
	{query: "sslrootcert=OTHER"},
	{query: "sslmode=verify-full&sslrootcert=CA&sslcert=CERT&sslkey=KEY", right: encrypted},
	{query: "sslmode=verify-full&sslrootcert=CA.utf16&sslcert=CERT.utf16&sslkey=KEY.utf16", right: encrypted},
	{query: "sslmode=verify-ca&sslrootcert=CA.marked", right: encrypted, misnamed: encrypted},
	{query: "sslmode=require&sslrootcert=OTHER.marked"},
	{query: "sslMode=trust", right: encrypted, misnamed: encrypted},
	{query: "sslaccept=STRICT"},
	{kind: sqltest.Postgres, query: "sslmode=require&sslrootcert=CA", right: encrypted, misnamed: encrypted},
	{kind: sqltest.Postgres, query: "sslmode=prefer&sslrootcert=OTHER", withoutTLS: plain, right: encrypted,
		misnamed: encrypted},
	{kind: sqltest.Postgres, query: "ssl=true", right: encrypted, misnamed: encrypted},
	{kind: sqltest.MariaDB, query: "ssl=true"},
	{kind: sqltest.MariaDB, query: "allowCleartextPasswords=1", right: encrypted, misnamed: encrypted},
	{kind: sqltest.MariaDB, query: "allowCleartextPasswords=1&tls=preferred", right: encrypted, misnamed: encrypted},
	{kind: sqltest.MariaDB, query: "tls=skip-verify&ssl-mode=VERIFY_IDENTITY"},
	{kind: sqltest.MariaDB, query: "sslaccept=accept_invalid_certs", right: encrypted, misnamed: encrypted},
}

func TestNoURLWeakensTLS(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		kind := d.Server.Kind
		certificates, others := t.TempDir(), t.TempDir()
		fixtures.WriteServerCertificate(t, certificates, 1)
		fixtures.WriteClientCertificate(t, certificates, "client")
		fixtures.WriteServerCertificate(t, others, 2)
		saveAsWindowsDoes(t, certificates)
		saveAsWindowsDoes(t, others)
		files := strings.NewReplacer(
			"=CA", "="+filepath.Join(certificates, "cert.pem"), "=OTHER", "="+filepath.Join(others, "cert.pem"),
			"=CERT", "="+filepath.Join(certificates, "client.pem"), "=KEY", "="+filepath.Join(certificates, "client.key"),
		)
		secure := startWithTLS(t, kind, certificates)

		for _, c := range tlsCases {
			if c.kind != "" && c.kind != kind {
				continue
			}
			expect := func(want string, d *sqltest.Database, host string) {
				base, _, _ := strings.Cut(d.URL(), "?")
				url := strings.Replace(base, "127.0.0.1", host, 1) + "?" + files.Replace(c.query)
				if got, err := outcomeOf(t, kind, url); got != cmp.Or(want, refused) {
					t.Errorf("%q at %s is %s, want %s: %v", c.query, host, got, cmp.Or(want, refused), err)
				}
				if want == "" {
					wantLastingRefusal(t, url)
				}
			}
			expect(c.withoutTLS, d, "127.0.0.1")
			expect(c.right, secure, "127.0.0.1")
			expect(c.misnamed, secure, "localhost")
		}

		if kind == sqltest.MariaDB {
			admin(t, secure, "SET GLOBAL require_secure_transport = ON")
			wantLastingRefusal(t, secure.URL()+"?tls=false")
		}
	})
}

// saveAsWindowsDoes copies each file of dir to NAME.marked, in UTF-8 with a byte-order mark, and to NAME.utf16.
func saveAsWindowsDoes(t *testing.T, dir string) {
	for _, path := range must(filepath.Glob(filepath.Join(dir, "*")))(t) {
		text := strings.ReplaceAll(string(must(os.ReadFile(path))(t)), "\n", "\r\n")
		inUTF16 := "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
		for suffix, saved := range map[string]string{".marked": "\uFEFF" + text, ".utf16": inUTF16} {
			if err := os.WriteFile(path+suffix, []byte(saved), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// libpq's variables name the same files, and its mode require verifies the server by such a CA too.
func TestVariablesNameFilesForTLS(t *testing.T) {
	certificates, others := t.TempDir(), t.TempDir()
	fixtures.WriteServerCertificate(t, certificates, 1)
	fixtures.WriteClientCertificate(t, certificates, "client")
	fixtures.WriteServerCertificate(t, others, 2)
	saveAsWindowsDoes(t, certificates)
	url, _, _ := strings.Cut(startWithTLS(t, sqltest.Postgres, certificates).URL(), "?")

	t.Setenv("PGSSLMODE", "require")
	t.Setenv("PGSSLCERT", filepath.Join(certificates, "client.pem.utf16"))
	t.Setenv("PGSSLKEY", filepath.Join(certificates, "client.key.marked"))
	for ca, want := range map[string]string{
		filepath.Join(certificates, "cert.pem.marked"): encrypted,
		filepath.Join(others, "cert.pem"):              refused,
	} {
		t.Setenv("PGSSLROOTCERT", ca)
		if got, err := outcomeOf(t, sqltest.Postgres, url); got != want {
			t.Errorf("with %s, the connection is %s, want %s: %v", ca, got, want, err)
		}
	}
}

// wantLastingRefusal fails the test if a replica would wait for the URL to work.
func wantLastingRefusal(t *testing.T, url string) {
	t.Helper()
	db := must(database.Open(url))(t)
	defer db.Close()
	var err error
	fixtures.Poll(func() bool {
		_, err = sqldb.New(db).Server(t.Context())
		return !errors.Is(err, sqldb.ErrNoAnswer)
	})
	if !sqldb.NeedsOperator(err) {
		t.Errorf("%s gets the error %v, which needs no operator", url, err)
	}
}

// startWithTLS starts a server that offers TLS with cert.pem and key.pem of dir, and returns a database on it.
func startWithTLS(t *testing.T, kind sqltest.Kind, dir string) *sqltest.Database {
	server := must(sqltest.Start(kind))(t)
	t.Cleanup(server.Stop)
	d := must(server.NewDatabase())(t)

	query := "SHOW data_directory"
	if kind == sqltest.MariaDB {
		query = "SELECT @@datadir"
	}
	data := admin(t, d, query)
	owner := must(os.Stat(data))(t).Sys().(*syscall.Stat_t)
	for from, to := range map[string]string{"cert.pem": "server.crt", "key.pem": "server.key"} {
		path := filepath.Join(data, to)
		content := fixtures.ReadText(t, filepath.Join(dir, from))
		err := os.WriteFile(path, []byte(content), 0o600)
		if err := errors.Join(err, os.Chown(path, int(owner.Uid), int(owner.Gid))); err != nil {
			t.Fatal(err)
		}
	}

	if kind == sqltest.MariaDB {
		certificate := filepath.Join(data, "server.crt")
		return must(d, server.RestartWith("--tls-version=TLSv1.2,TLSv1.3", "--ssl-ca="+certificate,
			"--ssl-cert="+certificate, "--ssl-key="+filepath.Join(data, "server.key")))(t)
	}
	admin(t, d, "ALTER SYSTEM SET ssl = on; SELECT pg_reload_conf()")
	fixtures.Eventually(t, "TLS is on", func() bool { return admin(t, d, "SHOW ssl") == "on" })
	return d
}
