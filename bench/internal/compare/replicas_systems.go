package compare

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
)

// replicaSystem is one way to spread logouts among replicas that have no disks of their own.
type replicaSystem struct {
	key, name string // These name the system in figures and flags, and in tables.
	setup     string // how the system is configured
	isRedis   bool

	// meetsLate is set if replicas that are ready may not gossip with each other yet, as with a database.
	meetsLate bool

	clients int // how many users log out at once in measureNext; 0 means 1
	start   startSystem
}

// startSystem starts the servers for the given number of replicas, if the system has any. They stop with f.
type startSystem func(ctx context.Context, f *fixture.Fixture, replicas int) (*deployment, error)

func (s replicaSystem) isRescind() bool { return !s.isRedis }

// deploy starts the system with n replicas.
func (s replicaSystem) deploy(ctx context.Context, f *fixture.Fixture, n int) (*deployment, error) {
	d, err := s.start(ctx, f, n)
	if err == nil {
		_, err = d.add(ctx, n)
	}
	return d, err
}

// deployment is a running system.
type deployment struct {
	f        *fixture.Fixture
	servers  []*fixture.Service // The first is the one that replicas connect to.
	database *database          // It is nil unless the replicas use PostgreSQL.
	replicas []*replicaProcess
	programs []string // New replicas run these builds of bench, as in startReplicas.

	// nextArgs returns the kind of list and its arguments for one more replica.
	nextArgs func() ([]string, error)
}

// argsOf returns the arguments of n more replicas.
func (d *deployment) argsOf(n int) (args [][]string, err error) {
	args = make([][]string, n)
	for i := range args {
		if args[i], err = d.nextArgs(); err != nil {
			return nil, err
		}
	}
	return args, nil
}

// add starts n more replicas at once, and returns them when all are ready.
func (d *deployment) add(ctx context.Context, n int) (added []*replicaProcess, err error) {
	args, err := d.argsOf(n)
	if err != nil {
		return nil, err
	}
	added, err = startReplicas(ctx, d.f, args, d.programs...)
	d.replicas = append(d.replicas, added...)
	return added, err
}

// addNATS starts a NATS server, and returns the variable that connects a replica to it.
func (d *deployment) addNATS(ctx context.Context) (variable string, _ error) {
	command := func(addr string) *exec.Cmd { return fixture.Self("faults-nats", addr) }
	server, err := d.f.Service(ctx, fixture.Service{Name: "NATS", Command: command})
	if err != nil {
		return "", err
	}
	d.servers = append(d.servers, server)
	addr, err := d.f.Distant(server.Addr)
	return "RESCIND_NATS_URL=nats://" + addr, err
}

// recommended is the key of the transports that the README shows.
const recommended = "gossip"

func replicaSystems(r *report.Result) []replicaSystem {
	const memory = "each replica is a member with store.kind memory and the defaults of auto.Open, so a logout is " +
		"acknowledged when every replica enforces it; "
	return []replicaSystem{
		{key: "gossip", name: "Rescind, gossip", setup: memory + "there is no server", start: inMemory(true, false)},
		{key: "nats", name: "Rescind, NATS", setup: memory + "one NATS server relays", start: inMemory(false, true)},
		{key: "both", name: "Rescind, both", setup: memory + "gossip and NATS both run", start: inMemory(true, true)},
		{
			key: mariaDBKey, name: "Rescind, " + mariaDBOrMySQL(), start: onMariaDB(r), meetsLate: true,
			setup: "the replicas gossip, and keep their list in one server that syncs its writes",
		},
		{
			key: "redis", name: "Redis", isRedis: true, start: onRedis(r, redisList),
			setup: "one redis-server without persistence or TLS; a logout is SET and PUBLISH in one round trip; each " +
				"replica has a go-redis client with default settings, and a subscriber that fills a map",
		},
	}
}

// gossipSeeds is how many of the first replicas every replica joins.
const gossipSeeds = 3

func inMemory(gossip, nats bool) startSystem {
	return func(ctx context.Context, f *fixture.Fixture, replicas int) (*deployment, error) {
		d, key := &deployment{f: f}, make([]byte, 32)
		rand.Read(key)
		shared := []string{rescindList, "RESCIND_CLUSTER_KEY=" + base64.StdEncoding.EncodeToString(key)}
		if nats {
			variable, err := d.addNATS(ctx)
			if err != nil {
				return nil, err
			}
			shared = append(shared, variable)
		}
		// The replicas would wait for a seed that never starts, because its distant address accepts connections.
		binds, err1 := freeAddrs(min(gossipSeeds, replicas))
		seeds, err2 := distantAddrs(f, binds)
		started := 0
		d.nextArgs = func() (args []string, err error) {
			started++
			args = append(append(args, shared...), fmt.Sprint("RESCIND_NODE_NAME=replica-", started))
			if !gossip {
				return args, nil
			}
			var bind string
			if started <= len(binds) {
				bind = binds[started-1]
			} else if bind, err = proc.FreeAddr(); err != nil {
				return nil, err
			}
			return advertised(f, append(args, "RESCIND_GOSSIP_BIND="+bind, "RESCIND_GOSSIP_JOIN="+strings.Join(seeds, ",")))
		}
		return d, errors.Join(err1, err2)
	}
}

func distantAddrs(f *fixture.Fixture, listening []string) (addrs []string, err error) {
	addrs = make([]string, len(listening))
	for i := range addrs {
		if addrs[i], err = f.Distant(listening[i]); err != nil {
			return nil, err
		}
	}
	return addrs, nil
}

// advertised makes a replica that gossips known by its distant address, both to its peers and in a database.
func advertised(f *fixture.Fixture, args []string) ([]string, error) {
	bind := lookUpVariable(args, "RESCIND_GOSSIP_BIND")
	if bind == "" {
		return args, nil
	}
	addr, err := f.Distant(bind)
	return append(args, "RESCIND_GOSSIP_ADVERTISE="+addr), err
}

// volatileRedisConfig keeps Redis from writing to disk.
var volatileRedisConfig = []string{"--appendonly", "no", "--save", ""}

func onRedis(r *report.Result, list string) startSystem {
	return func(ctx context.Context, f *fixture.Fixture, _ int) (*deployment, error) {
		primary, err := newRedisWith(ctx, f, volatileRedisConfig)
		if err != nil {
			return nil, err
		}
		client := newRedisClient(f, primary.Addr)
		noteRedisVersion(ctx, r, client)
		addr, err := f.Distant(primary.Addr)
		if err != nil {
			return nil, err
		}
		d := &deployment{f: f, servers: []*fixture.Service{primary}}
		d.nextArgs = func() ([]string, error) { return []string{list, addr}, nil }
		return d, nil
	}
}
