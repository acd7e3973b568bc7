package token

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"
)

// largeToken returns a token of almost DefaultMaxTokenBytes, most of it a claim that repeats item between open and end.
func largeToken(number int, open, item, end string) string {
	repeated := strings.Repeat(item, (DefaultMaxTokenBytes*3/4-400)/len(item))
	return signHS(hsHeader, payload(fmt.Sprintf(`"n":%d,%s%s%s`, number, open, repeated, end)))
}

func heapBytes() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// One more field in a signedToken can move it to the allocator's next size class.
func TestMemoryOfAUsualCacheEntry(t *testing.T) {
	const tokens, most = 5000, 1520
	type usualClaims struct {
		jwt.RegisteredClaims
		Session string `json:"sid"`
	}
	v := newVerifier(t, nil, nil, hsIssuer())
	before := heapBytes()
	for i := range tokens {
		raw := signHS(hsHeader, payload(fmt.Sprintf(`"sid":"%036d"`, i)))
		must(claimsAs[usualClaims](must(v.Verify(raw))))
	}

	used, counted := (heapBytes()-before)/tokens, v.Report().CacheStats().Bytes/tokens
	if used > most || used > counted {
		t.Errorf("an entry takes %d bytes and counts as %d; want at most %d, all counted", used, counted, most)
	}
}

func TestCacheBoundsTheMemoryOfLargeTokens(t *testing.T) {
	const bound = 8 << 20
	for _, claim := range [][3]string{{`"groups":[`, `"group",`, `"a"]`}, {`"scope":"`, `a `, `a"`}} {
		v := newVerifier(t, nil, func(c *VerifierConfig) { c.CacheBytes = bound }, hsIssuer())
		before := heapBytes()
		for i := range 2 * bound / DefaultMaxTokenBytes {
			if _, err := v.Verify(largeToken(i, claim[0], claim[1], claim[2])); err != nil {
				t.Fatal(err)
			}
		}
		if used, st := heapBytes()-before, v.Report().CacheStats(); used > bound || st.Tokens == 0 {
			t.Errorf("%s: %d tokens take %d bytes, and count as %d", claim[0], st.Tokens, used, st.Bytes)
		}
	}
}

func TestTokenThatExceedsTheCacheEvictsNothing(t *testing.T) {
	v := newVerifier(t, nil, func(c *VerifierConfig) { c.CacheBytes = 512 << 10 }, hsIssuer())
	for i := range 50 {
		v.Verify(signHS(hsHeader, payload(fmt.Sprintf(`"n":%d`, i))))
	}
	before := v.Report().CacheStats().Tokens
	for i := range 20 {
		if _, err := v.Verify(largeToken(i, `"a":"`, "a", `"`)); err != nil {
			t.Fatal(err)
		}
	}
	if after := v.Report().CacheStats().Tokens; after != before || before == 0 {
		t.Errorf("%d of %d tokens are left", after, before)
	}
}
