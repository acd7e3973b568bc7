package followers_test

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/follow/follower"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

var (
	endsRevoked = ending{token.ErrRevoked, "event: revoked", 401, "Unauthenticated"}
	endsExpired = ending{token.ErrExpired, "event: expired", 401, "Unauthenticated"}
)

func endsInvalid(cause error) ending   { return ending{cause, "", 401, "Unauthenticated"} }
func endsUndecided(cause error) ending { return ending{cause, "", 503, "Unavailable"} }

func secretIssuer(name string, secret []byte) token.TrustedIssuer {
	return token.TrustedIssuer{
		Issuer: name, Audience: []string{"api"}, Algorithms: []string{"HS256"}, HS256Secret: secret,
	}
}

// keyIssuer returns the issuer "keys", with an Ed25519 key for each kid.
func keyIssuer(kids ...string) token.TrustedIssuer {
	var keys []string
	for _, kid := range kids {
		x := base64.RawURLEncoding.EncodeToString(keyOf(kid).Public().(ed25519.PublicKey))
		keys = append(keys, fmt.Sprintf(`{"kty":"OKP","crv":"Ed25519","kid":%q,"x":%q}`, kid, x))
	}
	return token.TrustedIssuer{
		Issuer: "keys", Audience: []string{"api"}, Algorithms: []string{"EdDSA"},
		JWKS: []byte(`{"keys":[` + strings.Join(keys, ",") + `]}`),
	}
}

func keyOf(kid string) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%32s", kid))
}

func signedWithKey(kid string) string {
	t := jwt.NewWithClaims(jwt.SigningMethodEdDSA, streamClaims("keys"))
	t.Header["kid"] = kid
	return must(t.SignedString(keyOf(kid)))
}

var usualIssuer = secretIssuer("https://issuer.example", []byte("jX2v9Q!r7Tz#Lm4Kp8Wd$Yc6Bn1Gs5Hf"))

// streamClaims returns the claims of an access token that is valid for an hour.
func streamClaims(issuer string) jwt.MapClaims {
	return jwt.MapClaims{
		"iss": issuer, "sub": "alice", "uid": "7", "sid": "session-1", "jti": "token-1", "aud": "api",
		"client_id": "app", "iat": time.Now().Add(-time.Minute).Unix(), "exp": time.Now().Add(time.Hour).Unix(),
	}
}

// signedWithSecret returns a token of usualIssuer that has this type.
func signedWithSecret(typ string) string {
	t := jwt.NewWithClaims(jwt.SigningMethodHS256, streamClaims(usualIssuer.Issuer))
	t.Header["typ"] = typ
	return must(t.SignedString(usualIssuer.HS256Secret))
}

// streamHosts returns a host at the member and one at the follower. Both trust usualIssuer and the keys "a" and "b".
func streamHosts(t *testing.T, member *cluster.Node, pod *follower.Node) []*streamHost {
	return []*streamHost{
		newStreamHost(t, "member", member, usualIssuer, keyIssuer("a", "b")),
		newStreamHost(t, "follower", pod, usualIssuer, keyIssuer("a", "b")),
	}
}

// openStreams opens every kind of stream at every host.
func openStreams(t *testing.T, hosts []*streamHost, raw string) (wantEnd func(ending)) {
	var all []func(ending)
	for _, h := range hosts {
		all = append(all, h.openStreams(t, raw))
	}
	return func(want ending) {
		t.Helper()
		for _, wantEnd := range all {
			wantEnd(want)
		}
	}
}

func reload(t *testing.T, hosts []*streamHost, issuers ...token.TrustedIssuer) {
	t.Helper()
	for _, h := range hosts {
		if err := h.verifier.SetIssuers(issuers); err != nil {
			t.Fatal(err)
		}
	}
}

func TestStreamsEndWithTheirTrust(t *testing.T) {
	t.Parallel()
	member := single(t, t.TempDir(), 30*day)
	pod := open(t, nil, member.FollowAddr())
	replaced := secretIssuer(usualIssuer.Issuer, []byte("Zq8#mV2xL5$wR9tB4nK7!cY1pD6hF3gJ"))
	for name, c := range map[string]struct {
		raw   string
		after []token.TrustedIssuer
		want  error
	}{
		"secret replaced": {signedWithSecret(token.TypeAccess), []token.TrustedIssuer{replaced}, token.ErrSignature},
		"key removed":     {signedWithKey("a"), []token.TrustedIssuer{keyIssuer("b")}, token.ErrUnknownKey},
		"issuer removed":  {signedWithKey("a"), []token.TrustedIssuer{usualIssuer}, token.ErrUnknownIssuer},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			hosts := streamHosts(t, member, pod)
			wantEnd := openStreams(t, hosts, c.raw)
			reload(t, hosts, c.after...)
			wantEnd(endsInvalid(c.want))
		})
	}
	t.Run("expired while the machine slept", func(t *testing.T) {
		t.Parallel()
		hosts := streamHosts(t, member, pod)
		wantEnd := openStreams(t, hosts, signedWithSecret(token.TypeAccess))
		for _, h := range hosts {
			h.ahead.Store(int64(2 * time.Hour))
		}
		wantEnd(endsExpired)
	})
}

