package compare

// This file starts the systems of bench services.

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/guard/followguard"
	"rescind/internal/rules"
	"rescind/internal/wiring/config"
)

const (
	loginReplicas   = 2
	serviceReplicas = 5
)

// serviceSystem is a running system. Each of its replicas is a process.
type serviceSystem struct {
	key, name        string
	client           string   // A service imports this package.
	logins, services []string // These are the replicas' addresses for HTTP.

	// One more service runs in the benchmark's process, where its checks can be timed.
	app       app
	isRevoked func(ctx context.Context, session string) (bool, error)
	waits     func() uint64 // The function is nil unless checks can wait for a proof.
}

// startServices starts a system, which stops with f.
type startServices func(ctx context.Context, f *fixture.Fixture) (*serviceSystem, error)

// startApps starts n replicas of the application, and returns their addresses. list returns the kind of list and its
// arguments for each.
func (b *servicesBench) startApps(
	ctx context.Context, f *fixture.Fixture, n int, list func(i int) []string,
) ([]string, error) {
	addrs, err := freeAddrs(n)
	if err != nil {
		return nil, err
	}
	args := make([][]string, n)
	for i, addr := range addrs {
		args[i] = append([]string{appList, addr, hex.EncodeToString(b.signer.Trust.HS256Secret)}, list(i)...)
	}
	_, err = startReplicas(ctx, f, args)
	return addrs, err
}

// parentVariables returns the variables of a login replica. It has no gossip, so the other replica's followers learn of
// its logouts only through the database. That is the slowest path.
func parentVariables(db *database, listen string) []string {
	return append(slices.Clone(db.environ), "RESCIND_GOSSIP_OFF=true", "RESCIND_FOLLOW_LISTEN="+listen)
}

func followerKey(db *database) (string, error) {
	settings, err := config.Loader{Environ: db.environ, Auto: true, HasDB: true}.Load()
	if err != nil {
		return "", err
	}
	key, err := settings.ClusterKey()
	if err != nil {
		return "", err
	}
	return stream.DeriveKeys(key, rules.DefaultCluster).FollowerText(), nil
}

// openFollowGuard calls followguard.Open with the given variables. The guard closes with f.
func openFollowGuard(
	ctx context.Context, f *fixture.Fixture, signer *fixture.Signer, environ []string,
) (*guard.Guard, error) {
	g, err := followguard.Open(ctx, guardConfig(nil, signer, environ))
	if err == nil {
		f.DeferErr(g.Close)
	}
	return g, err
}

func (b *servicesBench) startFollowers(ctx context.Context, f *fixture.Fixture) (*serviceSystem, error) {
	db, err := newDatabase(ctx, f, b.r)
	if err != nil {
		return nil, err
	}
	key, err := followerKey(db)
	if err != nil {
		return nil, err
	}
	parents, err := freeAddrs(loginReplicas)
	if err != nil {
		return nil, err
	}

	s := &serviceSystem{key: rescindKey, name: "Rescind", client: "rescind/guard/followguard"}
	s.logins, err = b.startApps(ctx, f, loginReplicas, func(i int) []string {
		return append([]string{rescindList}, parentVariables(db, parents[i])...)
	})
	if err != nil {
		return nil, err
	}
	environ := []string{"RESCIND_CLUSTER_FOLLOW=" + strings.Join(parents, ","), "RESCIND_FOLLOW_KEY=" + key}
	s.services, err = b.startApps(ctx, f, serviceReplicas, func(int) []string {
		return append([]string{followguardList}, environ...)
	})
	if err != nil {
		return nil, err
	}

	g, err := openFollowGuard(ctx, f, b.signer, environ)
	if err != nil {
		return nil, err
	}
	s.app = appOf(g)
	s.waits = g.Node().(interface{ Waits() uint64 }).Waits
	s.isRevoked = func(_ context.Context, session string) (bool, error) {
		verdict := g.Node().Check(rescind.Token{Issuer: guard.DefaultIssuer, Subject: "user", Session: session})
		return verdict != rescind.Valid, nil
	}
	return s, nil
}

func (b *servicesBench) startLookUps(ctx context.Context, f *fixture.Fixture) (*serviceSystem, error) {
	redis, err := newRedis(ctx, f)
	if err != nil {
		return nil, err
	}
	client := newRedisClient(f, redis.Addr)
	noteRedisVersion(ctx, b.r, client)

	s := &serviceSystem{key: "redis", name: "Redis look-up", client: "github.com/redis/go-redis/v9"}
	return s, b.startAlike(ctx, f, s, redisKeys{client}, lookUpList, redis.Addr)
}

func (b *servicesBench) startWatchers(ctx context.Context, f *fixture.Fixture) (*serviceSystem, error) {
	url, err := f.NATS(&server.Options{JetStream: true, StoreDir: f.Dir})
	if err != nil {
		return nil, err
	}
	addrs := []string{strings.TrimPrefix(url, "nats://")}
	_, admin, err := connectToJetStream(f, addrs)
	if err != nil {
		return nil, err
	}
	_, err = admin.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: logoutBucket, TTL: fixture.TokenLifetime})
	if err != nil {
		return nil, fmt.Errorf("create the bucket: %w", err)
	}
	watcher, err := watchBucket(ctx, f, addrs)
	if err != nil {
		return nil, err
	}

	s := &serviceSystem{key: "nats", name: "NATS KV watch", client: "github.com/nats-io/nats.go/jetstream"}
	return s, b.startAlike(ctx, f, s, watcher, watchedList, addrs[0])
}

// startAlike starts the replicas of a system whose login service has the same list as the other services.
func (b *servicesBench) startAlike(
	ctx context.Context, f *fixture.Fixture, s *serviceSystem, local denylist, list ...string,
) error {
	addrs, err := b.startApps(ctx, f, loginReplicas+serviceReplicas, func(int) []string { return list })
	if err != nil {
		return err
	}
	s.logins = addrs[:loginReplicas]
	s.services = addrs[loginReplicas:]
	s.app = denylistApp(b.signer, local)
	s.isRevoked = local.revoked
	return nil
}

func (n *bucketWatcher) revoked(_ context.Context, id string) (bool, error) {
	return n.refuses(id), nil
}

func (n *bucketWatcher) revoke(ctx context.Context, id string) error { return n.logout(ctx, id) }
