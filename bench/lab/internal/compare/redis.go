package compare

import (
	"context"
	"os/exec"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"rescind/bench/internal/fixture"
	"rescind/internal/testing/proc"
)

// redisConfig is what Redis's own page on persistence advises for data that must
// not be lost: the append-only file, synced every second, and snapshots.
var redisConfig = []string{"--appendonly", "yes", "--appendfsync", "everysec", "--save", "3600 1 300 100 60 10000"}

// newRedis starts a Redis with redisConfig.
func newRedis(ctx context.Context, f *fixture.Fixture) (*fixture.Service, error) {
	return newRedisWith(ctx, f, redisConfig)
}

// newRedisWith starts a Redis with the given arguments.
func newRedisWith(ctx context.Context, f *fixture.Fixture, config []string) (*fixture.Service, error) {
	redis.SetLogger(silent{})
	program, err := proc.Find(ctx, "redis-server", "redis-server")
	if err != nil {
		return nil, err
	}
	return f.Service(ctx, fixture.Service{
		Name: "Redis",
		Command: func(addr string) *exec.Cmd {
			host, port, _ := strings.Cut(addr, ":")
			place := []string{"--bind", host, "--port", port, "--dir", f.Dir}
			return exec.Command(program, slices.Concat(config, place)...)
		},
		Ready: func(ctx context.Context, addr string) bool { return newRedisClient(f, addr).Ping(ctx).Err() == nil },
	})
}

func newRedisClient(f *fixture.Fixture, addr string) *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: addr, DisableIdentity: true})
	f.DeferErr(client.Close)
	return client
}

func (c *comparison) startRedis(ctx context.Context) error {
	server, err := newRedis(ctx, c.f)
	if err != nil {
		return err
	}
	a, b := newRedisClient(c.f, server.Addr), newRedisClient(c.f, server.Addr)
	noteRedisVersion(ctx, c.r, a)
	return c.addStore(ctx, redisKeys{a}, redisKeys{b}, &contender{
		key: "redis", name: "golang-jwt + Redis EXISTS",
		setup: "a key for each token with its lifetime; append-only file, everysec, and snapshots; go-redis with " +
			"its defaults (10 connections per processor, 3 retries), loopback TCP",
	})
}

// silent keeps the client from writing to stderr what it also returns as an error.
type silent struct{}

func (silent) Printf(context.Context, string, ...any) {}

// redisKeys is a key per token that lives as long as the token does.
type redisKeys struct{ client redis.Cmdable }

func redisKey(id string) string { return "revoked:" + id }

func (r redisKeys) revoked(ctx context.Context, id string) (bool, error) {
	n, err := r.client.Exists(ctx, redisKey(id)).Result()
	return n > 0, err
}

func (r redisKeys) revoke(ctx context.Context, id string) error {
	return r.client.Set(ctx, redisKey(id), "1", fixture.TokenLifetime).Err()
}

// fill sends a thousand keys in each pipeline.
func (r redisKeys) fill(ctx context.Context, n int) (err error) {
	for first := 0; first < n && err == nil; first += 1000 {
		pipe := r.client.Pipeline()
		for i := first; i < min(first+1000, n); i++ {
			_ = redisKeys{pipe}.revoke(ctx, fixture.TokenID(uint64(i))) // Exec returns the error
		}
		_, err = pipe.Exec(ctx)
	}
	return err
}
