package sqlstore

import (
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rescind"
	"rescind/cmd/node/internal/database"
	"rescind/cmd/node/internal/server"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/internal/wiring/config"
)

// mountedSecret is a file that changes as in a Kubernetes volume, where one symbolic link moves to a new directory.
type mountedSecret struct{ dir string }

func (m mountedSecret) path() string { return filepath.Join(m.dir, "url") }

func mountSecret(t *testing.T, content string) mountedSecret {
	m := mountedSecret{dir: t.TempDir()}
	m.swap(t, content)
	if err := os.Symlink("..data/url", m.path()); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m mountedSecret) swap(t *testing.T, content string) {
	version := must(os.MkdirTemp(m.dir, "..version"))(t)
	next := filepath.Join(m.dir, "..data_tmp")
	fixtures.ReplaceFile(t, filepath.Join(version, "url"), content+"\n")
	if err := errors.Join(os.Symlink(version, next), os.Rename(next, filepath.Join(m.dir, "..data"))); err != nil {
		t.Fatal(err)
	}
}

// login is a role of one test, so that its password can change on a shared server.
type login struct {
	d    *sqltest.Database
	name string
}

func newLogin(t *testing.T, d *sqltest.Database, suffix string) login {
	l := login{d: d, name: d.Name + suffix}
	statement := "CREATE ROLE " + l.name + " LOGIN IN ROLE " + sqltest.User + " PASSWORD '" + sqltest.Password + "'"
	if d.Server.Kind == sqltest.MariaDB {
		statement = "CREATE USER " + l.name + " IDENTIFIED BY '" + sqltest.Password + "'; GRANT ALL ON * TO " + l.name
	}
	admin(t, d, statement)
	return l
}

// url returns the URL whose password ends in suffix.
func (l login) url(suffix string) string {
	return strings.Replace(l.d.URL(), sqltest.User+":"+sqltest.Password, l.name+":"+sqltest.Password+suffix, 1)
}

// rotate changes the password, and ends the login's sessions.
func (l login) rotate(t *testing.T, suffix string) {
	password := "'" + sqltest.Password + suffix + "';"
	if l.d.Server.Kind == sqltest.Postgres {
		admin(t, l.d, "ALTER ROLE "+l.name+" PASSWORD "+password+
			"SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = '"+l.name+"'")
		return
	}

	ids := admin(t, l.d, "ALTER USER "+l.name+" IDENTIFIED BY "+password+
		"SELECT id FROM information_schema.processlist WHERE user = '"+l.name+"'")
	for id := range strings.FieldsSeq(ids) {
		_, _ = l.d.Admin("KILL " + id) // The session may have ended by itself.
	}
}

func (l login) hasSessions(t *testing.T) bool {
	query := "SELECT count(*) FROM pg_stat_activity WHERE usename = '" + l.name + "'"
	if l.d.Server.Kind == sqltest.MariaDB {
		query = "SELECT count(*) FROM information_schema.processlist WHERE user = '" + l.name + "'"
	}
	return admin(t, l.d, query) != "0"
}

const adminToken = "an-admin-token-for-tests"

// serve runs 'rescind serve' in this process, and waits until it is ready.
func serve(t testing.TB, urlFile string, args ...string) *server.Service {
	tokenFile := filepath.Join(t.TempDir(), "admin.token")
	fixtures.ReplaceFile(t, tokenFile, adminToken)
	loader := config.Loader{
		Args: []string{
			"--store.url-file", urlFile, "--gossip.off=true", "--http.addr=127.0.0.1:0", "--admin.token-file", tokenFile,
		},
		Environ: []string{"RESCIND_CLUSTER_KEY=" + base64.StdEncoding.EncodeToString(clusterKey)},
	}
	loader.Args = append(loader.Args, args...)
	log := new(logbook)
	s := must(server.Start(t.Context(), log, server.Options{Load: loader.Load}))(t)

	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- s.Run(ctx, nil) }()
	t.Cleanup(func() {
		stop()
		<-done
		if t.Failed() || strings.Contains(log.String(), sqltest.Password) {
			t.Errorf("the log, which must not have the password:\n%s", log)
		}
	})
	fixtures.Eventually(t, "the node is ready", func() bool { return s.Node().Status().Ready })
	return s
}

