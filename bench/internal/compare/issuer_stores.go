package compare

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/cluster"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

var errNoSession = errors.New("the session is not there")

// issuers holds Rescind's issuers, one for each node of a cluster in this process.
type issuers struct {
	nodes     []*cluster.Node
	issuers   []*issuer.Issuer
	verifiers []*token.Verifier
	next      atomic.Uint64
}

// startIssuers starts two contenders: a single node, and a cluster of three.
func (b *issuerBench) startIssuers(ctx context.Context) error {
	keys, err := signing.Generate()
	if err != nil {
		return err
	}
	for _, c := range []fixture.ClusterConfig{{Nodes: 1}, {Nodes: 3, Transports: "gossip"}} {
		started, err := b.f.StartCluster(ctx, c)
		if err != nil {
			return err
		}
		own := &issuers{nodes: started.Nodes}
		for _, node := range own.nodes {
			sessions, err := issuer.New(issuer.Config{
				Issuer: "https://auth.example", Keys: keys, Checker: node, Revoker: node, Logger: fixture.Quiet,
			})
			if err != nil {
				return err
			}
			v, err := b.f.Verifier(node, sessions.Trust(), 0)
			if err != nil {
				return err
			}
			own.issuers = append(own.issuers, sessions)
			own.verifiers = append(own.verifiers, v)
		}
		b.contenders = append(b.contenders, &sessionContender{
			key:   fmt.Sprintf("n%d", c.Nodes),
			name:  fmt.Sprintf("Rescind, nodes: %d", c.Nodes),
			store: own,
			setup: "token/issuer in this process, both tokens signed by ES256, data on disk and synced, gossip on " +
				"loopback",
		})
	}
	return nil
}

func (o *issuers) at() int { return int(o.next.Add(1) % uint64(len(o.nodes))) }

func (o *issuers) login(ctx context.Context, user string) (*userSession, error) {
	p, err := o.issuers[o.at()].Login(ctx, user, issuer.LoginOptions{})
	return &userSession{p.SessionID, p.AccessToken, p.RefreshToken}, err
}

func (o *issuers) refresh(ctx context.Context, s *userSession) error {
	p, err := o.issuers[o.at()].Refresh(ctx, s.refresh)
	s.access, s.refresh = p.AccessToken, p.RefreshToken
	return err
}

func (o *issuers) logout(ctx context.Context, s *userSession) error {
	i := o.at()
	v, err := o.verifiers[i].Verify(s.access)
	if err != nil {
		return err
	}
	_, err = o.issuers[i].Logout(ctx, v, rescind.AckDefault)
	return err
}

// bytes counts records, of which a live session has none.
func (o *issuers) bytes(context.Context) (float64, error) {
	return 32 * float64(o.nodes[0].Status().Total), nil
}

// sessionTable is a table of sessions and one of refresh tokens, by their hash; each operation
// is one statement. The access token is a JWT here, too.
type sessionTable struct {
	pool *pgxpool.Pool
	sign *fixture.Signer
}

const sessionSchema = `CREATE TABLE sessions (id text PRIMARY KEY, sub text NOT NULL, expires_at timestamptz NOT NULL);
CREATE TABLE refresh_tokens (hash bytea PRIMARY KEY, session text NOT NULL REFERENCES sessions ON DELETE CASCADE,
	used_at timestamptz);
CREATE INDEX ON refresh_tokens (session)`

func (b *issuerBench) startSessionTable(ctx context.Context) error {
	s, err := newPostgres(ctx, b.f)
	if err != nil {
		return err
	}
	pool, err := pgxpool.New(ctx, postgresURL(s.Addr)+"&pool_max_conns=16")
	if err != nil {
		return err
	}
	b.f.Defer(pool.Close)
	if _, err := pool.Exec(ctx, sessionSchema); err != nil {
		return err
	}
	b.contenders = append(b.contenders, &sessionContender{
		key:      "postgres",
		name:     "PostgreSQL",
		store:    sessionTable{pool, b.pool},
		services: []*fixture.Service{s},
		setup: "a row for each session and refresh token, one statement an operation, an access token signed by " +
			"ES256; initdb's settings, 16 connections",
	})
	return nil
}

func newOpaque() (token string, hash []byte) {
	token = rand.Text()
	return token, hashOf(token)
}

func hashOf(token string) []byte {
	sum := sha256.Sum256([]byte(token))
	return sum[:]
}

