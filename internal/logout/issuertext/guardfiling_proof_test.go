package issuertext

import (
	"strings"
	"testing"
)

func TestOnlyVouchedClaimsWithAnUnknownIssFallBackOnTheSecret(t *testing.T) {
	for proof, want := range map[Proof]string{VerifiedToken: "", VouchedClaims: "shop"} {
		logout := Logout{Own: onlySecret, HasSeenToken: true, Proof: proof, Iss: "staff"}
		filing, err := File(logout, tableWith("shop"))
		if got := strings.Join(filing.AlsoUnder, " "); got != want || err != nil {
			t.Errorf("proof %d: the logout is also filed under %q, want %q; the error is %v", proof, got, want, err)
		}
	}
}
