package sqlstore

// These tests add RESCIND_NATS_URL to replicas whose database stores the cluster key.

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"rescind/cluster"
	"rescind/guard/gossipguard"
	"rescind/internal/network/seal"
	"rescind/internal/protocol/fleet"
	"rescind/internal/protocol/keys"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

var (
	withOnlyNATS = program{open: gossipguard.Open, variables: []string{"RESCIND_GOSSIP_OFF=true"}}
	besideGossip = program{open: gossipguard.Open, variables: gossiping.variables}
	natsPrograms = map[string]program{"alone": withOnlyNATS, "beside gossip": besideGossip}
)

// natsServer is a NATS server whose one user has only the permissions that docs/library/nats.md gives the transport.
type natsServer struct{ addr string }

func startNATS(t *testing.T) natsServer {
	t.Helper()
	subjects := &server.SubjectPermission{Allow: []string{"rescind.rescind.all", "rescind.rescind.node.*"}}
	user := &server.User{
		Username:    "app",
		Password:    "public",
		Permissions: &server.Permissions{Publish: subjects, Subscribe: subjects},
	}
	options := &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, NoSigs: true, Users: []*server.User{user}}
	s := must(server.NewServer(options))(t)
	s.Start()
	t.Cleanup(s.Shutdown)
	if !s.ReadyForConnections(fixtures.Patience) {
		t.Fatal("the NATS server has not started")
	}
	return natsServer{addr: s.Addr().String()}
}

func (s natsServer) url() string      { return "nats://app:public@" + s.addr }
func (s natsServer) variable() string { return "RESCIND_NATS_URL=" + s.url() }

func (a app) status() cluster.Status { return a.Node().(*cluster.Node).Status() }

// tryLogOut makes one attempt, which a replica without its database answers with 503.
func (a app) tryLogOut(raw string) {
	request := httptest.NewRequest(http.MethodPost, "/logout", nil)
	request.Header.Set("Authorization", "Bearer "+raw)
	a.Logout(httptest.NewRecorder(), request)
}

// awaitTransport logs tokens out at a until one reaches the other replica. If either has no database, a transport has
// carried that logout.
func (a app) awaitTransport(t *testing.T, other app) {
	t.Helper()
	var ended []string
	fixtures.Eventually(t, "a logout arrives", func() bool {
		ended = append(ended, mint(t, rand.Text()))
		a.tryLogOut(ended[len(ended)-1])
		return slices.ContainsFunc(ended, func(raw string) bool { return other.refuses(t, raw) })
	})
}

// startBehindLink starts a replica that loses its database when cutOff is called.
func (p program) startBehindLink(t *testing.T, d *sqltest.Database) (_ app, cutOff func()) {
	t.Helper()
	link := linkTo(t, d.Server.Addr)
	a := must(p.tryStart(t, poolOf(t, strings.Replace(d.URL(), d.Server.Addr, link.Addr(), 1))))(t)
	t.Cleanup(link.Restore)
	return a, link.Break
}

// endRegistration deletes the registration of a replica that cannot renew it.
func (a app) endRegistration(t *testing.T, d *sqltest.Database) {
	t.Helper()
	origin := must(strconv.ParseUint(a.status().Origin, 16, 64))(t)
	admin(t, d, fmt.Sprint("DELETE FROM rescind_peers WHERE node = ", int64(origin)))
}

func TestNATSAloneCarriesLogouts(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		p := withOnlyNATS.with(startNATS(t).variable())
		viaAuto := program{variables: p.variables}
		replicas := []app{p.start(t, d), p.start(t, d), viaAuto.start(t, d)}
		for i, here := range replicas {
			here.awaitGossip(t, 2)
			ended := mint(t, fmt.Sprint("ended-", i))
			here.logOut(t, ended)
			for _, there := range replicas {
				there.wantRefused(t, ended)
			}
			if s := here.status(); len(s.Transports) != 1 || s.Transports[0].Name != "nats" {
				t.Errorf("the transports are %+v", s.Transports)
			}
		}
	})
}

