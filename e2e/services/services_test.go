package services

import (
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/sqltest"
)

func TestNextRequestGets401InEveryService(t *testing.T) {
	eachDatabase(t, func(s *shop) {
		s.env = []string{"RESCIND_CLUSTER_NAME=shop"}
		parent := s.newLogin("parent")
		other := s.newLogin("other", "RESCIND_FOLLOW_LISTEN=")
		serve(parent, other)
		follow := s.following(parent)
		orders := s.newService("orders", "followguard", follow...)
		chat := s.newService("chat", "auto", follow...)
		followers := []*service{orders, chat, s.newServer("sidecar", follow...)}
		for _, v := range []*service{s.newService("strict", "followguard"), s.newServer("strict sidecar")} {
			v.env = slices.Concat(v.env, follow, []string{"RESCIND_CHECKS_ON_STALE=strict"})
			v.isStrict = true
			followers = append(followers, v)
		}
		serve(followers...)
		honest := parent.logIn()
		awaitPromise(honest, orders, chat)
		for _, v := range followers {
			v.Await(v.name+" accepts a good token", func() bool {
				return v.send("GET /v1/check", honest.Raw).status == http.StatusOK
			})
		}

		parent.playAll(followers...)
		other.playAll(followers...)

		script := s.newWithDatabase("script", "sqlguard")
		database := "--database=" + s.db.URL()
		for _, end := range []func(user string) *exec.Cmd{
			func(user string) *exec.Cmd { return script.command("ban", user) },
			func(user string) *exec.Cmd { return script.command("role", user) },
			func(user string) *exec.Cmd { return s.command("revoke", database, "--scope", "sub", "--id", user) },
			func(user string) *exec.Cmd { return s.command("suspend", database, user) },
		} {
			u := parent.logIn()
			check(u, followers...)
			u.Begin()
			launch.Run(s, end(u.name))
			u.Confirm()
			check(u, followers...)
		}

		for _, action := range []string{"ban", "reinstate"} {
			if got := orders.send("POST /"+action+"/"+honest.name, ""); !strings.Contains(got.body, "follow.writes") {
				s.Errorf("a follower answers %s with %v", action, got)
			}
		}
		check(parent.refresh(honest), followers...)
	})
}

func TestKeysFollowerFindsTheKey(t *testing.T) {
	eachDatabase(t, func(s *shop) {
		try := func(env []string, flags ...string) launch.Result {
			cmd := s.command(append([]string{"keys", "follower"}, flags...)...)
			cmd.Env = append([]string{}, env...)
			return launch.Try(s, cmd)
		}
		wantError := func(got launch.Result, want string) {
			if got.Code == 0 || got.Stdout != "" || !strings.Contains(got.Stderr, want) {
				s.Errorf("got %+v, want %q", got, want)
			}
		}
		database := "--database=" + s.db.URL()
		wantError(try(nil, database), "has no list")

		login := s.newLogin("login", "RESCIND_CLUSTER_NAME=shop")
		serve(login)
		stored, err := s.db.Admin("SELECT secret FROM rescind_keys")
		launch.Must(s, err)
		with := func(variable string) []string { return append(slices.Clone(login.env), variable) }

		want := try(login.env, database).Stdout
		for name, got := range map[string]launch.Result{
			"a file":          try(login.env, "--database-file", s.write("url", s.db.URL()+"\r\n")),
			"the name's flag": try(nil, database, "--cluster-name=shop"),
			"the store's URL": try(with("RESCIND_STORE_URL=" + s.db.URL())),
			"the given key":   try(with("RESCIND_CLUSTER_KEY=" + stored)),
			"a settings file": try(with("RESCIND_CONFIG=" + s.write("node.yaml", "store: {url: '"+s.db.URL()+"'}"))),
		} {
			if got.Code != 0 || got.Stdout != want {
				s.Errorf("with %s, the command prints another key: %s", name, got.Stderr)
			}
		}

		wantError(try(nil, database), "set RESCIND_CLUSTER_NAME")
		wantError(try(login.env), "--database")
		wantError(try(login.env, "--database="), "it is empty")
		wantError(try(with(givenKey), database), "another key")
	})
}

func TestServicesStartInAnyOrder(t *testing.T) {
	onlyLong(t)
	eachDatabase(t, func(s *shop) {
		login := s.newLogin("login")
		serve(login)
		honest := login.logIn()
		orders := s.newService("orders", "followguard", s.following(login)...)
		chat := s.newService("chat", "auto", s.following(login)...)
		login.Stop()

		for _, order := range [][]*service{
			{login, orders, chat}, {login, chat, orders}, {orders, login, chat},
			{chat, login, orders}, {orders, chat, login}, {chat, orders, login},
		} {
			for _, v := range order {
				v.start()
				v.awaitLog("opening the guard")
				if v == login {
					awaitReady(login)
				}
			}
			awaitReady(order...)
			login.playAll(orders, chat)
			honest = login.refresh(honest)
			check(honest, order...)
			for _, v := range order {
				v.Stop()
			}
		}
	})
}

