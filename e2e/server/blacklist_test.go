package server

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

var runBlacklistPage = flag.Bool("blacklist", false, "run docs/server/import-blacklist.md against Redis and PostgreSQL")

// blacklistTables have the columns of devise-jwt and simplejwt.
const blacklistTables = `
create table jwt_denylist (id bigserial primary key, jti varchar not null, exp timestamp(6) not null);
insert into jwt_denylist (jti, exp) values
  ('devise', now() at time zone 'UTC' + interval '1 hour'), ('expired', now() - interval '2 days');
create table token_blacklist_outstandingtoken (id bigserial primary key, token text, created_at timestamptz,
  expires_at timestamptz not null, user_id integer, jti varchar(255) unique);
create table token_blacklist_blacklistedtoken (id bigserial primary key, blacklisted_at timestamptz, token_id bigint);
insert into token_blacklist_outstandingtoken (jti, expires_at) values
  ('outstanding', now() + interval '1 hour'), ('simplejwt', now() + interval '1 hour');
insert into token_blacklist_blacklistedtoken (blacklisted_at, token_id) values (now(), 2);
create table users (id serial primary key, logged_out_at timestamptz);
insert into users (logged_out_at) values (now() - interval '10 minutes'), (null);`

// TestBlacklistPage pastes the commands of docs/server/import-blacklist.md into a shell, beside real servers.
func TestBlacklistPage(t *testing.T) {
	if !*runBlacklistPage {
		t.Skip("run .ci/step blacklist")
	}
	page := fixtures.ReadText(t, "../../docs/server/import-blacklist.md")
	s := startImportSite(t)
	socket := s.file("redis.sock")
	redis := launch.Start(t, "Redis", exec.Command("redis-server", "--port", "0", "--unixsocket", socket, "--save", ""))
	redis.Await("Redis answers", func() bool {
		return launch.Try(t, exec.Command("redis-cli", "-s", socket, "ping")).Code == 0
	})
	postgres := sqltest.New(t, sqltest.Postgres)
	host, port, err := net.SplitHostPort(postgres.Server.Addr)
	launch.Must(t, err)

	environment := append(os.Environ(), "PGHOST="+host, "PGPORT="+port, "PGUSER="+sqltest.User,
		"PGPASSWORD="+sqltest.Password, "PGDATABASE="+postgres.Name, "PGTZ=Asia/Kolkata",
		"RESCIND_HTTP_ADDR="+s.addr, "RESCIND_ADMIN_ADDR=", "RESCIND_ADMIN_TOKEN_FILE=admin.token",
		"PATH="+filepath.Dir(launch.Rescind(t))+":"+os.Getenv("PATH"))
	shell := func(commands string) {
		t.Helper()
		prelude := fmt.Sprintf("redis-cli() { command redis-cli -s %q \"$@\"; }\n", socket)
		cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", prelude+commands)
		cmd.Dir = s.dir
		cmd.Env = environment
		t.Log(launch.Run(t, cmd))
	}

	listed := map[string]string{"user": s.token("u", "1", 20*time.Minute)}
	for _, jti := range []string{"redis-1", "redis-5000", "whole", "devise", "simplejwt"} {
		listed[jti] = s.token(jti, "3", 0)
	}
	others := map[string]string{
		"outstanding": s.token("outstanding", "3", 0), "another key": s.token("cached", "3", 0),
		"a later login": s.token("v", "1", time.Minute), "another user": s.token("w", "2", 20*time.Minute),
	}
	shell("psql -q -v ON_ERROR_STOP=1 <<'SQL'" + blacklistTables + "\nSQL\n" +
		"printf 'set blacklist:redis-%d 1 ex 3600\\n' $(seq 5000) | redis-cli >/dev/null\n" +
		"redis-cli mset cache:cached 1 blacklist:" + listed["whole"] + " 1")
	s.expectChecks(200, "", listed)
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(page, -1) {
		shell(block[1])
	}
	s.expectChecks(401, "", listed)
	s.expectChecks(200, "", others)
}
