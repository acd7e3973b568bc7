//go:build unix

package integration

import (
	"context"
	"crypto/sha512"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/gossip/transport/embedded"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/internal/testing/fixtures"
)

type store string

const (
	inMemory    store = "memory"
	inJetStream store = "jetstream"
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

// slot holds the addresses and the data directory that replicas use one after another. A directory therefore comes back
// with the outdated contents that a rollback has left there.
type slot struct{ gossip, follow, dir string }

// member is one replica in this process.
type member struct {
	*guard.Guard
	release
	slot   slot
	number int // Replicas are numbered in the order of their start.
}

func (m *member) String() string { return fmt.Sprintf("replica-%d (%v)", m.number, m.release) }

// fleet runs replicas in this process, with real sockets, disks and JetStream.
type fleet struct {
	transports
	t                  *testing.T
	users              *users
	log                *slog.Logger
	key, natsURL       string
	seeds, parentAddrs []string
	free, parentSlots  []slot

	// mu guards the fields below, which only the test's goroutine changes. A request holds mu for reading, so a replica
	// is drained before it stops.
	mu               sync.RWMutex
	started          int
	serving, parents []*member
}

func newFleet(t *testing.T, choice transports) *fleet {
	f := &fleet{transports: choice, t: t, users: &users{t: t}, log: logOnFailure(t), key: randomKey()}
	server, err := embedded.Start(embedded.Config{Listen: "127.0.0.1:0", StoreDir: t.TempDir(), Logger: f.log})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Shutdown)
	f.natsURL = server.ClientURL()
	for i := range 2 + fleetSize + 2 {
		s := slot{fmt.Sprint("127.0.0.1:", freePort(t)), fmt.Sprint("127.0.0.1:", freePort(t)), t.TempDir()}
		if f.seeds = append(f.seeds, s.gossip); i < 2 {
			f.parentSlots, f.parentAddrs = append(f.parentSlots, s), append(f.parentAddrs, s.follow)
		} else {
			f.free = append(f.free, s)
		}
	}
	return f
}

var auditLine = regexp.MustCompile(`.* msg=(revoked|suspended) .*\n`)

func logOnFailure(t *testing.T) *slog.Logger {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		file.Close()
		if text, _ := os.ReadFile(file.Name()); t.Failed() {
			text = auditLine.ReplaceAll(text, nil)
			t.Logf("the end of the replicas' log:\n%s", text[max(0, len(text)-8000):])
		}
	})
	return slog.New(slog.NewTextHandler(file, nil))
}

func (f *fleet) variables(m *member) map[string]string {
	env := map[string]string{
		"CLUSTER_KEY": f.key, "NODE_NAME": fmt.Sprint("replica-", m.number), "STORE_EMPTY_UNTIL": "2020-01-01T00:00:00Z",
	}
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
	}
	if f.gossip {
		env["GOSSIP_BIND"], env["GOSSIP_JOIN"] = m.slot.gossip, strings.Join(f.seeds, ",")
	}
	if f.nats {
		env["NATS_URL"] = f.natsURL
	}
	return env
}

// open starts a replica in each slot at once. The first answers of each must be right.
func (f *fleet) open(r release, slots []slot) (members []*member) {
	ctx, cancel := context.WithTimeout(f.t.Context(), fixtures.Patience)
	defer cancel()
	var opening sync.WaitGroup
	f.mu.Lock()
	for _, s := range slots {
		f.started++
		m := &member{release: r, slot: s, number: f.started}
		members = append(members, m)
		env := f.variables(m)
		cfg := guard.Config{
			Secret: secretNumber(r.secrets()[0]), Lifetime: r.lifetime, Logger: f.log,
			Getenv: func(name string) string { return env[strings.TrimPrefix(name, "RESCIND_")] },
		}
		for _, n := range r.secrets()[1:] {
			cfg.OtherSecrets = append(cfg.OtherSecrets, secretNumber(n))
		}
		opening.Go(func() {
			var err error
			if m.Guard, err = auto.Open(ctx, cfg); err != nil {
				f.t.Errorf("open %v: %v", m, err)
				return
			}
			f.t.Cleanup(func() {
				if m.Guard != nil {
					m.Close()
				}
			})
			f.users.checkAll(m)
		})
	}
	f.mu.Unlock()
	if opening.Wait(); f.t.Failed() {
		f.t.FailNow()
	}
	return members
}

func (f *fleet) close(members []*member) {
	for _, m := range members {
		f.users.checkAll(m)
		if err := m.Close(); err != nil {
			f.t.Errorf("close %v: %v", m, err)
		}
		m.Guard = nil // Hundreds of stopped replicas would hold gigabytes until the test ends.
	}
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
