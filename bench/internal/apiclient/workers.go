package apiclient

// This file reaches the workers behind a URL. Each may have its own cache of sessions.

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"rescind/bench/internal/measure"
)

// overlap is how many requests go to a URL at once. A server may give all sequential requests to its first idle
// worker. More would overflow the listen queue of some development servers.
const overlap = 4

// WarmWorkers sends a live token twice over each connection to each URL, so that every worker's cache holds it. It
// fails if the token stops passing, because its refusal after a logout would then prove nothing.
//
// If checks renew the cookies, it sends the original ones where the API accepts those. A worker may cache each value of
// a cookie apart, and the thief does not keep the values between the first and the latest.
func (c *Client) WarmWorkers(ctx context.Context, t Token) error {
	c.WarmVariants(ctx, t) // A cookie for "remember me" may work only once, so it goes first without any overlap.

	survey := c.survey.Load()
	sendsOriginal := survey != nil && survey.acceptsOutdated

	urlsAtOnce, requestsAtOnce := len(c.Replicas), overlap
	if t.isRenewed() && !sendsOriginal { // Each answer may outdate the cookies of the requests under way.
		urlsAtOnce, requestsAtOnce = 1, 1
	}

	return measure.Parallel(ctx, urlsAtOnce, len(c.Replicas), func(i int) error {
		at := c.Replicas[i].Spread()

		var wasRefused atomic.Bool
		for _, way := range c.waysOf(t) {
			err := measure.Parallel(ctx, requestsAtOnce, 2*BalancerConnections, func(int) error {
				sent := way
				if sendsOriginal && !way.isPart() {
					sent = way.withOriginalCookies()
				}
				a := c.Ask(ctx, at, sent)
				if a.Unexpected() {
					return a.Err()
				}
				wasRefused.CompareAndSwap(false, a.Refused())
				return nil
			})
			if err != nil {
				return err
			}
		}

		if wasRefused.Load() || sendsOriginal {
			return c.seePass(ctx, at, t)
		}
		return nil
	})
}

// WarmVariants sends the variants of a live token once to each URL, as [Client.Acquire] has sent the token itself.
func (c *Client) WarmVariants(ctx context.Context, t Token) {
	for _, variant := range c.waysOf(t)[1:] {
		for _, at := range c.Replicas {
			c.Ask(ctx, at, variant)
		}
	}
}

// ErrWorksAgain matches the error of [Client.SeeRefused] for a token that passes.
var ErrWorksAgain = errors.New("a logged-out token works again")

// SeeRefused sends a token whose window has ended over each connection to each URL, and fails unless every
// check refuses it. It repeats a check that gets a server's error.
func (c *Client) SeeRefused(ctx context.Context, t Token) error {
	return c.atEachReplica(ctx, func(at *Replica) error {
		return measure.Parallel(ctx, overlap, BalancerConnections, func(int) error {
			a := c.persist(ctx, Answer.Failed, func() Answer { return c.AskEveryWay(ctx, at.Spread(), t) })
			switch {
			case a.Accepted():
				return fmt.Errorf("%w at %s at the end of the run", ErrWorksAgain, at.Name)
			case !a.Refused():
				return a.Err()
			}
			return nil
		})
	})
}