func TestServeFollowsARotatedLogin(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		other := open(t, d)
		first := newLogin(t, d, "a")
		file := mountSecret(t, first.url(""))
		s := serve(t, file.path())
		expectLogoutsBothWays := func(id string) {
			t.Helper()
			key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: "app", ID: id + "-here"}
			fixtures.Eventually(t, "a logout is stored after the change of the "+id, func() bool {
				_, err := s.Node().Revoke(t.Context(), rescind.Revocation{Key: key}, rescind.AckDefault)
				return err == nil
			})
			other.revoke(t, id)
			fixtures.Eventually(t, "a logout arrives after the change of the "+id, func() bool {
				return s.Node().Check(tokenOf(id)) == rescind.Revoked
			})
		}

		first.rotate(t, "2")
		file.swap(t, first.url("2"))
		expectLogoutsBothWays("password")

		// Vault creates another role, and later takes the rights of the first, whose sessions stay open.
		second := newLogin(t, d, "b")
		file.swap(t, second.url(""))
		fixtures.Eventually(t, "the second login has a session", func() bool { return second.hasSessions(t) })
		if d.Server.Kind == sqltest.Postgres { // MariaDB lets a session keep its rights to a database.
			admin(t, d, "REVOKE "+sqltest.User+" FROM "+first.name)
		}
		expectLogoutsBothWays("role")
	})
}

// The server refuses the former password and the new one, but keeps the open session.
func TestSessionStaysUntilTheNewLoginWorks(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	role := newLogin(t, d, "a")
	url := role.url("")
	log := new(logbook)
	db := closing(t, must(database.Follow(url, func() (string, error) { return url, nil }, log.logger()))(t))
	must(db.ExecContext(t.Context(), "SELECT 1"))(t)

	admin(t, d, "ALTER ROLE "+role.name+" NOLOGIN")
	url = role.url("2")
	fixtures.Eventually(t, "the new login is tried", func() bool {
		must(db.ExecContext(t.Context(), "SELECT 1"))(t)
		return strings.Contains(log.String(), "does not work yet")
	})
}

func TestUnusableURLIsNotFollowed(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		base, _, _ := strings.Cut(d.URL(), "?")
		whole := base + "?sslmode=prefer"
		content, readErr := whole, error(nil)
		log := new(logbook)
		read := func() (string, error) { return content, readErr }
		db := closing(t, must(database.Follow(whole, read, log.logger()))(t))
		db.SetMaxIdleConns(0)
		expectKept := func() {
			t.Helper()
			if err := db.PingContext(t.Context()); err != nil || strings.Contains(log.String(), "has changed") {
				t.Fatalf("with %q in the file: %v\n%s", content, err, log)
			}
		}

		for length := range len(whole) {
			content = whole[:length]
			expectKept()
		}
		for _, content = range []string{base + "?sslmode=disable", base + "2?sslmode=prefer"} {
			expectKept()
		}
		readErr = os.ErrNotExist
		expectKept()
		expectKept()
		if strings.Count(log.String(), readErr.Error()) != 1 || strings.Contains(log.String(), sqltest.Password) {
			t.Errorf("want one warning for the missing file, and no password:\n%s", log)
		}

		content, readErr = strings.Replace(whole, "@", "-early@", 1), nil
		if err := db.PingContext(t.Context()); err != nil {
			t.Errorf("with a password that the server does not know yet: %v", err)
		}
	})
}

func TestStatusNamesTheDatabase(t *testing.T) {
	t.Parallel()
	s := serve(t, mountSecret(t, sqltest.New(t, sqltest.Postgres).URL()).path())
	request := must(http.NewRequestWithContext(t.Context(), "GET", "http://"+s.Addr().String()+"/v1/cluster", nil))(t)
	request.Header.Set("Authorization", "Bearer "+adminToken)
	response := must(http.DefaultClient.Do(request))(t)
	defer response.Body.Close()
	if body := string(must(io.ReadAll(response.Body))(t)); !strings.Contains(body, `"store":"sql"`) {
		t.Errorf("the status does not name the store: %s", body)
	}
}
