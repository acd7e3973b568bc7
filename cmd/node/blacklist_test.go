//go:build unix

package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

var runBlacklistPage = flag.Bool("blacklist", false, "run docs/blacklist.md against Redis and PostgreSQL")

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

// TestBlacklistPage pastes the commands of docs/blacklist.md into a shell, beside real servers. Both servers listen
// only on sockets in a temporary directory.
func TestBlacklistPage(t *testing.T) {
	if !*runBlacklistPage {
		t.Skip("run .ci/step blacklist")
	}
	page, err := os.ReadFile("../../docs/blacklist.md")
	if err != nil {
		t.Fatal(err)
	}
	s := startImportSite(t)
	redis := filepath.Join(s.dir, "redis.sock")
	start(t, s.dir, "redis-server", "--port", "0", "--unixsocket", redis, "--save", "")
	fixtures.Eventually(t, "Redis answers", func() bool {
		return exec.Command("redis-cli", "-s", redis, "ping").Run() == nil
	})
	environment := append(os.Environ(), "PGHOST="+startPostgres(t), "PGPORT=5432", "PGUSER=postgres",
		"PGDATABASE=postgres", "PGTZ=Asia/Kolkata", "RESCIND_HTTP_ADDR="+s.addr, "RESCIND_ADMIN_ADDR=",
		"RESCIND_ADMIN_TOKEN_FILE=admin.token", "PATH="+filepath.Dir(binary(t, "rescind"))+":"+os.Getenv("PATH"))
	shell := func(commands string) {
		t.Helper()
		prelude := fmt.Sprintf("redis-cli() { command redis-cli -s %q \"$@\"; }\n", redis)
		cmd := exec.CommandContext(t.Context(), "bash", "-e", "-o", "pipefail", "-c", prelude+commands)
		cmd.Dir, cmd.Env = s.dir, environment
		out, err := cmd.CombinedOutput()
		if t.Logf("%s", out); err != nil {
			t.Fatalf("%s\nfailed: %v", commands, err)
		}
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
	s.expect(t, 200, "", listed)
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllSubmatch(page, -1) {
		shell(string(block[1]))
	}
	s.expect(t, 401, "", listed)
	s.expect(t, 200, "", others)
}

// startPostgres runs a new database until the test ends, and returns the directory of its socket.
func startPostgres(t *testing.T) string {
	t.Helper()
	programs, _ := filepath.Glob("/usr/lib/postgresql/*/bin/pg_ctl")
	if len(programs) == 0 {
		t.Fatal("Debian's postgresql is not installed")
	}
	as := func(args ...string) string {
		t.Helper()
		if os.Getuid() == 0 { // PostgreSQL refuses to run as root.
			args = append([]string{"runuser", "-u", "postgres", "--"}, args...)
		}
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = "/"
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	control, dir := programs[len(programs)-1], as("mktemp", "-d", "/tmp/rescind-postgres-XXXXXX")
	t.Cleanup(func() { os.RemoveAll(dir) })
	as(control, "init", "-D", dir, "-o", "--no-sync -A trust -U postgres")
	as(control, "start", "-D", dir, "-l", filepath.Join(dir, "log"), "-o", "-p 5432 -c listen_addresses= -k "+dir)
	t.Cleanup(func() { as(control, "stop", "-D", dir, "-m", "immediate") })
	return dir
}
