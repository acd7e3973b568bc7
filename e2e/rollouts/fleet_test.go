package rollouts

import (
	"crypto/sha512"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/network/embedded"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// transports says how the replicas of a fleet reach each other.
type transports struct{ gossip, nats bool }

var allTransports = []transports{{gossip: true}, {nats: true}, {gossip: true, nats: true}}

type store string

const (
	inMemory    store = "memory"
	inJetStream store = "jetstream"
	inDatabase  store = "database"
	onDisk      store = "disk"
	following   store = "follower"
	asParent    store = "parent" // A member with a disk that serves followers, and no users.

	longestLifetime = 24 * time.Hour
)

// release is what an operator can change about a replica.
type release struct {
	store    store
	lifetime time.Duration
	rotation int // Each new secret takes three steps: accept it, sign with it, and drop the old one.
}

func (r release) String() string { return fmt.Sprint(r.store, "/", r.lifetime, "/", r.rotation) }

// secrets returns the numbers of the accepted secrets. The first one signs.
func (r release) secrets() []int {
	n := r.rotation / 3
	return [][]int{{n}, {n, n + 1}, {n + 1, n}}[r.rotation%3]
}

// secretNumber returns secrets of 32 and of 64 bytes in turn.
func secretNumber(n int) []byte {
	sum := sha512.Sum512(fmt.Append(nil, "secret ", n))
	return sum[:32<<(n%2)]
}

// slot holds the machine and the data directory that replicas use one after another. A directory therefore comes back
// with the outdated contents that a rollback has left there.
type slot struct {
	machine *site.Machine
	dir     string
}

// member is one replica.
type member struct {
	*site.Node
	release
	slot      slot
	startedAt time.Time
}

func (m *member) String() string { return fmt.Sprintf("%v (%v)", m.Node, m.release) }

// startMember starts a replica, and does not wait for it.
func startMember(n *site.Node, r release) *member {
	n.API.Lifetime = r.lifetime
	n.API.Secrets = nil
	for _, number := range r.secrets() {
		n.API.Secrets = append(n.API.Secrets, secretNumber(number))
	}
	m := &member{Node: n, release: r, startedAt: time.Now()}
	n.Start()
	return m
}

// fleet runs replicas on loopback, with real disks, JetStream and a database.
type fleet struct {
	*site.Site
	transports
	users               *users
	kills               *rand.Rand // This source decides which replicas are killed instead of stopped.
	kind                sqltest.Kind
	database            *sqltest.Database // The first replica that needs the database creates it.
	natsURL, followPort string
	seeds, parentAddrs  []string
	free, parentSlots   []slot

	// mu guards the fields below, which only the test's goroutine changes. A request holds mu for reading, so a replica
	// is drained before it stops.
	mu               sync.RWMutex
	serving, parents []*member
}

func newFleet(t *testing.T, choice transports, kind sqltest.Kind, kills *rand.Rand) *fleet {
	s := site.New(t, site.Config{Program: site.API, Env: []string{"RESCIND_STORE_EMPTY_UNTIL=2020-01-01T00:00:00Z"}})
	f := &fleet{Site: s, transports: choice, users: &users{site: s}, kills: kills, kind: kind, followPort: s.FreePort()}
	server, err := embedded.Start(embedded.Config{
		Listen: "127.0.0.1:0", StoreDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler),
	})
	s.Must(err)
	t.Cleanup(server.Shutdown)
	f.natsURL = server.ClientURL()

	for range 2 {
		parent := f.addSlot()
		f.parentSlots = append(f.parentSlots, parent)
		f.parentAddrs = append(f.parentAddrs, f.followAddr(parent))
	}
	for range fleetSize + 2 {
		f.free = append(f.free, f.addSlot())
	}
	return f
}

func (f *fleet) addSlot() slot {
	s := slot{machine: f.AddMachine(), dir: f.T.TempDir()}
	f.seeds = append(f.seeds, s.machine.GossipAddr())
	return s
}

func (f *fleet) followAddr(s slot) string { return net.JoinHostPort(s.machine.IP, f.followPort) }

// openCluster holds the settings of the members with disks. Only an open cluster can take a list over from memory. The
// test removes no killed member, so those that remain may be no majority.
var openCluster = []string{site.ServeStale, "RESCIND_REVOCATIONS_ACK=local"}

