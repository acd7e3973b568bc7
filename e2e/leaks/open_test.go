package leaks_test

import (
	"crypto/ed25519"
	"net/http"
	"net/http/httptest"
	"net/url"

	"rescind/cluster"
	"rescind/filter"
	"rescind/follow"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/gossip/transport"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/internal/network/delivery"
	"rescind/internal/protocol/keys"
	"rescind/internal/protocol/parties"
	"rescind/internal/server/access"
	"rescind/internal/server/dashboard"
	"rescind/internal/server/forwardauth"
	"rescind/internal/server/httpapi"
	apisessions "rescind/internal/server/sessions"
	"rescind/internal/server/ssf"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/sqllog"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/jwe"
	"rescind/token/jwks"
	"rescind/token/signing"
)

// openValues returns pointers to values that have secrets in exported fields, and no JSON form.
func (b *bed) openValues() []any {
	t := b.t
	key := b.plant("a key in a field")
	ring := keys.Ring{Secrets: [][]byte{key}}
	keys := ring.Secrets
	raw := b.text("a token in a field")
	tokens := []string{raw}
	natsURL := "nats://app:" + b.text("a password in a field") + "@localhost"
	keyedURL := b.url("a query in a field")
	encryption := b.decryptionKeys("a decryption key in a field")
	trusted := token.TrustedIssuer{HS256Secret: key, DecryptionKeys: encryption}
	receiver := parties.Receiver{Push: keyedURL}
	set := must(jwks.ShortSecrets(keys))(t)

	request := httptest.NewRequest("POST", "/logout", nil)
	request.Header.Set("Authorization", "Bearer "+raw)
	request.Header.Set("Cookie", "session="+raw)
	logout := must(token.Places(nil).ReadLogoutFrom(httptest.NewRecorder(), request, nil))(t)

	return []any{
		new(b.guardConfig(nil)),
		&guard.Claims{Raw: raw},

		&logout,
		&trusted,
		&token.TrustedIssuer{JWKSURL: keyedURL},
		&token.VerifierConfig{Issuers: []token.TrustedIssuer{trusted}},
		&token.OwnClaims{Raw: raw},
		&token.OwnLogout{Tokens: tokens},
		&token.LogoutPlan{Spared: tokens},
		&token.Presented{Token: raw, Others: tokens},
		&token.Holder{Proofs: tokens, URL: &url.URL{RawQuery: "token=" + raw}},
		&token.TokenRequest{Proofs: tokens},
		&issuer.Config{EncryptionKeys: encryption},
		&encryption[0],
		&jwe.IssuerKey{Key: encryption[0]},
		&jwe.Keys{{Key: encryption[0]}},
		set,
		set.Keys[0],
		&signing.External{Signer: ed25519.NewKeyFromSeed(key)},

		&cluster.Config{Key: key, TransportKeys: keys, TokenSecrets: keys, NATS: &cluster.NATS{URL: natsURL}},
		&cluster.NATS{URL: natsURL},
		&sqllog.Setup{StoredKey: key},
		&ring,
		&durable.StoreKeys{Ring: ring},
		&durable.BucketOptions{NATSURL: natsURL},
		&delivery.MemberlistOptions{Keys: keys},
		&follower.Config{Key: b.feedKeys().RelayText()},
		&follow.LegacyKey{Key: [32]byte(key)},
		&follow.Reading{LegacyKey: &follow.LegacyKey{Key: [32]byte(key)}},
		&follow.Ready{LegacyKey: &follow.LegacyKey{Key: [32]byte(key)}},
		new(b.feedKeys()),
		&stream.ServerConfig{Keys: b.feedKeys()},
		&filter.Options{Key: [32]byte(key)},
		&transport.NATSConfig{URL: natsURL},
		new(b.natsLogin()),
		&transport.MemberlistConfig{Keys: keys},

		&httpapi.Config{AdminToken: key},
		&access.Config{AdminToken: key},
		&receiver,
		&dashboard.Form{Token: raw},
		&forwardauth.Request{Header: http.Header{"Authorization": tokens}},
		&ssf.Stream{URL: keyedURL},
		&ssf.Event{Raw: raw},
		&ssf.TransmitterConfig{Receivers: []parties.Receiver{receiver}},
	}
}

// documents returns pointers to values whose purpose is to carry a secret as JSON.
func (b *bed) documents() []any {
	raw := b.text("a token in a document")
	return []any{
		&sessions.Tokens{AccessToken: raw, RefreshToken: raw},
		&issuer.Pair{AccessToken: raw, RefreshToken: raw},
		&apisessions.OneTimeToken{Token: raw},
		&jwks.JWK{D: raw, K: raw},
	}
}