func TestNATSAloneCarriesBans(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	p := withOnlyNATS.with(startNATS(t).variable())
	at, other := p.start(t, d), p.start(t, d)
	at.awaitGossip(t, 1)

	replicas := pair{at: guarded{Guard: at.Guard, log: at.log}, other: guarded{Guard: other.Guard, log: other.log}}
	testSuspendUntil(t, replicas)
}

// Each step replaces one of two replicas. Replicas without a common transport still share the database.
func TestRolloutAddsAndRemovesNATS(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		variable := startNATS(t).variable()
		both, alone := besideGossip.with(variable), withOnlyNATS.with(variable)
		older, newer := gossiping.start(t, d), gossiping.start(t, d)
		var ended []string
		for i, step := range []struct {
			next          program
			hasCommonPath bool
		}{
			{next: both, hasCommonPath: true},
			{next: both, hasCommonPath: true},
			{next: alone, hasCommonPath: true},
			{next: gossiping},
		} {
			next := step.next.start(t, d)
			older.Close()
			older, newer = newer, next
			if step.hasCommonPath {
				newer.awaitGossip(t, 1)
				older.awaitGossip(t, 1)
			}

			ended = append(ended, mint(t, fmt.Sprint("at the older ", i)), mint(t, fmt.Sprint("at the newer ", i)))
			older.logOut(t, ended[2*i])
			newer.logOut(t, ended[2*i+1])
			older.wantRefused(t, ended...)
			newer.wantRefused(t, ended...)
		}
	})
}

func TestReplicasStartAndLogOutWhileNATSIsDown(t *testing.T) {
	for name, p := range natsPrograms {
		t.Run(name, func(t *testing.T) {
			eachServer(t, func(t *testing.T, d *sqltest.Database) {
				link := linkTo(t, startNATS(t).addr)
				link.Break()
				p := p.with(natsServer{addr: link.Addr()}.variable())
				a, b := p.start(t, d), p.start(t, d)
				logOutAtA := func(user string) {
					ended := mint(t, user)
					a.logOut(t, ended)
					b.wantRefused(t, ended)
				}
				logOutAtA("before NATS")

				link.Restore()
				fixtures.Eventually(t, "both replicas connect", func() bool { return a.hasNATS() && b.hasNATS() })
				a.awaitGossip(t, 1)

				link.Break()
				logOutAtA("after NATS")
			})
		})
	}
}

func (a app) hasNATS() bool {
	transports := a.status().Transports
	return transports[len(transports)-1].Connected
}

func TestReplicaWithoutItsDatabaseKeepsItsPeersOnNATS(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		p := withOnlyNATS.with(startNATS(t).variable())
		healthy := p.start(t, d)
		isolated, cutOff := p.startBehindLink(t, d)
		healthy.awaitGossip(t, 1)

		cutOff()
		isolated.endRegistration(t, d)
		healthy.logOut(t, mint(t, "reads the registrations"))
		healthy.awaitTransport(t, isolated)
		isolated.awaitTransport(t, healthy)
	})
}

// wantSeparate logs out at both replicas. Each logout must reach the given peer, and not the other replica.
func wantSeparate(t *testing.T, a, peerOfA, b, peerOfB app) {
	t.Helper()
	for round := range 3 { // The first message from a sender only causes a greeting.
		atA, atB := mint(t, fmt.Sprint("at a ", round)), mint(t, fmt.Sprint("at b ", round))
		a.tryLogOut(atA)
		b.tryLogOut(atB)
		a.awaitTransport(t, peerOfA)
		b.awaitTransport(t, peerOfB)
		if a.refuses(t, atB) || peerOfA.refuses(t, atB) || b.refuses(t, atA) || peerOfB.refuses(t, atA) {
			t.Fatal("a logout has passed between the two databases")
		}
	}
}

// copyOf returns a database with a fresh dump of d, which holds the key and the registrations of the running replicas.
func copyOf(t *testing.T, d *sqltest.Database) *sqltest.Database {
	t.Helper()
	copied := sqltest.New(t, d.Server.Kind)
	admin(t, copied, must(d.Dump())(t))
	return copied
}