func (f *fleet) variables(store store, s slot) (env []string) {
	set := func(name, value string) { env = append(env, "RESCIND_"+name+"="+value) }
	switch store {
	case following:
		set("CLUSTER_FOLLOW", strings.Join(f.parentAddrs, ","))
		return append(env, site.ServeStale) // The parents are an open cluster.
	case inJetStream:
		set("STORE_KIND", "jetstream")
		set("NATS_URL", f.natsURL)
	case onDisk:
		set("DATA_DIR", s.dir)
		env = append(env, openCluster...)
	case asParent:
		set("DATA_DIR", s.dir)
		env = append(env, openCluster...)
		set("FOLLOW_LISTEN", f.followAddr(s))
		set("FOLLOW_WRITES", "allow") // Users are suspended at followers too.
		// After a restart of the parents, followers wait until the killed members are forgotten.
		set("CLUSTER_FORGET_AFTER", "30s")
	}
	if f.gossip {
		set("GOSSIP_BIND", s.machine.GossipAddr())
		set("GOSSIP_JOIN", strings.Join(f.seeds, ","))
	} else if store == inDatabase {
		set("GOSSIP_OFF", "true")
	}
	if f.nats {
		set("NATS_URL", f.natsURL)
	}
	return env
}

// start starts a replica, and does not wait for it.
func (f *fleet) start(r release, s slot) *member {
	n := f.AddNodeOn(s.machine, f.variables(r.store, s)...)
	if r.store == inDatabase {
		if f.database == nil {
			f.database = sqltest.New(f.T, f.kind)
		}
		n.API.Driver = site.UsualDrivers[f.kind]
		n.API.DSN = f.database.DSN()
	}
	m := startMember(n, r)
	m.slot = s
	return m
}

// open starts a replica in each slot at once. The first answers of each must be right.
func (f *fleet) open(r release, slots []slot) (members []*member) {
	for _, s := range slots {
		members = append(members, f.start(r, s))
	}
	var opening sync.WaitGroup
	for _, m := range members {
		opening.Go(func() {
			fixtures.Poll(func() bool {
				f.followAdvice(m)
				return m.IsServing() || m.Process().HasExited()
			})
			if m.IsServing() {
				f.users.checkAll(m)
			} else {
				f.T.Errorf("%v does not serve", m)
			}
		})
	}
	opening.Wait()
	f.StopAtViolation()
	return members
}

var advisedCutoff = regexp.MustCompile(`--issued-before (\S+)'`)

// followAdvice ends the older tokens if a starting member asks for that. It does so if its store has lain unused during
// a total restart in memory.
func (f *fleet) followAdvice(m *member) {
	advice := advisedCutoff.FindStringSubmatch(m.Process().Log())
	if advice != nil && len(f.serving) > 0 {
		f.serving[0].Send("POST /end-older?issued-before="+advice[1], "")
	}
}

// close stops the members one after another, or kills them all at once.
func (f *fleet) close(members []*member) {
	isKilled := f.kills.Float64() < *rolloutKills
	var killed []*site.Node
	for _, m := range members {
		f.users.checkAll(m)
		f.StopAtViolation()
		if isKilled {
			f.T.Logf("kill %v", m)
			killed = append(killed, m.Node)
		} else {
			m.Stop()
		}
	}
	f.Kill(killed...)
}

func (f *fleet) locked(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

// add starts n replicas in the slots that were freed last, so that a total restart finds its disks again.
func (f *fleet) add(r release, n int) {
	added := f.open(r, f.free[len(f.free)-n:])
	f.free = f.free[:len(f.free)-n]
	f.locked(func() { f.serving = append(f.serving, added...) })
}

func (f *fleet) remove(members ...*member) {
	f.locked(func() {
		f.serving = slices.DeleteFunc(f.serving, func(m *member) bool { return slices.Contains(members, m) })
	})
	f.close(members)
	for _, m := range members {
		f.free = append(f.free, m.slot)
	}
}

func (f *fleet) addParents() {
	parents := f.open(release{store: asParent, lifetime: longestLifetime}, f.parentSlots)
	f.locked(func() { f.parents = parents })
}

func (f *fleet) removeParents() {
	parents := f.parents
	f.locked(func() { f.parents = nil })
	f.close(parents)
}
