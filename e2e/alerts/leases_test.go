//go:build linux

package alerts_test

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/natstest"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/sqltest"
)

// services is two members with a database, and two followers that reach the first member through one address.
type services struct {
	*fixture
	members [2]*node
	feeds   [2]string
	address *netfault.Link

	server, embedded *node // These are a 'rescind serve' and a program with package followguard.
	startEmbedded    func()
}

// startServices lets the members reach their database through the returned link.
func (f *fixture) startServices() (*services, *netfault.Link) {
	s := &services{fixture: f}
	database := sqltest.New(f, sqltest.Postgres)
	toDatabase := natstest.NewLink(f, database.Server.Addr)
	for i, name := range []string{"a", "b"} {
		s.feeds[i] = launch.FreeAddr(f)
		s.members[i] = f.add(name, object{
			"store.kind":    "sql",
			"store.url":     strings.Replace(database.URL(), database.Server.Addr, toDatabase.Addr(), 1),
			"data.dir":      "",
			"gossip.bind":   launch.FreeAddr(f),
			"follow.listen": s.feeds[i],
		}).start()
	}
	s.address = natstest.NewLink(f, s.feeds[0])

	s.server = f.add("server", object{"cluster.follow": s.address.Addr()})
	delete(s.server.settings, "data.dir")
	s.server.set(nil).start().job = "followers"

	program := launch.BuildWith(f, "service", "./testdata/service", "-ldflags=-s -w")
	key := f.rescind("keys", "follower", "--dir", ".")
	s.embedded = f.add("embedded", nil)
	s.embedded.job = "service"
	s.startEmbedded = func() {
		s.embedded.Process = f.spawn("embedded", "env", "JWT_SECRET="+rand.Text()+rand.Text(),
			"RESCIND_CLUSTER_FOLLOW="+s.address.Addr(), "RESCIND_FOLLOW_KEY="+key, program, s.embedded.addr)
	}
	s.startEmbedded()
	return s, toDatabase
}

// leadTo ends the followers' connections, and leads their next ones to another address.
func (s *services) leadTo(address string) {
	s.address.Lead(address)
	s.address.Break()
	s.address.Restore()
}

func (s *services) awaitGuarantee() {
	s.Helper()
	s.awaitTrue(`sum(rescind_next_request_guaranteed) == %d`, len(s.nodes))
}

// lose returns a drill's fault that begins while every node has the guarantee. It ends once the alert fires for exactly
// the instances that match a pattern.
func (s *services) lose(fault func(), count int, instances string) func() {
	return func() {
		s.awaitGuarantee()
		fault()
		const firing = `ALERTS{alertname="RescindNextRequestNotGuaranteed", alertstate="firing"`
		s.awaitTrue(`count(%s, instance=~%q}) == %d and count(%[1]s}) == %[3]d`, firing, instances, count)
	}
}

func followersCutOff(f *fixture) (fault, fix func()) {
	s, _ := f.startServices()
	return s.lose(s.address.Silence, 2, "server|embedded"), s.address.Restore
}

func followersFarAway(f *fixture) (fault, fix func()) {
	s, _ := f.startServices()
	slow, err := netfault.NewLink(netfault.Config{To: s.feeds[0], Delay: 500 * time.Millisecond})
	f.must(err)
	f.Cleanup(slow.Close)

	moveAway := s.lose(func() { s.leadTo(slow.Addr()) }, 2, "server|embedded")
	fault = func() {
		moveAway()
		f.awaitTrue(`max(rescind_staleness_bound_seconds) < 5`) // The followers are connected, so no other alert sees this.
	}
	return fault, func() { s.leadTo(s.feeds[0]) }
}

func databaseLost(f *fixture) (fault, fix func()) {
	s, toDatabase := f.startServices()
	return s.lose(toDatabase.Break, len(f.nodes), ".+"), toDatabase.Restore
}

// wrongAddress lets a replica advertise a port on which nobody listens.
func wrongAddress(f *fixture) (fault, fix func()) {
	database := sqltest.New(f, sqltest.Postgres)
	settings := object{"store.kind": "sql", "store.url": database.URL(), "data.dir": ""}
	bind := launch.FreeAddr(f)
	writer := f.add("a", settings).set(object{"gossip.bind": launch.FreeAddr(f)}).start()
	other := f.add("b", settings).set(object{"gossip.bind": bind}).start()
	writer.keepRevoking()

	advertise := func(address string) { other.stop().set(object{"gossip.advertise": address}).start() }
	return func() { advertise(launch.FreeAddr(f)) }, func() { advertise(bind) }
}

// The members are replaced behind the followers' address, and then the followers, while users log out.
func TestARolloutOfServicesFiresNoAlert(t *testing.T) {
	if !*alerts {
		t.Skip("it runs with -alerts, as in .ci/step alerts")
	}
	s, _ := newFixture(t, build(t, "v1.0.0")).startServices()
	s.expectNoAlertDuring(func() {
		s.awaitGuarantee()
		for i, member := range s.members {
			other := 1 - i
			stopRevoking := s.repeat(200*time.Millisecond, func() { s.members[other].revoke() })
			s.address.Lead(s.feeds[other])
			member.restart()
			member.awaitReady()
			s.awaitQuiet()
			stopRevoking()
		}

		s.server.restart()
		s.embedded.stop()
		s.startEmbedded()
		s.awaitReady()
		s.awaitQuiet()
		s.awaitGuarantee()
	})
}