func (p sessionTable) login(ctx context.Context, user string) (*userSession, error) {
	refresh, hash := newOpaque()
	s := &userSession{id: rand.Text(), refresh: refresh}
	_, err := p.pool.Exec(ctx, `WITH s AS (INSERT INTO sessions VALUES ($1, $2, $3) RETURNING id)
		INSERT INTO refresh_tokens SELECT $4, id FROM s`, s.id, user, time.Now().Add(30*24*time.Hour), hash)
	if err != nil {
		return s, err
	}
	_, err = p.sign.Sign(s.id)
	return s, err
}

func (p sessionTable) refresh(ctx context.Context, s *userSession) error {
	refresh, hash := newOpaque()
	done, err := p.pool.Exec(
		ctx,
		`WITH used AS (UPDATE refresh_tokens SET used_at = now() WHERE hash = $1 AND used_at IS NULL RETURNING session)
		INSERT INTO refresh_tokens SELECT $2, session FROM used`,
		hashOf(s.refresh),
		hash,
	)
	if err != nil {
		return err
	}
	if done.RowsAffected() != 1 {
		return errNoSession
	}
	s.refresh = refresh
	_, err = p.sign.Sign(s.id)
	return err
}

func (p sessionTable) logout(ctx context.Context, s *userSession) error {
	_, err := p.pool.Exec(ctx, "DELETE FROM sessions WHERE id = $1", s.id)
	return err
}

func (p sessionTable) bytes(ctx context.Context) (bytes float64, err error) {
	const size = "SELECT pg_total_relation_size('sessions') + pg_total_relation_size('refresh_tokens')"
	err = p.pool.QueryRow(ctx, size).Scan(&bytes)
	return bytes, err
}

// sessionKeys is a key for each refresh token and session in Redis, changed by one script.
type sessionKeys struct {
	redisKeys
	sign *fixture.Signer
}

func (b *issuerBench) startSessionKeys(ctx context.Context) error {
	s, err := newRedis(ctx, b.f)
	if err != nil {
		return err
	}
	b.contenders = append(b.contenders, &sessionContender{
		key:      "redis",
		name:     "Redis",
		store:    sessionKeys{redisKeys{newRedisClient(b.f, s.Addr)}, b.pool},
		services: []*fixture.Service{s},
		setup: "a key for each session and refresh token, a script for the refresh, an access token signed by " +
			"ES256; the append-only file is synced " +
			"every second, so a crash forgets logouts",
	})
	return nil
}

const redisSessionLifetime = 30 * 24 * time.Hour

// rotateScript marks a refresh token as used and stores its successor, if its session still exists.
var rotateScript = redis.NewScript(`local s = redis.call('GET', KEYS[1])
if not s or s == 'used' or redis.call('EXISTS', 'session:' .. s) == 0 then return 0 end
redis.call('SET', KEYS[1], 'used', 'KEEPTTL')
redis.call('SET', KEYS[2], s, 'EX', ARGV[1])
return 1`)

func (r sessionKeys) login(ctx context.Context, user string) (*userSession, error) {
	refresh, hash := newOpaque()
	s := &userSession{id: rand.Text(), refresh: refresh}
	pipe := r.client.TxPipeline()
	pipe.Set(ctx, "session:"+s.id, user, redisSessionLifetime)
	pipe.Set(ctx, "refresh:"+string(hash), s.id, redisSessionLifetime)
	if _, err := pipe.Exec(ctx); err != nil {
		return s, err
	}
	_, err := r.sign.Sign(s.id)
	return s, err
}

func (r sessionKeys) refresh(ctx context.Context, s *userSession) error {
	refresh, hash := newOpaque()
	keys := []string{"refresh:" + string(hashOf(s.refresh)), "refresh:" + string(hash)}
	done, err := rotateScript.Run(ctx, r.client, keys, int(redisSessionLifetime/time.Second)).Int()
	if err != nil {
		return err
	}
	if done != 1 {
		return errNoSession
	}
	s.refresh = refresh
	_, err = r.sign.Sign(s.id)
	return err
}

func (r sessionKeys) logout(ctx context.Context, s *userSession) error {
	return r.client.Del(ctx, "session:"+s.id).Err()
}

func (r sessionKeys) bytes(ctx context.Context) (float64, error) { return r.memory(ctx) }
