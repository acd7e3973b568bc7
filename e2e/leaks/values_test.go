package leaks_test

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"database/sql"
	"database/sql/driver"
	"encoding/hex"
	"log/slog"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/filter"
	"rescind/follow"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/gossip"
	"rescind/gossip/transport"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/followguard"
	"rescind/guard/gossipguard"
	"rescind/guard/sessions"
	"rescind/guard/sqlguard"
	"rescind/internal/network/natsconn"
	"rescind/internal/network/seal"
	"rescind/internal/protocol/identity"
	"rescind/internal/protocol/keys"
	"rescind/internal/server/access"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/ssf"
	"rescind/internal/testing/leaks"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqlmodel"
	"rescind/rescindtest"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/jwe"
	"rescind/token/jwks"
	"rescind/token/signing"
)

var silent = slog.New(slog.DiscardHandler)

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// bed builds values, and plants a different secret in every place that takes one.
type bed struct {
	t       *testing.T
	secrets map[string][]byte // The keys say where each secret is.
}

func (b *bed) plant(purpose string) []byte {
	b.secrets[purpose] = []byte(leaks.Secret(purpose))
	return slices.Clone(b.secrets[purpose])
}

func (b *bed) text(purpose string) string { return string(b.plant(purpose)) }

// url returns a URL with a key in its query.
func (b *bed) url(purpose string) string { return "https://" + b.absent() + "/?key=" + b.text(purpose) }

// noteToken records a token that the product has made, and returns it.
func (b *bed) noteToken(purpose, raw string) string {
	b.secrets[purpose] = []byte(raw[len(raw)-32:])
	return raw
}

// closedValues returns pointers to values that keep their secrets in unexported fields. Each value has been stopped, so
// that a copy races with nothing.
func (b *bed) closedValues() []any {
	values := slices.Concat(b.openedGuards(), b.guards(), b.nodes(), b.tokens(), b.feed(), b.transports(), b.events())
	for i, v := range values {
		if value := reflect.ValueOf(v); value.Kind() != reflect.Pointer { // An interface may hold a struct.
			pointer := reflect.New(value.Type())
			pointer.Elem().Set(value)
			values[i] = pointer.Interface()
		}
	}
	return values
}

func (b *bed) decryptionKeys(purpose string) []jwe.Key {
	return []jwe.Key{{KeyID: "a", Algorithm: "dir", Encryption: "A256GCM", Key: b.plant(purpose)}}
}

// absent returns an address on loopback at which nothing listens.
func (b *bed) absent() string { return must(proc.FreeAddr())(b.t) }

func (b *bed) guardConfig(variables map[string]string) guard.Config {
	return guard.Config{
		Secret:        b.plant("the signing secret"),
		OtherSecrets:  [][]byte{b.plant("another signing secret")},
		RefreshSecret: b.plant("the refresh secret"),
		Issuer:        token.TrustedIssuer{DecryptionKeys: b.decryptionKeys("a guard's decryption key")},
		Lifetime:      time.Hour,
		Getenv:        func(name string) string { return variables[name] },
		Logger:        silent,
	}
}

// openedGuards calls each package's Open. The calls run concurrently, because a new list takes seconds.
func (b *bed) openedGuards() (values []any) {
	t := b.t
	inMemory := b.guardConfig(map[string]string{
		"RESCIND_CLUSTER_KEY":   hex.EncodeToString(b.plant("a guard's cluster key")),
		"RESCIND_GOSSIP_BIND":   "127.0.0.1:0",
		"RESCIND_CLUSTER_ALONE": "true",
	})
	alone := b.guardConfig(map[string]string{"RESCIND_CLUSTER_FOLLOW": "none"})

	model := new(sqlmodel.Database).Connect(t).DB.Driver().(driver.Connector)
	db := sql.OpenDB(loginConnector{Connector: model, password: b.text("the database's password")})
	defer db.Close()
	inDatabase := guard.Config{
		Secret: b.plant("a replica's signing secret"), Lifetime: time.Hour, DB: db, Logger: silent,
		Getenv: func(string) string { return "" },
	}

	var guards [4]*guard.Guard
	var errs [4]error
	var opening sync.WaitGroup
	opening.Go(func() { guards[0], errs[0] = gossipguard.Open(t.Context(), inMemory) })
	opening.Go(func() { guards[1], errs[1] = auto.Open(t.Context(), inMemory) })
	opening.Go(func() { guards[2], errs[2] = followguard.Open(t.Context(), alone) })
	opening.Go(func() { guards[3], errs[3] = sqlguard.Open(t.Context(), inDatabase) })
	opening.Wait()

	for i := range guards {
		g := must(guards[i], errs[i])(t)
		defer g.Close()
		values = append(values, g, g.Node(), g.Verifier())
	}
	return values
}

