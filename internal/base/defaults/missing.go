package defaults

import (
	"slices"
	"time"
)

// RefreshIat stands for the iat of a refresh token in token.TrustedIssuer.RefuseMissing, where "iat" is that of an
// access token. The two differ because each kind of token has its own setting that can date it.
const RefreshIat = "refresh iat"

// AllowableClaims returns the claims that allow-missing and guard.Config.AllowMissing may list.
func AllowableClaims() []string { return []string{"sub", "iat", "sid"} }

// Allowance holds the settings by which tokens may lack a claim.
type Allowance struct {
	Claims []string // some of AllowableClaims

	// AccessLifetime and RefreshLifetime are 0 unless the user or a preset has stated them.
	AccessLifetime, RefreshLifetime time.Duration
}

// Needed returns the token.TrustedIssuer.RefuseMissing of a guard or a server. The result is never nil.
func (a Allowance) Needed() []string {
	needed := slices.DeleteFunc(AllowableClaims(), func(claim string) bool {
		return slices.Contains(a.Claims, claim) || claim == "iat" && a.AccessLifetime != 0
	})
	if !slices.Contains(a.Claims, "iat") && a.RefreshLifetime == 0 {
		needed = append(needed, RefreshIat)
	}
	return needed
}
