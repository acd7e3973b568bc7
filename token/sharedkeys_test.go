package token_test

import (
	"testing"
)

func TestShareKey(t *testing.T) {
	v := verifierOfIssuers(t,
		issuerWithSecret("shop", readersSecret),
		issuerWithSecret("blog", readersSecret),
		issuerWithSecret("staff", "other"+readersSecret),
	)
	for other, want := range map[string]bool{"blog": true, "staff": false, "unknown": false} {
		if got := v.Report().ShareKey("shop", other); got != want {
			t.Errorf("shop and %s share a key: %v", other, got)
		}
	}
}
