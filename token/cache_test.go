package token

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unsafe"
)

func TestCacheStats(t *testing.T) {
	v := newVerifier(t, nil, func(c *VerifierConfig) { c.CacheTokens = 100 }, hsIssuer())
	raw := sign(t, "HS256", []byte(testSecret), `{"alg":"HS256","typ":"at+jwt"}`, payload(""))
	for range 3 {
		if _, err := v.Verify(raw); err != nil {
			t.Fatal(err)
		}
	}
	v.Verify("no token")
	st := v.Report().CacheStats()
	if st.Hits != 2 || st.Misses != 2 || st.Tokens != 1 || st.Bytes < len(raw) {
		t.Errorf("%+v", st)
	}
	off := newVerifier(t, nil, func(c *VerifierConfig) { c.CacheTokens = -1 }, hsIssuer())
	off.Verify(raw)
	if st := off.Report().CacheStats(); st != (CacheStats{}) {
		t.Errorf("a cache that is off counts: %+v", st)
	}
}

func TestCachedVerifyDoesNotAllocate(t *testing.T) {
	key := newECKey()
	for raw, issuer := range map[string]TrustedIssuer{
		signHS(hsHeader, payload("")):                    hsIssuer(),
		ecToken(t, key, payload(`"jti":"ab","sid":"c"`)): ecIssuer("a", key),
	} {
		v := newVerifier(t, newNode(atEpoch), nil, issuer)
		must(v.Verify(raw))
		if allocs := testing.AllocsPerRun(100, func() { v.Verify(raw) }); allocs != 0 {
			t.Errorf("%v: %v allocations", issuer.Algorithms, allocs)
		}
	}
}

// fullCacheVerifier returns a verifier whose cache holds tokens tokens, and has no space for more.
func fullCacheVerifier(t *testing.T, tokens int) *Verifier {
	v := newVerifier(t, nil, func(c *VerifierConfig) { c.CacheTokens = tokens }, hsIssuer())
	for i := 0; v.Report().CacheStats().Tokens < tokens; i++ {
		must(v.Verify(signHS(hsHeader, payload(fmt.Sprintf(`"filler":%d`, i)))))
	}
	return v
}

func TestFullCacheAdmitsAnHMACTokenAtItsSecondSight(t *testing.T) {
	v := fullCacheVerifier(t, cacheShards)
	for i := range 1000 {
		raw := signHS(hsHeader, payload(fmt.Sprintf(`"n":%d`, i)))
		for sight, want := range []bool{false, true} {
			must(v.Verify(raw))
			if isCached := v.cache.Get().get(raw) != nil; isCached != want {
				t.Fatalf("token %d is cached after sight %d: %t, want %t", i, sight+1, isCached, want)
			}
		}
	}
	if held := v.Report().CacheStats().Tokens; held != cacheShards {
		t.Errorf("the cache holds %d tokens, want %d", held, cacheShards)
	}
}

// The requests of other users come between those of a visit. Each visit would ideally miss twice.
func TestFullCacheServesInterleavedVisits(t *testing.T) {
	const visitors, requests = 300, 10
	v := fullCacheVerifier(t, 200*cacheShards)
	before := v.Report().CacheStats().Hits
	for range requests {
		for i := range visitors {
			must(v.Verify(signHS(hsHeader, payload(fmt.Sprintf(`"n":%d`, i)))))
		}
	}
	if hits := v.Report().CacheStats().Hits - before; hits < visitors*requests/2 {
		t.Errorf("%d of %d requests hit the cache, want over half", hits, visitors*requests)
	}
}

// Shards that share a cache line would slow each other down.
func TestShardsHaveCacheLinesOfTheirOwn(t *testing.T) {
	if size := unsafe.Sizeof(shard{}); size%64 != 0 {
		t.Errorf("a shard has %d bytes", size)
	}
}

// A token that has expired seldom comes again, and must not hold its memory until the cache is full.
func TestCacheFollowsLiveTokens(t *testing.T) {
	const live = 500 // one a second, for so many seconds each
	now := epoch
	v := newVerifier(t, nil, func(c *VerifierConfig) { c.Now = func() time.Time { return now } }, hsIssuer())
	var tokens []string
	for range 10 * live {
		now = now.Add(time.Second)
		raw := sign(t, "HS256", []byte(testSecret), `{"alg":"HS256","typ":"at+jwt"}`, fmt.Sprintf(
			`{"iss":%q,"aud":%q,"sub":"alice","iat":%d,"exp":%d}`, testIssuer, testAudience, now.Unix(), now.Unix()+live))
		if _, err := v.Verify(raw); err != nil {
			t.Fatal(err)
		}
		tokens = append(tokens, raw)
	}
	if held := v.Report().CacheStats().Tokens; held > 2*live {
		t.Errorf("%d tokens are remembered, and %d are live", held, live)
	}
	for _, raw := range tokens[len(tokens)-live:] {
		if v.cache.Get().get(raw) == nil {
			t.Fatal("a live token was forgotten although there is room")
		}
	}
}

func TestAHashCollisionDoesNotLendASignature(t *testing.T) {
	v := newVerifier(t, nil, nil, hsIssuer())
	genuine := signHS(hsHeader, payload(""))
	must(v.Verify(genuine))

	forged := genuine[:strings.LastIndex(genuine, ".")+1] + b64([]byte("forged"))
	shard, hash := v.cache.Get().locate(forged)
	shard.seen[hash] = v.cache.Get().get(genuine)

	_, err := v.Verify(forged)
	wantError(t, err, ErrSignature)
}
