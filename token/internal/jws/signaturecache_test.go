package jws

import (
	"fmt"
	"math"
	"testing"

	"rescind"
)

func TestSignatureCacheIsBounded(t *testing.T) {
	const size, live = 6400, 400
	full, expiring := NewSignatureCache(size), NewSignatureCache(size)
	for i := range rescind.Millis(10 * size) {
		h := keySalt{}.hash(fmt.Sprint(i))
		full.add(h, 0, i*1000)
		expiring.add(h, (i+live)*1000, i*1000)
		if !full.contains(h) || !expiring.contains(h) {
			t.Fatal("the newest entry is missing")
		}
	}
	if n, _ := full.Stats(); n > size || n < size*99/100 {
		t.Errorf("a cache for %d signatures holds %d", size, n)
	}
	if n, _ := expiring.Stats(); n < live || n > 2*live {
		t.Errorf("%d signatures are remembered, and %d are live", n, live)
	}
}

func TestSignatureCacheOfAnySize(t *testing.T) {
	for _, size := range []int{1, 2, signaturesPerShard + 1, math.MaxInt} {
		c := NewSignatureCache(size)
		for i := range 10 {
			h := keySalt{}.hash(fmt.Sprint(i / 2)) // two goroutines may add the same token
			c.add(h, 0, 0)
			if !c.contains(h) {
				t.Fatalf("size %d: the newest entry is missing", size)
			}
		}
		if n, _ := c.Stats(); n > min(size, 5) {
			t.Errorf("size %d: %d entries for 5 tokens", size, n)
		}
	}
}
