package compare

// This file starts the systems of lab services.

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
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/guard/followguard"
	"rescind/internal/base/defaults"
	"rescind/internal/wiring/config"
)

const (
	loginReplicas   = 2
	serviceReplicas = 5

	syncedRedisKey = "redis_sync"
)

// serviceSystem is a running system. Each of its replicas is a process.
type serviceSystem struct {
	key, name        string
	logins, services []string // These are the replicas' addresses for HTTP.

	// With Rescind, one more follower runs in the benchmark's process.
	isRevoked func(ctx context.Context, session string) (bool, error)
	waits     func() uint64 // The function is nil unless checks can wait for a lease.
	ban       func(ctx context.Context, user string) error

	crowd []*follower.Node // These followers also run in the benchmark's process.
}

// loginService is what further nodes need to join or follow the login replicas.
type loginService struct {
	db      *database
	parents []string
	key     string
}

func (l loginService) followerVariables() []string {
	return []string{"RESCIND_CLUSTER_FOLLOW=" + strings.Join(l.parents, ","), "RESCIND_FOLLOW_KEY=" + l.key}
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

// startLogins starts login replicas with gossip. They listen for followers at the addresses parents.
func (b *servicesBench) startLogins(
	ctx context.Context, f *fixture.Fixture, db *database, parents []string,
) ([]string, error) {
	gossip, err := freeAddrs(loginReplicas)
	if err != nil {
		return nil, err
	}
	return b.startApps(ctx, f, loginReplicas, func(i int) []string {
		own := []string{rescindList, "RESCIND_GOSSIP_BIND=" + gossip[i], "RESCIND_FOLLOW_LISTEN=" + parents[i]}
		return slices.Concat(own, db.environ)
	})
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
	return stream.DeriveKeys(key, defaults.Cluster).FollowerText(), nil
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

	b.login = loginService{db: db, parents: parents, key: key}

	s := &serviceSystem{key: rescindKey, name: "Rescind"}
	if s.logins, err = b.startLogins(ctx, f, db, parents); err != nil {
		return nil, err
	}
	s.services, err = b.startApps(ctx, f, serviceReplicas, func(int) []string {
		return append([]string{followguardList}, b.login.followerVariables()...)
	})
	if err != nil {
		return nil, err
	}
	return s, b.addLocalFollower(ctx, f, s)
}

// addLocalFollower opens the service of s that runs in the benchmark's process.
func (b *servicesBench) addLocalFollower(ctx context.Context, f *fixture.Fixture, s *serviceSystem) error {
	g, err := openFollowGuard(ctx, f, b.signer, b.login.followerVariables())
	if err != nil {
		return err
	}
	node := g.Node().(interface{ Status() follower.Status })

	s.waits = func() uint64 { return node.Status().Waits }
	s.isRevoked = func(_ context.Context, session string) (bool, error) {
		return g.Node().Check(tokenOfSession(session)) != rescind.Valid, nil
	}
	return nil
}

func tokenOfSession(session string) rescind.Token {
	return rescind.Token{Issuer: guard.DefaultIssuer, Subject: "user", Session: session}
}

func (b *servicesBench) startLookUps(ctx context.Context, f *fixture.Fixture) (*serviceSystem, error) {
	s := &serviceSystem{key: "redis", name: "Redis look-up"}
	return s, b.startWithRedis(ctx, f, s, redisConfig)
}

// startSyncedLookUps starts a Redis that syncs each write to its disk, as PostgreSQL does.
func (b *servicesBench) startSyncedLookUps(ctx context.Context, f *fixture.Fixture) (*serviceSystem, error) {
	s := &serviceSystem{key: syncedRedisKey, name: "Redis that syncs each write"}
	config := []string{"--appendonly", "yes", "--appendfsync", "always", "--appenddirname", "synced", "--save", ""}
	return s, b.startWithRedis(ctx, f, s, config)
}

func (b *servicesBench) startWithRedis(
	ctx context.Context, f *fixture.Fixture, s *serviceSystem, config []string,
) error {
	redis, err := newRedisWith(ctx, f, config)
	if err != nil {
		return err
	}
	client := newRedisClient(f, redis.Addr)
	noteRedisVersion(ctx, b.r, client)

	s.ban = redisKeys{client: client}.revoke
	return b.startAlike(ctx, f, s, lookUpList, redis.Addr)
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

	s := &serviceSystem{key: "nats", name: "NATS KV watch"}
	return s, b.startAlike(ctx, f, s, watchedList, addrs[0])
}

// startAlike starts the replicas of a system whose login service has the same list as the other services.
func (b *servicesBench) startAlike(
	ctx context.Context, f *fixture.Fixture, s *serviceSystem, list ...string,
) error {
	addrs, err := b.startApps(ctx, f, loginReplicas+serviceReplicas, func(int) []string { return list })
	if err != nil {
		return err
	}
	s.logins = addrs[:loginReplicas]
	s.services = addrs[loginReplicas:]
	return nil
}

func (n *bucketWatcher) revoked(_ context.Context, id string) (bool, error) {
	return n.refuses(id), nil
}

func (n *bucketWatcher) revoke(ctx context.Context, id string) error { return n.logout(ctx, id) }