func TestBanAfterTheLoginServiceWasAtZero(t *testing.T) {
	onlyLong(t)
	eachDatabase(t, func(s *shop) {
		login := s.newLogin("login")
		serve(login)
		orders := s.newService("orders", "followguard", s.following(login)...)
		serving := s.newService("serving", "followguard",
			append(s.following(login), "RESCIND_CHECKS_ON_STALE=serve")...)
		rejecting := s.newService("rejecting", "followguard",
			append(s.following(login), "RESCIND_CHECKS_ON_STALE=reject", "RESCIND_CHECKS_MAX_STALENESS=20s")...)
		serve(orders, serving, rejecting)
		u := login.logIn()

		login.Stop()
		for _, v := range []*service{orders, rejecting} {
			v.Await("the stale follower refuses", func() bool {
				return v.send("GET /v1/check", u.Raw).status == http.StatusServiceUnavailable
			})
		}
		if serving.check(u) {
			s.Error("a follower without a parent gives the promise")
		}

		serve(login)
		login.end(u, "ban")
		check(u, orders, serving, rejecting)
	})
}

func TestFollowerStartsFromAStandbyParent(t *testing.T) {
	onlyLong(t)
	eachDatabase(t, func(s *shop) {
		login := s.newLogin("login")
		serve(login)
		honest := login.logIn()
		banned := login.logIn()
		login.end(banned, "ban")
		login.Stop()

		standby := s.newServer("standby", "RESCIND_STORE_URL="+s.db.URL(), "RESCIND_GOSSIP_OFF=true")
		standby.feed = launch.FreeAddr(s)
		standby.args = []string{
			"serve", "--http.addr", standby.addr, "--follow.listen", standby.feed, "--tokens.max-lifetime", "1h",
		}
		orders := s.newService("orders", "followguard", s.following(login, standby)...)
		serve(standby, orders)
		check(honest, orders)
		check(banned, orders)

		misnamed := s.newService("misnamed", "followguard", append(s.following(standby), "ISSUER=other")...)
		said, err := misnamed.command("ban", "nobody").CombinedOutput()
		if err == nil || !strings.Contains(string(said), "the settings differ from the parent's") {
			s.Errorf("a follower with another issuer has said: %s", said)
		}

		serve(login)
		login.playAll(orders)
	})
}

func TestOutageOfTheDatabase(t *testing.T) {
	onlyLong(t)
	eachDatabase(t, func(s *shop) {
		server, err := sqltest.Start(s.kind)
		launch.Must(s, err)
		s.Cleanup(server.Stop)
		s.db, err = server.NewDatabase()
		launch.Must(s, err)

		login := s.newLogin("login")
		serve(login)
		orders := s.newService("orders", "followguard", s.following(login)...)
		added := s.newService("added", "followguard", s.following(login)...)
		serve(orders)
		honest := login.logIn()
		before := login.logIn()
		during := login.logIn()
		login.end(before, "logout")

		server.Crash()
		orders.Await("the follower withdraws the promise", func() bool { return !orders.check(honest) })
		during.Begin()
		if got := login.send("POST /logout", during.Raw); got.status != http.StatusServiceUnavailable {
			s.Errorf("a logout without the database gets %v", got)
		}
		serve(added)
		check(honest, orders, added)
		check(before, orders, added)

		launch.Must(s, server.Restart())
		awaitPromise(honest, orders, added)
		login.Await("logouts work", func() bool { return login.send("POST /ban/"+during.name, "").status == http.StatusOK })
		during.Confirm()
		check(during, orders, added)
		login.playAll(orders, added)
		check(login.refresh(honest), orders, added)
	})
}

func TestFrozenFollowerHoldsNobodyUp(t *testing.T) {
	onlyLong(t)
	eachDatabase(t, func(s *shop) {
		login := s.newLogin("login")
		serve(login)
		orders := s.newService("orders", "followguard", s.following(login)...)
		frozen := s.newService("frozen", "followguard", s.following(login)...)
		serve(orders, frozen)
		honest := login.logIn()
		u := login.logIn()
		awaitPromise(honest, orders, frozen)

		frozen.Freeze()
		login.playAll(orders)
		login.end(u, "logout")
		awaitPromise(honest, orders) // The other follower gets leases, although the frozen one acknowledges nothing.
		frozen.Thaw()
		check(u, frozen)
	})
}