// A stream outlives the reloads that leave its token valid, and then ends with a revocation under the token's new name.
// The streams of the removed keys show that the verifiers have acted on each reload.
func TestStreamsOutliveReloadsUntilRevoked(t *testing.T) {
	t.Parallel()
	member := single(t, t.TempDir(), 30*day)
	hosts := streamHosts(t, member, open(t, nil, member.FollowAddr()))
	wantEnd := openStreams(t, hosts, signedWithSecret("JWT"))
	wantEndOfA, wantEndOfB := openStreams(t, hosts, signedWithKey("a")), openStreams(t, hosts, signedWithKey("b"))

	reload(t, hosts, usualIssuer, keyIssuer("b"))
	wantEndOfA(endsInvalid(token.ErrUnknownKey))
	byUID := usualIssuer
	byUID.SubjectClaim = "uid"
	reload(t, hosts, byUID)
	wantEndOfB(endsInvalid(token.ErrUnknownIssuer))

	user := rescind.Key{Scope: rescind.ScopeSub, Issuer: usualIssuer.Issuer, ID: "7"}
	must(member.Revoke(patient(t), rescind.Revocation{Key: user}, rescind.AckLocal))
	wantEnd(endsRevoked)
}

// skewed returns a clock that is off by the time.Duration in skew.
func skewed(skew *atomic.Int64) func() time.Time {
	return func() time.Time { return time.Now().Add(time.Duration(skew.Load())) }
}

func TestStreamsEndWhereTheNodeCannotKnow(t *testing.T) {
	t.Parallel()
	var memberSkew, podSkew atomic.Int64
	var nodes []*cluster.Node
	var seeds []string
	names := []string{"m1", "m2", "m3"}
	for i, name := range names {
		cfg := cluster.Config{
			Name: name, Members: names, Key: secret, DataDir: t.TempDir(), Logger: quiet,
			Gossip: &cluster.Gossip{Bind: "127.0.0.1:0", Join: seeds}, Followers: &cluster.Followers{Listen: "127.0.0.1:0"},
			EmptyUntil: fixtures.EmptyUntil(),
		}
		if i == 0 {
			cfg.Now = skewed(&memberSkew)
		}
		cfg.Drivers = drivers.All
		n := must(cluster.Start(cfg))
		t.Cleanup(func() { n.Close() })
		nodes, seeds = append(nodes, n), append(seeds, n.GossipAddr())
	}
	member := nodes[0]
	pod := open(t, func(c *follower.Config) { c.Now = skewed(&podSkew) }, member.FollowAddr())
	hosts, raw := streamHosts(t, member, pod), signedWithSecret(token.TypeAccess)
	awaitReady := func() {
		for _, n := range []anyNode{nodes[0], nodes[1], nodes[2], pod} {
			fixtures.Eventually(t, "the node is ready", n.KnowsTime)
		}
		// To a follower, a clock that is set forward looks like a sleep, so it is out of touch until its next echo.
		for _, h := range hosts {
			fixtures.Eventually(t, "the node is in touch", func() bool {
				_, err := h.verifier.Verify(raw)
				return err == nil
			})
		}
	}
	for i, skew := range []*atomic.Int64{&memberSkew, &podSkew} {
		awaitReady()
		wantEnd := hosts[i].openStreams(t, raw)
		skew.Store(int64(-time.Hour)) // A node whose clock is wrong becomes unready.
		wantEnd(endsUndecided(token.ErrNotReady))
		skew.Store(0)
	}

	awaitReady()
	wantEnd := openStreams(t, hosts, raw)
	nodes[1].Close()
	nodes[2].Close()
	if err := errors.Join(
		member.SetPolicy(cluster.Policy{RejectStale: true, MaxStaleness: time.Second}),
		pod.SetPolicy(follower.Policy{RejectStale: true, MaxStaleness: time.Second}),
	); err != nil {
		t.Fatal(err)
	}
	wantEnd(endsUndecided(token.ErrStale))
}

func TestStreamsOfAnOrphanedFollower(t *testing.T) {
	t.Parallel()
	parent := single(t, t.TempDir(), 30*day)
	rejecting, serving := open(t, nil, parent.FollowAddr()), open(t, nil, parent.FollowAddr())
	raw, host := signedWithSecret(token.TypeAccess), newStreamHost(t, "serving follower", serving, usualIssuer)
	wantRejected := newStreamHost(t, "rejecting follower", rejecting, usualIssuer).openStreams(t, raw)
	wantServed := host.openStreams(t, raw)

	parent.Close()
	if err := rejecting.SetPolicy(follower.Policy{RejectStale: true, MaxStaleness: time.Second}); err != nil {
		t.Fatal(err)
	}
	wantRejected(endsUndecided(token.ErrStale))
	host.ahead.Store(int64(2 * time.Hour))
	wantServed(endsExpired) // Under serve, staleness has not ended the streams.
}
