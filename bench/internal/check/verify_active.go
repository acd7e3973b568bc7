package check

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"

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

// activeCurve measures a check with default settings for each number of active ES256 tokens, drawn evenly.
func (s verifyBench) activeCurve(ctx context.Context, r *report.Result) error {
	if s.active < 1 {
		return nil
	}
	sizes := slices.DeleteFunc([]int{1000, 20_000, 200_000}, func(n int) bool { return n >= s.active })
	sizes = append(sizes, s.active)
	signer, err := fixture.NewSigner("ES256")
	if err != nil {
		return err
	}
	tokens := make([]string, s.active)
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
			"The ratio is golang-jwt's time divided by ours. Memory is the growth of the live heap.",
		Prefix:  "verify.active.*.",
		Columns: []report.Label{{"ns", "ns"}, {"ratio", "ratio.golang_jwt"}, {"MB", "mb"}},
	}
	set := revocations(s.revoked)
	for _, n := range sizes {
		if err := s.activePoint(ctx, r, signer, tokens[:n], set); err != nil {
			return err
		}
		g.Row(fmt.Sprint(n, " tokens"), fmt.Sprint(n))
	}
	r.Highlight(r.Number(fmt.Sprintf("verify.active.%d.ratio.golang_jwt", len(tokens)))+" ×",
		fmt.Sprintf("faster than golang-jwt with %d active tokens (ES256)", len(tokens)))
	r.Grid(g)
	return nil
}

func (s verifyBench) activePoint(
	ctx context.Context, r *report.Result, signer *fixture.Signer, tokens []string, set checkSet,
) error {
	before := heapInUse()
	v, err := token.NewVerifier(ctx, token.VerifierConfig{Issuers: []token.TrustedIssuer{signer.Trust}, Checker: set})
	if err != nil {
		return err
	}
	defer v.Close()
	verify := func(raw string) error {
		_, err := v.Verify(raw)
		return err
	}
	err = measure.Parallel(ctx, runtime.GOMAXPROCS(0), len(tokens), func(i int) error { return verify(tokens[i]) })
	if err != nil {
		return err
	}
	name := fmt.Sprint("verify.active.", len(tokens))
	r.Sample(name+".mb", (heapInUse()-before)/1e6)
	r.Better[name+".ratio.golang_jwt"] = report.Higher
	for range s.rounds {
		ours := &cost{verify: verify}
		theirs := &cost{verify: func(raw string) error {
			_, err := jwt.ParseWithClaims(raw, &jwt.RegisteredClaims{}, signer.Key)
			return err
		}}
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

func heapInUse() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}
