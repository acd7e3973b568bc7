package admission

import (
	"math"
	"testing"
)

func TestCacheOfTokensFitsTheMemoryLimit(t *testing.T) {
	for _, c := range []struct {
		limit        MemoryLimit
		tokens, want int
	}{
		{limit: math.MaxInt64, tokens: 0, want: 32 << 20},
		{limit: math.MaxInt64, tokens: 100_000, want: 320 << 20},
		{limit: 512 << 20, tokens: 10_000, want: 8 << 20},
		{limit: 512 << 20, tokens: 100_000, want: 128 << 20},
	} {
		if got := c.limit.CacheBytes(c.tokens); got != c.want {
			t.Errorf("%d tokens under a limit of %d get %d bytes, want %d", c.tokens, c.limit, got, c.want)
		}
	}
}
