package bans

// In these tests, an application changes the name of its issuer.

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	platform "rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

func inAnHour() string { return time.Now().Add(time.Hour).UTC().Format(time.RFC3339) }

// A store starts the members of one list. A member that has stopped is replaced by the next one with its number.
type store func(number int, own settings, env ...string) *program

// inMemory returns a store for guards whose package is pkg. Member 0 is the seed.
func inMemory(s *site, pkg string) store {
	key := platform.RandomKey()
	addrs := []string{launch.FreeAddr(s), launch.FreeAddr(s)}
	return func(number int, own settings, env ...string) *program {
		env = append(env,
			"RESCIND_CLUSTER_KEY="+key,
			"RESCIND_GOSSIP_BIND="+addrs[number],
			"RESCIND_GOSSIP_JOIN="+addrs[0])
		return s.launchService(own, false, []string{"-import", pkg}, env)
	}
}

// inTables returns a store for guards whose package is pkg.
func inTables(s *site, pkg string) store {
	return func(_ int, own settings, env ...string) *program {
		return s.launchService(own, false, append(s.databaseFlags(), "-import", pkg), append(env, "RESCIND_GOSSIP_OFF=true"))
	}
}

// onDisks returns a store for servers that each have a disk. Member 0 is the seed.
func onDisks(s *site) store {
	key := platform.RandomKey()
	addrs := []string{launch.FreeAddr(s), launch.FreeAddr(s)}
	dirs := []string{s.TempDir(), s.TempDir()}
	return func(number int, own settings, env ...string) *program {
		env = append(env,
			"RESCIND_CLUSTER_KEY="+key,
			"RESCIND_DATA_DIR="+dirs[number],
			"RESCIND_GOSSIP_BIND="+addrs[number],
			"RESCIND_GOSSIP_JOIN="+addrs[0],
			platform.ServeStale)
		return s.serve(s.serverSettings(own), env...)
	}
}

// onJetStream returns a store for servers without disks.
func onJetStream(s *site) store {
	machines := platform.New(s.T, platform.Config{})
	nats := machines.AddNATS(`jetstream {store_dir: "` + s.TempDir() + `", sync_interval: always}`)
	common := []string{
		nats.Variable(),
		"RESCIND_CLUSTER_KEY=" + machines.Key,
		"RESCIND_STORE_KIND=jetstream",
		"RESCIND_STORE_MAX_BYTES=64MiB",
		"RESCIND_STORE_DANGEROUSLY_ASSUME_SYNC=true",
	}
	return func(_ int, own settings, env ...string) *program {
		return s.serve(s.serverSettings(own), slices.Concat(common, env)...)
	}
}

func TestARenameNeedsAnAliasInEachStore(t *testing.T) {
	t.Parallel()
	for name, newStore := range map[string]func(*site) store{
		"memory":    func(s *site) store { return inMemory(s, "auto") },
		"disks":     onDisks,
		"JetStream": onJetStream,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			start := newStore(s)
			first := s.serving(start(0, shop), shop)
			second := s.serving(start(1, shop), shop)
			s.ban(first, "eve")
			s.awaitBanned(second, shop, "eve")
			second.stop()

			s.wantRefusal(func() *program { return start(1, blog) }, `"blog" is new`)
			s.awaitBanned(s.started(start(1, blog.withAlias("shop"))), blog, "eve")
			s.awaitValid(first, shop, "ada")
		})
	}
}

func TestADeclaredChangeLetsAGuardGiveUpItsName(t *testing.T) {
	t.Parallel()
	for name, newStore := range map[string]func(*testing.T) (*site, store){
		"gossipguard": func(t *testing.T) (*site, store) {
			s := newSite(t)
			return s, inMemory(s, "gossipguard")
		},
		"auto": func(t *testing.T) (*site, store) {
			s := newSiteOn(t, sqltest.Postgres)
			return s, inTables(s, "auto")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, start := newStore(t)
			former := s.serving(start(0, shop), shop)
			s.call(former, "POST /ban/eve", "")

			const variable = "RESCIND_TOKENS_CHANGE_UNTIL"
			past := time.Now().Add(-time.Minute).UTC().Format(time.RFC3339)
			s.wantRefusal(func() *program { return start(1, blog, variable+"="+past) }, `"blog" is new`)

			declared := s.serving(start(1, blog, variable+"="+inAnHour()), blog)
			s.call(declared, "POST /ban/bob", "")
			s.awaitValid(declared, blog, "eve")
			s.awaitValid(former, shop, "ada")
			declared.stop()

			s.awaitBanned(s.started(start(1, blog)), blog, "bob")
		})
	}
}

func TestADeclaredChangeLetsAServerReloadAnotherName(t *testing.T) {
	t.Parallel()
	s := newSiteOn(t, sqltest.Postgres)
	file := s.serverSettings(shop)
	server := s.serving(s.serve(file, s.inDatabase()...), shop)
	s.ban(server, "eve")
	reload := func(more string) {
		fixtures.ReplaceFile(s, file, s.serverText(more, blog))
		server.process.Signal(syscall.SIGHUP)
	}

	reload("")
	server.process.Await("the reload is refused", func() bool {
		return strings.Contains(server.log(), "is new to this list")
	})
	s.awaitBanned(server, shop, "eve")

	reload("change-until: " + inAnHour() + ",")
	s.awaitValid(server, blog, "eve")
	s.ban(server, "bob")
	server.stop()

	s.awaitBanned(s.started(s.serve(s.serverSettings(blog), s.inDatabase()...)), blog, "bob")
}

func TestADeveloperChangesThePortOfAKilledProgram(t *testing.T) {
	t.Parallel()
	play := func(s *site, start store, awaitStatement func(name string)) {
		for _, name := range []string{"", "http://localhost:8080", "http://localhost:9090", "http://localhost:8080"} {
			own := settings{name: name, secret: sharedSecret}
			p := s.serving(start(0, own), own)
			awaitStatement(own.issuer())
			p.process.Kill()
		}
	}

	t.Run("gossipguard", func(t *testing.T) {
		t.Parallel()
		s := newSite(t)
		play(s, inMemory(s, "gossipguard"), func(string) {}) // The statement ends with the process.
	})
	onEachDatabase(t, func(s *site) {
		play(s, inTables(s, "sqlguard"), func(name string) { s.awaitRow(name, isProven) })
	})
}
