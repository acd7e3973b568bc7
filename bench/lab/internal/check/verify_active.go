package check

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/token"
)

const (
	// activeDraws is how many tokens Rescind verifies in one round of the curve.
	activeDraws = 50_000

	// alternativeDraws is the same for golang-jwt, whose cost does not depend on the number of active tokens.
	alternativeDraws = 1000
)

// ActiveCurve measures a check with default settings as the number of active ES256 tokens grows.
type ActiveCurve struct {
	Tokens  int // the largest number of active tokens; 0 skips the curve
	Rounds  int
	Revoked int // live revocations
}

// Run adds the curve's table and its highlight to r.
func (c ActiveCurve) Run(ctx context.Context, r *report.Result) error {
	if c.Tokens < 1 {
		return nil
	}
	sizes := slices.DeleteFunc([]int{1000, 20_000}, func(n int) bool { return n >= c.Tokens })
	sizes = append(sizes, c.Tokens)
	signer, err := fixture.NewSigner("ES256")
	if err != nil {
		return err
	}
	tokens := make([]string, c.Tokens)
	err = measure.Parallel(ctx, runtime.GOMAXPROCS(0), len(tokens), func(i int) error {
		t, err := signer.Sign(fixture.TokenID(measure.FirstUnrevokedID + uint64(i)))
		if err == nil {
			tokens[i] = t.Raw
		}
		return err
	})
	if err != nil {
		return err
	}
	g := report.Grid{
		Title: "One verification, by the number of active tokens",
		Caption: "ES256 tokens are drawn evenly, with default settings, after the verifier has seen each of them once. " +
			"The ratio is golang-jwt's time divided by ours. The heap is what the verifier keeps alive.",
		Prefix: "verify.active.*.",
		Columns: []report.Label{
			{"ns", "ns"}, {"times golang-jwt", "ratio.golang_jwt"}, {"allocations", "allocs"}, {"heap MB", "mb"},
		},
	}
	set := revocations(c.Revoked)
	for _, n := range sizes {
		if err := c.point(ctx, r, signer, tokens[:n], set); err != nil {
			return err
		}
		g.Row(fmt.Sprint(n, " tokens"), fmt.Sprint(n))
	}
	r.Highlight(r.Number(fmt.Sprintf("verify.active.%d.ratio.golang_jwt", len(tokens)))+" ×",
		fmt.Sprintf("faster than golang-jwt with %d active tokens (ES256)", len(tokens)))
	r.Grid(g)
	return nil
}

func (c ActiveCurve) point(
	ctx context.Context, r *report.Result, signer *fixture.Signer, tokens []string, set checkSet,
) error {
	before := measure.LiveHeap()
	v, err := token.NewVerifier(ctx, token.VerifierConfig{Issuers: []token.TrustedIssuer{signer.Trust}, Checker: set})
	if err != nil {
		return err
	}
	defer v.Close()
	verify := costOf(v).verify
	err = measure.Parallel(ctx, runtime.GOMAXPROCS(0), len(tokens), func(i int) error { return verify(tokens[i]) })
	if err != nil {
		return err
	}
	name := fmt.Sprint("verify.active.", len(tokens))
	r.Sample(name+".mb", float64(measure.LiveHeap()-before)/1e6)
	for range c.Rounds {
		ours, theirs := costOf(v), costOfGolangJWT(signer)
		if err := theirs.add(draw(tokens, alternativeDraws), 1); err != nil {
			return err
		}
		if err := ours.add(draw(tokens, activeDraws), 1); err != nil {
			return err
		}
		r.Sample(name+".ratio.golang_jwt", theirs.sample(r, name+".golang_jwt")/ours.sample(r, name))
	}
	return ctx.Err()
}

// draw returns n random tokens. They are fresh copies in the order of use, as tokens are that have just arrived.
func draw(tokens []string, n int) []string {
	drawn := make([]string, n)
	for i := range drawn {
		drawn[i] = strings.Clone(tokens[rand.IntN(len(tokens))])
	}
	return drawn
}
