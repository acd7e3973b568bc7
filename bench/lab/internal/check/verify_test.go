package check

import (
	"testing"

	"rescind/bench/internal/fixture"
	"rescind/token"
)

func TestTheBenchmarkAddsNoAllocationToACachedVerify(t *testing.T) {
	signer, tokens, err := fixture.NewTokens("HS256", 1)
	if err != nil {
		t.Fatal(err)
	}
	cfg := token.VerifierConfig{Issuers: []token.TrustedIssuer{signer.Trust}, Checker: revocations(10)}
	v, err := token.NewVerifier(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	verify := costOf(v).verify
	if allocs := testing.AllocsPerRun(1000, func() { err = verify(tokens[0]) }); allocs != 0 || err != nil {
		t.Errorf("%v allocations, error %v", allocs, err)
	}
}