func (b *bed) guards() []any {
	t := b.t
	cfg := b.guardConfig(nil)
	cfg.RefreshSecret = nil
	cfg.Issuer.DecryptionKeys = nil
	cfg.Getenv = nil
	g := must(guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg))(t)
	defer g.Close()
	manager := must(sessions.New(t.Context(), g, sessions.Config{}))(t)
	tokens := must(manager.Login(t.Context(), "alice", sessions.Options{}))(t)
	b.noteToken("a session's refresh token", tokens.RefreshToken)
	verified := must(g.Check(t.Context(), b.noteToken("an access token", tokens.AccessToken)))(t)
	verified = verified.WithOthers([]string{b.text("a request's further token")})
	explanation := g.Verifier().Report().Explain(tokens.AccessToken)

	now := time.Now()
	own := token.OwnClaims{Raw: b.text("a link"), IssuedAt: now, ExpiresAt: now.Add(time.Minute)}
	byApp := g.Verifier().VerifiedByApp(guard.DefaultIssuer, own)
	return []any{
		g, g.Node(), g.Verifier(), new(g.Verifier().ForRefresh()), manager, g.Host(),
		new(g.Verifier().Report()), new(g.Verifier().Planner()), g.Verifier().NameKeeper(),
		verified, (*token.Inspected)(verified), &explanation, &byApp, must(byApp.Verify())(t),
	}
}

// loginConnector keeps a password by value, as the connector of sql.Open keeps its DSN.
type loginConnector struct {
	driver.Connector
	password string
}

func (b *bed) nodes() []any {
	t := b.t
	key := b.plant("a node's cluster key")
	digests := keys.OfDigests(key, "shop")
	b.secrets["the key of a node's digests"] = digests[:]
	node := must(cluster.Start(cluster.Config{
		Drivers:       drivers.All,
		Cluster:       "shop",
		Key:           key,
		TransportKeys: [][]byte{b.plant("a transport key")},
		TokenSecrets:  [][]byte{b.plant("a node's token secret")},
		Memory:        &cluster.Memory{},
		Gossip:        &cluster.Gossip{Bind: "127.0.0.1:0"},
		NATS:          &cluster.NATS{URL: "nats://app:" + string(b.plant("a node's NATS password")) + "@" + b.absent()},
		Logger:        silent,
	}))(t)
	defer node.Close()

	verifier := must(token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers: []token.TrustedIssuer{{
			Issuer:           "app",
			Algorithms:       []string{"HS256"},
			HS256Secret:      b.plant("a verifier's secret"),
			HS256MoreSecrets: [][]byte{b.plant("a verifier's further secret")},
			DecryptionKeys:   b.decryptionKeys("a verifier's decryption key"),
		}, {
			Issuer:     "https://login.example",
			Algorithms: []string{"ES256"},
			JWKSURL:    b.url("the query of an issuer's jwks-url"),
		}},
		Checker: node,
		Logger:  silent,
	}))(t)
	defer verifier.Close()

	adminToken := b.plant("the admin token")
	api := must(httpapi.New(httpapi.Config{Node: node, Verifier: verifier, AdminToken: adminToken, Logger: silent}))(t)
	defer api.Drain()
	rules := must(access.New(access.Config{AdminToken: adminToken, Verifier: verifier, Logger: silent}, nil))(t)
	return []any{
		node, new(node.Status()), verifier, api, rules, filter.New(filter.Options{Key: digests}),
	}
}

func (b *bed) tokens() []any {
	t := b.t
	private := ed25519.NewKeyFromSeed(b.plant("a private key"))
	set := must(signing.New(signing.External{Signer: private}))(t)
	encryption := b.decryptionKeys("an encryption key")
	node := rescindtest.NewNode(time.Now)
	own := must(issuer.New(issuer.Config{
		Issuer:         "https://login.example",
		Audience:       []string{"api"},
		Keys:           set,
		EncryptionKeys: encryption,
		Checker:        node,
		Revoker:        node,
		Logger:         silent,
	}))(t)

	remote := must(jwks.NewRemote(b.url("the query of a key set's URL"), jwks.RemoteConfig{Logger: silent}))(t)
	defer remote.Halt()
	return []any{
		set, set.Signer(rescind.Millis(time.Now().UnixMilli())), own, remote,
		must(jwe.NewEncrypter(encryption))(t), b.verifiedByURL(),
	}
}

