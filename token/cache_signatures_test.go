package token

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json/jsontext"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/token/internal/jws"
	"rescind/token/jwe"
	"rescind/token/jwks"
	"rescind/token/signing"
)

// signatureCacheOnly leaves every repeated token to the signature cache.
func signatureCacheOnly(c *VerifierConfig) {
	c.CacheTokens = -1
	c.CacheSignatures = 160
}

func newECKey() *ecdsa.PrivateKey { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

func ecIssuer(kid string, key *ecdsa.PrivateKey) TrustedIssuer {
	return jwksIssuer(jwksOf(jwk(&key.PublicKey, kid, nil)), "ES256")
}

func ecToken(t *testing.T, key *ecdsa.PrivateKey, claims string) string {
	return sign(t, "ES256", key, `{"alg":"ES256","kid":"a"}`, claims)
}

func TestRememberedSignatureGivesTheSameResult(t *testing.T) {
	key, other := newECKey(), newECKey()
	raw := ecToken(t, key, payload(`"jti":"1"`))
	for name, c := range map[string]struct {
		issuer TrustedIssuer
		later  time.Duration
		want   error
	}{
		"the same key is loaded again": {issuer: ecIssuer("a", key)},
		"the key has left the set":     {issuer: ecIssuer("b", other), want: ErrUnknownKey},
		"another key has its kid":      {issuer: ecIssuer("a", other), want: ErrSignature},
		"its algorithm is withdrawn":   {issuer: hsIssuer(), want: ErrAlgorithm},
		"the token has expired":        {issuer: ecIssuer("a", key), later: 2 * time.Hour, want: ErrExpired},
	} {
		t.Run(name, func(t *testing.T) {
			now := epoch
			v := newVerifier(t, nil, func(c *VerifierConfig) {
				signatureCacheOnly(c)
				c.Now = func() time.Time { return now }
			}, ecIssuer("a", key))
			first, again := must(v.Verify(raw)), must(v.Verify(raw))
			if st := v.Report().CacheStats(); first.Token != again.Token || st.Signatures != 1 || st.SignatureHits != 1 {
				t.Fatalf("first %+v, again %+v, %+v", first.Token, again.Token, st)
			}
			now = now.Add(c.later)
			wantError(t, v.SetIssuers([]TrustedIssuer{c.issuer}), nil)
			_, err := v.Verify(raw)
			wantError(t, err, c.want)
			if st := v.Report().CacheStats(); c.want == nil && st.SignatureHits != 2 {
				t.Errorf("the reload has dropped the signature: %+v", st)
			}
		})
	}
}

func TestRememberedSignatureOfARevokedKey(t *testing.T) {
	key, n := newECKey(), newNode(atEpoch)
	v := newVerifier(t, n, signatureCacheOnly, ecIssuer("a", key))
	raw := ecToken(t, key, payload(""))
	must(v.Verify(raw))
	must(n.Revoke(t.Context(), rescind.Revocation{
		Scope: rescind.ScopeKID, Issuer: testIssuer, ID: "a",
	}, rescind.AckLocal))
	_, err := v.Verify(raw)
	wantError(t, err, ErrRevoked)
	if st := v.Report().CacheStats(); st.SignatureHits != 1 {
		t.Errorf("the signature was not remembered: %+v", st)
	}
}

func TestRememberedSignatureAmongSeveralKeys(t *testing.T) {
	old, key := newECKey(), newECKey()
	issuer := jwksIssuer(nil, "ES256")
	issuer.PublicKeys = []crypto.PublicKey{&old.PublicKey, &key.PublicKey}
	v := newVerifier(t, nil, signatureCacheOnly, issuer)
	raw := sign(t, "ES256", key, `{"alg":"ES256"}`, payload(""))
	first, again := must(v.authenticate(raw)), must(v.authenticate(raw))
	if first.cheap || !again.cheap || first.key != again.key {
		t.Errorf("seen before: %t, then %t; same key: %t", first.cheap, again.cheap, first.key == again.key)
	}
}

func TestForgedSignaturesAreNotRemembered(t *testing.T) {
	key := newECKey()
	v := newVerifier(t, nil, signatureCacheOnly, ecIssuer("a", key))
	good, byOther := ecToken(t, key, payload(`"jti":"1"`)), ecToken(t, newECKey(), payload(`"jti":"1"`))
	otherClaims := ecToken(t, key, payload(`"jti":"2"`))
	spliced := otherClaims[:strings.LastIndex(otherClaims, ".")] + good[strings.LastIndex(good, "."):]
	must(v.Verify(good))
	for _, forged := range []string{byOther, spliced, byOther, spliced} {
		_, err := v.Verify(forged)
		wantError(t, err, ErrSignature)
	}
	if st := v.Report().CacheStats(); st.Signatures != 1 || st.SignatureHits != 0 {
		t.Errorf("%+v", st)
	}
}

func TestSignatureCacheRespectsOtherLimits(t *testing.T) {
	key := newECKey()
	for _, c := range []struct{ tokens, bytes, signatures, want int }{
		{want: 1}, {signatures: -1}, {tokens: -1}, {bytes: 1 << 20}, {tokens: 100, signatures: 100, want: 1},
	} {
		v := newVerifier(t, nil, func(cfg *VerifierConfig) {
			cfg.CacheTokens = c.tokens
			cfg.CacheBytes = c.bytes
			cfg.CacheSignatures = c.signatures
		}, ecIssuer("a", key))
		must(v.Verify(ecToken(t, key, payload(""))))
		if got := v.Report().CacheStats().Signatures; got != c.want {
			t.Errorf("%+v: %d signatures", c, got)
		}
	}
}

func TestBusyTokenReturnsToAFullCache(t *testing.T) {
	key := newECKey()
	v := newVerifier(t, nil, func(c *VerifierConfig) {
		c.CacheTokens = cacheShards
		c.CacheSignatures = 10_000
	}, ecIssuer("a", key))
	busy := ecToken(t, key, payload(""))
	must(v.Verify(busy))
	for i := 0; v.cache.Get().get(busy) != nil; i++ {
		must(v.Verify(ecToken(t, key, payload(fmt.Sprintf(`"jti":"%d"`, i)))))
	}
	for range 2 {
		must(v.Verify(busy))
	}
	if v.cache.Get().get(busy) == nil {
		t.Error("a busy token is still parsed on every check")
	}
}

// A miss of an encrypted token costs a decryption, whatever is known of the signature inside.
func TestEncryptedTokenAlwaysReturnsToTheCache(t *testing.T) {
	key := newECKey()
	issuer := ecIssuer("a", key)
	issuer.DecryptionKeys = []jwe.Key{dirKey()}
	v := newVerifier(t, nil, signatureCacheOnly, issuer)
	raw := encryptDir(t, ecToken(t, key, payload("")), nil)
	must(v.authenticate(raw))
	if again := must(v.authenticate(raw)); again.cheap || v.Report().CacheStats().SignatureHits != 1 {
		t.Errorf("seen before: %t; %+v", again.cheap, v.Report().CacheStats())
	}
}

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties each sync.Pool
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// heapOf returns the memory that the result of build keeps alive.
func heapOf(build func() any) int {
	before := liveHeap()
	built := build()
	defer runtime.KeepAlive(built)
	return liveHeap() - before
}

// The caches are scaled down to keep the test quick. Both are filled to twice their capacity.
func TestDefaultCachesFitIn64MB(t *testing.T) {
	const scale = 16
	keys := must(jwks.PublicKeys([]crypto.PublicKey{&testECKey().PublicKey}))
	never := func() rescind.Millis { return 0 }
	signatureHeap := func(entries int) int {
		fill := func() any {
			c, salts := jws.NewSignatureCache(DefaultCacheSignatures/scale), jws.NewSalts(testIssuer)
			for i := range entries / scale {
				c.Remember(salts, keys, keys.Keys[0], fmt.Sprint(i), 0, never)
			}
			return c
		}

		// The heap is the whole process's. A buffer that another goroutine allocates or frees meanwhile outweighs this
		// cache, so take the median of three measurements.
		sizes := []int{heapOf(fill), heapOf(fill), heapOf(fill)}
		slices.Sort(sizes)
		return scale * sizes[1]
	}
	signatures := signatureHeap(2 * DefaultCacheSignatures)
	tenth := signatureHeap(DefaultCacheSignatures / 10)
	if tenth > signatures/5 {
		t.Errorf("a tenth of the signatures takes %d of %d bytes", tenth, signatures)
	}
	for name, claim := range map[string]string{
		"small":        `"x":1`,
		"medium":       `"x":"` + strings.Repeat("x", 700) + `"`,
		"large":        `"x":"` + strings.Repeat("x", 5000) + `"`,
		"long names":   `"sid":"` + strings.Repeat("s", 250) + `","client_id":"` + strings.Repeat("c", 250) + `"`,
		"many scopes":  `"scope":"a` + strings.Repeat(" a", 300) + `"`,
		"a scope list": `"scp":["ab"` + strings.Repeat(`,"ab"`, 60) + `]`,
	} {
		tokens := scale * heapOf(func() any {
			v := newVerifier(t, nil, func(c *VerifierConfig) {
				c.CacheTokens, c.CacheBytes = defaultCacheTokens/scale, DefaultCacheBytes/scale
			}, hsIssuer())
			for i := range 2 * defaultCacheTokens / scale {
				must(v.Verify(signHS(hsHeader, payload(fmt.Sprintf(`"jti":"%d",%s`, i, claim)))))
			}
			return v
		})
		t.Logf("%s: %d bytes of tokens, %d bytes of signatures", name, tokens, signatures)
		if tokens+signatures > 64_000_000 {
			t.Errorf("%s: the caches take %d bytes", name, tokens+signatures)
		}
	}
}

// Two issuers share a key here, and the token's iss is an alias that moves from one to the other.
func TestRememberedSignatureIsBoundToItsIssuer(t *testing.T) {
	key := newECKey()
	v := newVerifier(t, nil, signatureCacheOnly, ecIssuer("a", key))
	raw := ecToken(t, key, payload(""))
	must(v.Verify(raw))
	other := ecIssuer("a", key)
	other.Issuer, other.IssuerAliases = "https://other.example", []string{testIssuer}
	wantError(t, v.SetIssuers([]TrustedIssuer{other}), nil)
	got := must(v.Verify(raw))
	if st := v.Report().CacheStats(); got.Token.Issuer != other.Issuer || st.SignatureHits != 0 || st.Signatures != 2 {
		t.Errorf("issuer %q, %+v", got.Token.Issuer, st)
	}
}

// The key set changes without SetIssuers, as it does when keys rotate or are fetched again.
func TestRememberedSignatureOfADroppedKey(t *testing.T) {
	keys := must(signing.Generate())
	v := newVerifier(t, nil, signatureCacheOnly,
		TrustedIssuer{Issuer: testIssuer, AllowAnyAudience: true, Algorithms: []string{"ES256"}, Keys: keys})
	key := keys.Signer(rescind.MillisOf(epoch))
	raw := must(key.Sign("JWT", jsontext.Value(payload(""))))
	must(v.Verify(raw))
	if !must(v.authenticate(raw)).cheap {
		t.Fatal("the signature is not remembered")
	}
	wantError(t, keys.Drop(key.ID(), epoch), nil)
	_, err := v.Verify(raw)
	wantError(t, err, ErrUnknownKey)
}

func TestHMACsAreNotRemembered(t *testing.T) {
	v := newVerifier(t, nil, signatureCacheOnly, hsIssuer())
	for range 2 {
		must(v.Verify(signHS(hsHeader, payload(""))))
	}
	if st := v.Report().CacheStats(); st != (CacheStats{}) {
		t.Errorf("%+v", st)
	}
}

func TestRememberedSignatureDoesNotReplaceDecryption(t *testing.T) {
	key := newECKey()
	issuer := ecIssuer("a", key)
	issuer.DecryptionKeys = []jwe.Key{dirKey()}
	v := newVerifier(t, nil, signatureCacheOnly, issuer)
	raw := encryptDir(t, ecToken(t, key, payload("")), nil)
	must(v.Verify(raw))
	_, err := v.Verify(encryptDir(t, ecToken(t, newECKey(), payload("")), nil))
	wantError(t, err, ErrSignature)
	wantError(t, v.SetIssuers([]TrustedIssuer{ecIssuer("a", key)}), nil)
	_, err = v.Verify(raw)
	wantError(t, err, ErrMalformed)
	if st := v.Report().CacheStats(); st.Signatures != 1 || st.SignatureHits != 0 {
		t.Errorf("%+v", st)
	}
}

func TestRememberedSignatureDoesNotKeepLenientClaims(t *testing.T) {
	key := newECKey()
	lenient := ecIssuer("a", key)
	lenient.LenientClaims = true
	v := newVerifier(t, nil, signatureCacheOnly, lenient)
	raw := ecToken(t, key, payload(`"jti":7`))
	must(v.Verify(raw))
	if again := must(v.Verify(raw)); again.Token.ID != "7" || v.Report().CacheStats().SignatureHits != 1 {
		t.Fatalf("jti %q, %+v", again.Token.ID, v.Report().CacheStats())
	}
	wantError(t, v.SetIssuers([]TrustedIssuer{ecIssuer("a", key)}), nil)
	_, err := v.Verify(raw)
	wantError(t, err, ErrClaims)
}
