package compare

import (
	"context"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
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
	servers  []*fixture.Service
	database *database // It is nil unless the replicas use PostgreSQL.
	replicas []*replicaProcess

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
	added, err = startReplicas(ctx, d.f, args)
	d.replicas = append(d.replicas, added...)
	return added, err
}

func replicaSystems(r *report.Result) []replicaSystem {
	const memory = "each replica is a member with store.kind memory and the defaults of auto.Open, so a logout is " +
		"acknowledged when every replica enforces it; "
	return []replicaSystem{
		{key: "gossip", name: "Rescind, gossip", setup: memory + "there is no server", start: inMemory(true, false)},
		{key: "nats", name: "Rescind, NATS", setup: memory + "one NATS server relays", start: inMemory(false, true)},
		{key: "both", name: "Rescind, both", setup: memory + "gossip and NATS both run", start: inMemory(true, true)},
		{
			key: "redis", name: "Redis", isRedis: true, start: onRedis(r, redisList),
			setup: "one redis-server without persistence or TLS; a logout is SET and PUBLISH in one round trip; each " +
				"replica has a go-redis client with default settings, and a subscriber that fills a map",
		},
	}
}

func inMemory(gossip, nats bool) startSystem {
	return func(ctx context.Context, f *fixture.Fixture, replicas int) (*deployment, error) {
		fleet, err := f.MemoryFleet(ctx, fixture.MemoryFleetConfig{Replicas: replicas, Gossip: gossip, NATS: nats})
		if err != nil {
			return nil, err
		}

		d := &deployment{f: f}
		if nats {
			d.servers = append(d.servers, fleet.NATS)
		}
		d.nextArgs = func() ([]string, error) {
			variables, err := fleet.NextReplica()
			return append([]string{rescindList}, variables...), err
		}
		return d, nil
	}
}

// advertised makes a replica that gossips known by its distant address, both to its peers and in a database.
func advertised(f *fixture.Fixture, args []string) ([]string, error) {
	bind := fixture.LookUpVariable(args, "RESCIND_GOSSIP_BIND")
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