// verifiedByURL returns a token of an issuer whose URLs have keys in their queries.
func (b *bed) verifiedByURL() *token.Verified {
	t := b.t
	verifier := must(token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers: []token.TrustedIssuer{{
			Issuer:        "app",
			Algorithms:    []string{"ES256"},
			JWKSURL:       b.url("the query of a token's jwks-url"),
			StatusLists:   []string{"https://" + b.absent() + "/lists/"},
			StatusKeysURL: b.url("the query of a token's status-jwks-url"),
		}},
		Checker: rescindtest.NewNode(time.Now),
		Logger:  silent,
	}))(t)
	defer verifier.Close()

	now := time.Now()
	own := token.OwnClaims{Raw: "a", IssuedAt: now, ExpiresAt: now.Add(time.Minute)}
	return must(verifier.VerifiedByApp("app", own).Verify())(t)
}

func (b *bed) events() []any {
	t := b.t
	poller := must(ssf.StartPoller(ssf.Stream{
		Issuer: "https://login.example",
		URL:    b.url("the query of a poller's URL"),
		Take:   func(context.Context, ssf.Event) error { return nil },
		Logger: silent,
	}))(t)
	defer poller.Close()

	log := must(ssf.OpenLog(t.TempDir(), silent))(t)
	defer log.Close()
	transmitter := must(ssf.NewTransmitter(ssf.TransmitterConfig{
		Issuer:    "https://rescind.example",
		Signer:    must(signing.Generate())(t),
		Log:       log,
		Receivers: []ssf.Receiver{{Name: "a", Audience: "a", Push: b.url("the query of a receiver's URL")}},
		Logger:    silent,
	}))(t)
	defer transmitter.Close()
	return []any{poller, transmitter}
}

func (b *bed) feedKeys() stream.Keys {
	key := b.plant("a feed's cluster key")
	derived := stream.DeriveKeys(key, "shop")
	b.secrets["the key of a feed's digests"] = derived.Digests[:]
	b.secrets["a relay's key"] = []byte(strings.TrimPrefix(derived.RelayText(), "rescind-relay-1:"))
	for _, side := range []string{"parent", "child"} {
		seed := keys.Derive(key, "feed "+side+" of shop")
		b.secrets["the private key of a "+side] = seed[:]
	}
	return derived
}

func (b *bed) feed() []any {
	t := b.t
	derived := b.feedKeys()
	addresses := []string{b.absent()}
	relay := follower.Config{Parents: addresses, Key: derived.RelayText(), Listen: "127.0.0.1:0", Logger: silent}
	b.secrets["a reader's token"] = []byte(derived.ReaderTokens()[0])
	node := must(follower.Start(relay))(t)
	defer node.Close()

	cfg := stream.ServerConfig{Feed: follow.NewFeed(follow.FeedConfig{}), Keys: derived, Logger: silent}
	server := must(stream.Serve(must(net.Listen("tcp", "127.0.0.1:0"))(t), cfg))(t)
	defer server.Close()
	dialer := must(stream.NewDialer(addresses, derived))(t)
	return []any{node, server, dialer}
}

func (b *bed) natsLogin() natsconn.Login {
	certificate := tls.Certificate{PrivateKey: ed25519.NewKeyFromSeed(b.plant("the key of a NATS certificate"))}
	return natsconn.Login{TLS: &tls.Config{Certificates: []tls.Certificate{certificate}}}
}

func (b *bed) transports() []any {
	t := b.t
	ignore := func(string, []byte) {}
	members := must(transport.NewMemberlist(transport.MemberlistConfig{
		Cluster: "shop",
		Name:    "a",
		Node:    1,
		Bind:    "127.0.0.1:0",
		Keys:    [][]byte{b.plant("memberlist's key")},
		Handler: ignore,
		Logger:  silent,
	}))(t)
	defer members.Close(t.Context())

	nats := must(transport.NewNATS(transport.NATSConfig{
		Cluster: "shop",
		Name:    "a",
		Node:    1,
		URL:     "nats://app:" + string(b.plant("a transport's NATS password")) + "@" + b.absent(),
		Login:   b.natsLogin(),
		Handler: ignore,
		Logger:  silent,
	}))(t)
	defer nats.Close(t.Context())

	key := identity.Of([32]byte(b.plant("a member's private key")))
	cfg := gossip.Config{Origin: gossip.Origin(key.Origin()), Key: key}
	return []any{
		members, nats, b.natsLogin().New(), &key, &cfg, gossip.New(cfg, 0, 0),
		must(seal.NewSealer([32]byte(b.plant("a sealer's key")), "shop"))(t),
		must(seal.NewRing("shop", [][32]byte{[32]byte(b.plant("a ring's key"))}))(t),
	}
}
