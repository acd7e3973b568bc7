package compare

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// One in oneIn of the timed tokens is revoked.
const oneIn = 100

// measure times all subjects in turn, on the same tokens.
func (c *comparison) measure(ctx context.Context) error {
	tokens, err := c.pool.Fresh(c.tokens)
	for i := 0; i < len(tokens) && err == nil; i += oneIn {
		tokens[i], err = c.pool.Sign(fixture.TokenID(uint64(i % c.revoked)))
	}
	if err != nil {
		return err
	}
	var steps report.Steps
	steps.Add("all, in random order", func() error {
		for _, k := range rand.Perm(len(c.subjects)) {
			s := c.subjects[k]
			err := c.sample(ctx, s, ".", s.apis[0].check, tokens)
			if err == nil && s.apis[0].revoked != nil {
				err = c.sample(ctx, s, ".revocation.", s.apis[0].revoked, tokens)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
		}
		return nil
	})
	return c.r.Interleave(ctx, c.rounds, steps)
}

// Calls that take less than quickCall are timed in batches, because reading the clock would distort the result.
const (
	batch     = 16
	quickCall = 2 * time.Microsecond
)

// sample records one round of one question. Its time is a median, which other work on the machine moves least.
func (c *comparison) sample(ctx context.Context, s *contender, part string, ask question, all []*fixture.Token) error {
	runtime.GC() // no subject pays for another's garbage
	size := 1
	call := func(_, n int) error {
		for k := range size {
			i := (n*size + k) % len(all)
			if refused, err := ask(ctx, all[i]); err != nil {
				return err
			} else if refused != (i%oneIn == 0) {
				s.wrong.Add(1)
			}
		}
		return nil
	}
	alone := measure.ClosedLoop{Callers: 1, Duration: c.slice}
	single, err1 := alone.Run(ctx, call)
	if single.NS(50) < float64(quickCall) {
		size = batch
	}
	typical, err2 := alone.Run(ctx, call)
	c.r.Sample("compare."+s.key+part+"ns", typical.NS(50)/float64(size))
	return cmp.Or(err1, err2)
}
