package compare

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/bits-and-blooms/bloom/v3"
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
	err = c.addStore(ctx, server, redisKeys{a}, redisKeys{b}, &contender{
		key: "redis", name: "golang-jwt + Redis EXISTS", inBytes: "used_memory",
		setup: "a key for each token with its lifetime; append-only file, everysec, and snapshots; go-redis with " +
			"its defaults (10 connections per processor, 3 retries), loopback TCP",
	})
	if err != nil {
		return err
	}
	s := &contender{key: "redis_bloom", name: "golang-jwt + Bloom filter in Redis", inBytes: "MEMORY USAGE"}
	s.setup = fmt.Sprintf("the same server and client; a filter of %g %% that forgets nothing, ", 100*redisBloomRate)
	if a.BFExists(ctx, redisBloomKey, "").Err() == nil {
		s.setup += "asked by BF.EXISTS"
		return c.addStore(ctx, server, redisModule{a}, redisModule{b}, s)
	}
	s.setup += "in a string that the client reads by one BITFIELD, because this server has no module"
	return c.addStore(ctx, server, newRedisBits(a, c.revoked), newRedisBits(b, c.revoked), s)
}

// fillRedis revokes the identifiers 0 to n-1, a thousand to a pipeline, through the denylist that the function on
// builds.
func fillRedis(ctx context.Context, client redis.Cmdable, n int, on func(redis.Cmdable) denylist) (err error) {
	for first := 0; first < n && err == nil; first += 1000 {
		pipe := client.Pipeline()
		for i := first; i < min(first+1000, n); i++ {
			_ = on(pipe).revoke(ctx, fixture.TokenID(uint64(i))) // Exec returns the error
		}
		_, err = pipe.Exec(ctx)
	}
	return err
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

// fill is part of store.
func (r redisKeys) fill(ctx context.Context, n int) (float64, error) {
	before, err1 := r.memory(ctx)
	err2 := fillRedis(ctx, r.client, n, func(pipe redis.Cmdable) denylist { return redisKeys{pipe} })
	after, err3 := r.memory(ctx)
	return after - before, cmp.Or(err1, err2, err3)
}

// memory returns what Redis has allocated, by its own account: keys, values and the
// tables that find them.
func (r redisKeys) memory(ctx context.Context) (bytes float64, err error) {
	info, err := r.client.Info(ctx, "memory").Result()
	if _, rest, _ := strings.Cut(info, "used_memory:"); err == nil {
		_, err = fmt.Sscan(rest, &bytes)
	}
	return bytes, err
}

// redisBits is a Bloom filter in a Redis string whose bits the client sets, as
// libraries do for servers without the module: all bits of one identifier in one
// command. It can't forget, and its false positives log people out.
type redisBits struct {
	client redis.Cmdable
	m, k   uint
}

const (
	redisBloomKey  = "revoked-bloom"
	redisBloomRate = 0.001
)

func newRedisBits(c *redis.Client, n int) redisBits {
	m, k := bloom.EstimateParameters(uint(n), redisBloomRate)
	return redisBits{c, m, k}
}

func (r redisBits) revoked(ctx context.Context, id string) (bool, error) {
	var args []any
	for _, l := range bloom.Locations([]byte(id), r.k) {
		args = append(args, "u1", l%uint64(r.m))
	}
	bits, err := r.client.BitFieldRO(ctx, redisBloomKey, args...).Result()
	return err == nil && !slices.Contains(bits, 0), err
}

func (r redisBits) revoke(ctx context.Context, id string) error {
	var args []any
	for _, l := range bloom.Locations([]byte(id), r.k) {
		args = append(args, "SET", "u1", l%uint64(r.m), 1)
	}
	return r.client.BitField(ctx, redisBloomKey, args...).Err()
}

func (r redisBits) fill(ctx context.Context, n int) (float64, error) {
	err := fillRedis(ctx, r.client, n, func(pipe redis.Cmdable) denylist { return redisBits{pipe, r.m, r.k} })
	usage := r.client.MemoryUsage(ctx, redisBloomKey)
	return float64(usage.Val()), cmp.Or(err, usage.Err())
}

// redisModule is the Bloom filter of Redis 8, or of the RedisBloom module.
type redisModule struct{ client redis.Cmdable }

func (r redisModule) revoked(ctx context.Context, id string) (bool, error) {
	return r.client.BFExists(ctx, redisBloomKey, id).Result()
}

func (r redisModule) revoke(ctx context.Context, id string) error {
	return r.client.BFAdd(ctx, redisBloomKey, id).Err()
}

func (r redisModule) fill(ctx context.Context, n int) (float64, error) {
	made := r.client.BFReserve(ctx, redisBloomKey, redisBloomRate, int64(n))
	err := fillRedis(ctx, r.client, n, func(pipe redis.Cmdable) denylist { return redisModule{pipe} })
	usage := r.client.MemoryUsage(ctx, redisBloomKey)
	return float64(usage.Val()), cmp.Or(made.Err(), err, usage.Err())
}
