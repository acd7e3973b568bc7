package compare

// This file starts the replicas of lab services.

import (
	"context"
	"encoding/hex"
	"slices"
	"strings"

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
)

// serviceSystem is a running system. Each of its replicas is a process.
type serviceSystem struct {
	logins, services []string // These are the replicas' addresses for HTTP.

	// One more follower runs in the benchmark's process.
	isRevoked func(ctx context.Context, session string) (bool, error)
	waits     func() uint64 // The function is nil unless checks can wait for a lease.

	crowd []*follower.Node // These followers also run in the benchmark's process.
}

// loginService is what further nodes need to follow the login replicas.
type loginService struct {
	parents []string
	key     string
}

func (l loginService) followerVariables() []string {
	return []string{"RESCIND_CLUSTER_FOLLOW=" + strings.Join(l.parents, ","), "RESCIND_FOLLOW_KEY=" + l.key}
}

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

	b.login = loginService{parents: parents, key: key}

	s := &serviceSystem{}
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
