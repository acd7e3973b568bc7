//go:build unix

package database

import (
	"crypto/sha512"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/gossip/transport/embedded"
	"rescind/internal/testing/proc"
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

func (r release) settings() apiSettings {
	s := apiSettings{Lifetime: r.lifetime}
	for _, n := range r.secrets() {
		s.Secrets = append(s.Secrets, secretNumber(n))
	}
	return s
}

// secretNumber returns secrets of 32 and of 64 bytes in turn.
func secretNumber(n int) []byte {
	sum := sha512.Sum512(fmt.Append(nil, "secret ", n))
	return sum[:32<<(n%2)]
}

// slot holds the addresses and the data directory that replicas use one after another. A directory therefore comes back
// with the outdated contents that a rollback has left there.
type slot struct{ gossip, follow, dir string }

// member is one replica of a fleet.
type member struct {
	*replica
	release
	slot   slot
	number int // Replicas are numbered in the order of their start.
}

func (m *member) String() string { return fmt.Sprintf("replica-%d (%v)", m.number, m.release) }

// fleet runs replicas on loopback, with real disks, JetStream and a database.
type fleet struct {
	transports
	t                  *testing.T
	users              *users
	kills              *rand.Rand // This source decides which replicas are killed instead of stopped.
	kind               sqltest.Kind
	database           *sqltest.Database // The first replica that needs the database creates it.
	key, natsURL       string
	seeds, parentAddrs []string
	free, parentSlots  []slot

	// mu guards the fields below, which only the test's goroutine changes. A request holds mu for reading, so a replica
	// is drained before it stops.
	mu               sync.RWMutex
	started          int
	serving, parents []*member
}

func newFleet(t *testing.T, choice transports, kind sqltest.Kind, kills *rand.Rand) *fleet {
	f := &fleet{transports: choice, t: t, users: &users{t: t}, kills: kills, kind: kind, key: randomKey()}
	server, err := embedded.Start(embedded.Config{
		Listen: "127.0.0.1:0", StoreDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Shutdown)
	f.natsURL = server.ClientURL()
	for i := range 2 + fleetSize + 2 {
		s := slot{freeAddr(t), freeAddr(t), t.TempDir()}
		if f.seeds = append(f.seeds, s.gossip); i < 2 {
			f.parentSlots, f.parentAddrs = append(f.parentSlots, s), append(f.parentAddrs, s.follow)
		} else {
			f.free = append(f.free, s)
		}
	}
	return f
}

func freeAddr(t *testing.T) string {
	addr, err := proc.FreeAddr()
	must(t, err)
	return addr
}

func (f *fleet) variables(m *member) map[string]string {
	env := map[string]string{"CLUSTER_KEY": f.key, "STORE_EMPTY_UNTIL": "2020-01-01T00:00:00Z"}
	switch m.store {
	case following:
		env["CLUSTER_FOLLOW"] = strings.Join(f.parentAddrs, ",")
		return env
	case inJetStream:
		env["STORE_KIND"], env["NATS_URL"] = "jetstream", f.natsURL
	case onDisk:
		env["DATA_DIR"] = m.slot.dir
	case asParent:
		env["DATA_DIR"], env["FOLLOW_LISTEN"] = m.slot.dir, m.slot.follow
		// After a restart of the parents, followers wait until the killed members are forgotten.
		env["CLUSTER_FORGET_AFTER"] = "30s"
	}
	if f.gossip {
		env["GOSSIP_BIND"], env["GOSSIP_JOIN"] = m.slot.gossip, strings.Join(f.seeds, ",")
	} else if m.store == inDatabase {
		env["GOSSIP_OFF"] = "true"
	}
	if f.nats {
		env["NATS_URL"] = f.natsURL
	}
	return env
}

// start starts a replica, and does not wait for it.
func (f *fleet) start(r release, s slot) *member {
	m, settings := &member{release: r, slot: s}, r.settings()
	f.locked(func() { f.started++; m.number = f.started })
	if r.store == inDatabase {
		if f.database == nil {
			f.database = sqltest.New(f.t, f.kind)
		}
		settings.Driver, settings.DSN = drivers[f.kind], f.database.DSN()
	}
	var env []string
	for name, value := range f.variables(m) {
		env = append(env, "RESCIND_"+name+"="+value)
	}
	m.replica = startReplica(f.t, fmt.Sprint("replica-", m.number), exec.Command(testBinary(f.t)), settings, env)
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
			if err := m.awaitReady(); err != nil {
				f.t.Errorf("open %v: %v", m, err)
				return
			}
			f.users.checkAll(m)
		})
	}
	if opening.Wait(); f.t.Failed() {
		f.t.FailNow()
	}
	return members
}

// close stops the members one after another, or kills them all at once.
func (f *fleet) close(members []*member) {
	isKilled := f.kills.Float64() < *rolloutKills
	var killed []*replica
	for _, m := range members {
		if f.users.checkAll(m); f.t.Failed() {
			f.t.FailNow()
		}
		if isKilled {
			f.t.Logf("kill %v", m)
			killed = append(killed, m.replica)
		} else {
			m.stop()
		}
	}
	kill(killed...)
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
