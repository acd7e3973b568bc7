package token

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"rescind"
)

func anyIssIssuer() TrustedIssuer {
	issuer := hsIssuer()
	issuer.AllowAnyIss = true
	return issuer
}

func tenantIss(i int) string { return fmt.Sprintf("https://app.test/tenant/%d", i) }

func TestNamesOfAnIssAreDerivedOnce(t *testing.T) {
	entry := newVerifier(t, newNode(atEpoch), nil, anyIssIssuer()).trust.Load().issuers[testIssuer]
	values := []string{tenantIss(0), tenantIss(1), tenantIss(2)}
	allocs := testing.AllocsPerRun(10, func() {
		for _, iss := range values {
			entry.issuerNamesWith(iss)
		}
	})
	if allocs != 0 {
		t.Errorf("the names of three known values of iss take %v allocations, want none", allocs)
	}
}

// A revocation under one iss refuses only the tokens with that iss, whether or not its names are kept.
func TestKeptNamesChangeNoVerdictAndAreBounded(t *testing.T) {
	const tenants = 3 * maxCoveredNames
	node := newNode(atEpoch)
	v := newVerifier(t, node, nil, anyIssIssuer())
	tokenOf := func(tenant, n int) string {
		claims := payload(fmt.Sprintf(`"n":%d`, n))
		return signHS(hsHeader, strings.Replace(claims, testIssuer, tenantIss(tenant), 1))
	}
	for i := range tenants {
		must(v.Verify(tokenOf(i, 0)))
	}

	for i := 0; i < tenants; i += 2 {
		alice := rescind.Key{Scope: rescind.ScopeSub, Issuer: tenantIss(i), ID: "alice"}
		must(node.Revoke(t.Context(), rescind.Revocation{Key: alice}, rescind.AckLocal))
	}
	for i := range tenants {
		for n := range 2 { // The first token is cached, and the second is new.
			_, err := v.Verify(tokenOf(i, n))
			if isRevoked := i%2 == 0; errors.Is(err, ErrRevoked) != isRevoked {
				t.Errorf("token %d of tenant %d: %v, want revoked: %t", n, i, err, isRevoked)
			}
		}
	}

	kept := 0
	for range v.trust.Load().issuers[testIssuer].coveredNames.byIss.Range {
		kept++
	}
	if kept != maxCoveredNames {
		t.Errorf("the names of %d values of iss are kept, want %d", kept, maxCoveredNames)
	}
}