func TestCopyOfTheDatabaseSharesNothingOverNATS(t *testing.T) {
	for name, p := range natsPrograms {
		t.Run(name, func(t *testing.T) {
			eachServer(t, func(t *testing.T, d *sqltest.Database) {
				p := p.with(startNATS(t).variable())
				production, peer := p.start(t, d), p.start(t, d)
				production.awaitGossip(t, 1)

				copied := copyOf(t, d)
				preview, previewPeer := p.start(t, copied), p.start(t, copied)
				preview.awaitGossip(t, 1)
				wantSeparate(t, production, peer, preview, previewPeer)
				for _, a := range []app{production, preview} {
					if members := a.status().Members; len(members) != 1 {
						t.Errorf("a replica has the members %+v", members)
					}
				}
			})
		})
	}
}

// Over gossip, such a fleet takes records from every holder of the key.
func TestLargeFleetsInAnOutageShareNothingOverNATS(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	p := withOnlyNATS.with(startNATS(t).variable())
	p.start(t, d).Close()
	admin(t, d, fmt.Sprintf("INSERT INTO rescind_peers SELECT 'rescind', n, '', 1e12 FROM generate_series(1, %d) n",
		fleet.LargeFrom))
	startPair := func(d *sqltest.Database) (first, second app, cutOff func()) {
		first, cutOffFirst := p.startBehindLink(t, d)
		second, cutOffSecond := p.startBehindLink(t, d)
		fixtures.Eventually(t, "the first replica knows the second", func() bool {
			return len(first.status().Members) == len(second.status().Members)
		})
		return first, second, func() {
			cutOffFirst()
			cutOffSecond()
		}
	}

	production, peer, cutOffProduction := startPair(d)
	preview, previewPeer, cutOffPreview := startPair(copyOf(t, d))
	cutOffProduction()
	cutOffPreview()
	wantSeparate(t, production, peer, preview, previewPeer)
}

// Production admits every holder of its key, and the dump is from before the key's row was deleted.
func TestCopyDoesNotReachAProductionWithAGivenKey(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	stored := withOnlyNATS.with(startNATS(t).variable())
	old := stored.start(t, d)
	given := stored.with("RESCIND_CLUSTER_KEY="+admin(t, d, storedKey), "RESCIND_CLUSTER_JOIN_TIMEOUT=100ms")
	production, peer := given.start(t, d), given.start(t, d)
	duringTheMove := mint(t, "during the move")
	old.logOut(t, duringTheMove)
	production.wantRefused(t, duringTheMove)
	old.Close()

	copied := copyOf(t, d)
	wantSeparate(t, production, peer, stored.start(t, copied), stored.start(t, copied))
	if s := production.status(); s.Counters.Refused+s.Counters.OtherVersion+s.Counters.Malformed > 0 {
		t.Errorf("production has received the preview's messages: %+v", s.Counters)
	}
}

func TestUnreadableMessagesOnNATSRaiseNoFinding(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.Postgres)
	shared := startNATS(t)
	p := withOnlyNATS.with(shared.variable())
	a, b := p.start(t, d), p.start(t, d)

	preview := must(nats.Connect(shared.url()))(t)
	defer preview.Close()
	heard := must(preview.SubscribeSync("rescind.rescind.node.*"))(t)
	subject := ""
	for !strings.HasSuffix(subject, "-all") {
		subject = must(heard.NextMsg(fixtures.Patience))(t).Subject
	}
	ring := keys.RingOf(must(keys.FromFile([]byte(admin(t, d, storedKey))))(t))
	sealer := must(seal.NewSealer(seal.DeriveKey(ring.Accepted()[0], "seal"), "rescind"))(t)
	for _, message := range [][]byte{[]byte("another encryption"), sealer.Seal([]byte{100, 1, 2, 3})} {
		must(0, preview.Publish(subject, message))(t)
	}
	must(0, preview.Flush())(t)

	b.awaitGossip(t, 1) // NATS delivers these logouts after the messages above.
	if s := a.status(); s.Counters.Refused > 0 || cluster.Has(s.Reasons, cluster.ReasonOtherVersion) {
		t.Errorf("the replica has refused %d messages, and reports %v", s.Counters.Refused, s.Reasons)
	}
}
