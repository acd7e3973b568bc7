//go:build linux

package alerts_test

import (
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/natstest"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/sqltest"
)

// api is three processes of testdata/replica with one database, whose users keep checking tokens and logging out.
type api struct {
	*fixture
	database        *sqltest.Database
	program, secret string
	replicas        []*replica
}

// replica is a process of an api. Each has its own way to the database.
type replica struct {
	*node
	api        *api
	toDatabase *netfault.Link
	environ    []string
}

// startAPI gives the variables in environ to each replica.
func (f *fixture) startAPI(environ ...string) *api {
	a := &api{
		fixture:  f,
		database: sqltest.New(f, sqltest.Postgres),
		program:  launch.BuildWith(f, "replica", "./testdata/replica", "-ldflags=-s -w"),
		secret:   rand.Text() + rand.Text(),
	}
	for _, name := range []string{"a", "b", "c"} {
		a.replicas = append(a.replicas, a.addReplica(name, environ...))
	}
	f.awaitReady()

	for _, r := range a.replicas {
		f.repeat(500*time.Millisecond, func() { r.as(a.token(), "GET", "/v1/check") })
	}
	f.repeat(500*time.Millisecond, func() { a.replicas[0].as(a.token(), "POST", "/logout") })
	return a
}

func (a *api) addReplica(name string, environ ...string) *replica {
	server := a.database.Server.Addr
	r := &replica{node: a.add(name, nil), api: a, toDatabase: natstest.NewLink(a, server)}
	r.environ = append([]string{
		"JWT_SECRET=" + a.secret,
		"USER_CLAIM=id",
		"DATABASE_URL=" + strings.Replace(a.database.URL(), server, r.toDatabase.Addr(), 1),
		"RESCIND_GOSSIP_BIND=" + launch.FreeAddr(a),
	}, environ...)
	r.start()
	return r
}

// token returns an access token of a new user.
func (a *api) token() string {
	user := rand.Text()
	return a.sign(jwt.MapClaims{"id": user, "sub": user, "sid": rand.Text()})
}

func (a *api) sign(claims jwt.MapClaims) string {
	claims["iat"] = time.Now().Unix()
	claims["exp"] = time.Now().Add(30 * time.Minute).Unix()
	raw, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(a.secret)) // Any secret can sign.
	return raw
}

// sql runs statements as the database's administrator.
func (a *api) sql(statements string) {
	a.Helper()
	_, err := a.database.Admin(statements)
	a.must(err)
}

// each returns a function that calls do for each replica.
func (a *api) each(do func(*replica)) func() {
	return func() {
		for _, r := range a.replicas {
			do(r)
		}
	}
}

// start adds the variables in environ for this process only.
func (r *replica) start(environ ...string) {
	args := slices.Concat(r.environ, environ, []string{r.api.program, r.addr})
	r.Process = r.f.spawn(r.name, "env", args...)
}

func (r *replica) replace(environ ...string) {
	r.stop()
	r.start(environ...)
	r.awaitReady()
}

// leadTo ends the replica's connections to the database, and leads its next ones to another address.
func (r *replica) leadTo(address string) {
	r.toDatabase.Lead(address)
	r.toDatabase.Break()
	r.toDatabase.Restore()
}
