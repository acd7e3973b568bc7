package check

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/filter"
	"rescind/token"
)

// verifyBench is one run of lab verify.
type verifyBench struct {
	rounds  int
	tokens  int // different tokens; each is verified once per round as first-seen
	repeats int // how often each of them is verified per round as cached
	revoked int // revocations in the set that each verification checks
}

// RunVerify compares the Verifier with golang-jwt alone: one fixed key, claims
// decoded into jwt.RegisteredClaims (its fastest way), no revocations. In
// each round of each algorithm both verify the same tokens, a few at a time by
// turns, so that a noisy moment hits both.
func RunVerify(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("verify", flag.ContinueOnError)
	s := verifyBench{}
	fs.IntVar(&s.rounds, "rounds", 9, "rounds; the table shows the median of each figure")
	fs.IntVar(&s.tokens, "tokens", 500, "different tokens")
	fs.IntVar(&s.repeats, "repeats", 400, "how often each token is repeated in a round")
	fs.IntVar(&s.revoked, "revoked", 100_000, "live revocations in the set that each verification checks")
	r.Quick(fs, "five short rounds", func() { s.rounds, s.tokens, s.repeats = 5, 150, 150 })
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if min(s.rounds, s.tokens, s.repeats) < 1 || s.revoked < 0 {
		return errors.New("use at least 1 round, 1 token and 1 repeat")
	}
	r.Title = "Verifying a token"
	return s.verifiers(ctx, r)
}

func (s verifyBench) verifiers(ctx context.Context, r *report.Result) error {
	set := revocations(s.revoked)
	g := report.Grid{
		Title: "One verification: signature, claims and revocation",
		Caption: "golang-jwt has one fixed key and does not look at revocations. Rescind remembers a token that it " +
			"has verified, and then looks only at its times and the revocations. The ratio is ours divided by " +
			"golang-jwt the first time, and golang-jwt divided by ours after that.",
		Prefix:  "verify.*.",
		Columns: []report.Label{{"ns", "ns"}, {"allocations", "allocs"}, {"ratio", "ratio.golang_jwt"}},
	}
	var steps report.Steps
	for _, alg := range []string{"ES256", "RS256", "EdDSA", "HS256"} {
		pool, tokens, err := fixture.NewTokens(alg, s.tokens)
		if err != nil {
			return err
		}
		steps.Add(alg, func() error { return s.round(ctx, r, pool, tokens, set) })
		g.Row("golang-jwt alone, "+alg, "golang_jwt."+strings.ToLower(alg))
		g.Row("Rescind, first time, "+alg, "first."+strings.ToLower(alg))
		g.Row("Rescind, again, "+alg, "cached."+strings.ToLower(alg))
	}
	if err := r.Interleave(ctx, s.rounds, steps); err != nil {
		return err
	}
	r.Highlight(r.Number("verify.cached.es256.ratio.golang_jwt")+" ×",
		"faster than golang-jwt on a known token (ES256)")
	r.Highlight(r.Number("verify.first.es256.ratio.golang_jwt")+" ×", "the time of golang-jwt on a new token (ES256)")
	r.Grid(g)
	return nil
}

// checkSet is what a cluster's node asks: the Bloom filter and the exact set.
type checkSet struct{ *filter.Set }

func (c checkSet) Check(t rescind.Token) rescind.Verdict {
	if c.Revoked(&t) {
		return rescind.Revoked
	}
	return rescind.Valid
}

// revocations returns n revoked tokens and n/10 revoked sessions and subjects.
func revocations(n int) checkSet {
	set := filter.New(filter.Options{Key: [32]byte{1, 2, 3}})
	expires := rescind.MillisOf(time.Now().Add(time.Hour))
	for i := range n {
		scopes := []rescind.Scope{rescind.ScopeJTI}
		if i%10 == 0 {
			scopes = append(scopes, rescind.ScopeSID, rescind.ScopeSub)
		}
		for _, scope := range scopes {
			d := set.Digest(rescind.Key{Scope: scope, Issuer: fixture.Issuer, ID: fmt.Sprint("revoked-", i)})
			set.Merge(rescind.Record{Digest: d, IssuedBefore: rescind.Ever, ExpiresAt: expires})
		}
	}
	return checkSet{set}
}

// round measures one algorithm once. The Verifier is new, so that its cache is empty; it
// has the default size, and putting tokens into it counts as first-seen.
func (s verifyBench) round(
	ctx context.Context, r *report.Result, p *fixture.Signer, tokens []string, set checkSet,
) error {
	v, err := token.NewVerifier(ctx, token.VerifierConfig{Issuers: []token.TrustedIssuer{p.Trust}, Checker: set})
	if err != nil {
		return err
	}
	defer v.Close()
	baseline, first, cached := costOfGolangJWT(p), costOf(v), costOf(v)
	if err := cmp.Or(alternate(tokens, baseline, first), cached.add(tokens, s.repeats)); err != nil {
		return err
	}
	alg := strings.ToLower(p.Alg)
	theirs := baseline.sample(r, "verify.golang_jwt."+alg)
	slower, faster := "verify.first."+alg+".ratio.golang_jwt", "verify.cached."+alg+".ratio.golang_jwt"
	r.Sample(slower, first.sample(r, "verify.first."+alg)/theirs)
	r.Sample(faster, theirs/cached.sample(r, "verify.cached."+alg))
	return nil
}

// alternate makes a and b verify all tokens, taking turns after every chunkTokens.
func alternate(tokens []string, a, b *cost) error {
	runtime.GC() // no round pays for another's garbage
	for some := range slices.Chunk(tokens, chunkTokens) {
		if err := cmp.Or(a.add(some, 1), b.add(some, 1)); err != nil {
			return err
		}
		a, b = b, a // Whichever runs second finds warm caches, so the order alternates.
	}
	return nil
}

// chunkTokens is how many tokens one contestant verifies before it is the
// other's turn.
const chunkTokens = 20

// cost accumulates the time and the allocations of verifications.
type cost struct {
	verify    func(raw string) error
	n, allocs uint64
	took      time.Duration
}

// costOf returns an empty account of v's verifications. If costOf were inlined, the compiler would not inline Verify
// into the copies of the closure, and each result would be allocated.
//
//go:noinline
func costOf(v *token.Verifier) *cost {
	return &cost{verify: func(raw string) error {
		_, err := v.Verify(raw)
		return err
	}}
}

// costOfGolangJWT is like costOf for golang-jwt alone, with the key of signer.
func costOfGolangJWT(signer *fixture.Signer) *cost {
	key := signer.Key
	return &cost{verify: func(raw string) error {
		_, err := jwt.ParseWithClaims(raw, &jwt.RegisteredClaims{}, key)
		return err
	}}
}

// add verifies tokens, repeats times over.
func (c *cost) add(tokens []string, repeats int) error {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	start := time.Now()
	for range repeats {
		for _, raw := range tokens {
			if err := c.verify(raw); err != nil {
				return err
			}
		}
	}
	c.took += time.Since(start)
	runtime.ReadMemStats(&after)
	c.allocs += after.Mallocs - before.Mallocs
	c.n += uint64(repeats * len(tokens))
	return nil
}

// sample records one round of the time and the allocations of a verification, and returns the time in ns.
func (c *cost) sample(r *report.Result, name string) float64 {
	ns := float64(c.took) / float64(c.n)
	r.Sample(name+".ns", ns)
	r.Sample(name+".allocs", float64(c.allocs)/float64(c.n))
	return ns
}
