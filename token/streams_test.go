package token

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/testing/fixtures"
	"rescind/internal/tokens/statuslist"
	"rescind/token/jwks"
)

// streamsEndWithin is the promised delay between a change and the end of the streams that it concerns.
const streamsEndWithin = 4 * time.Second

// streamNode is a Checker whose state a test can change while streams are open. It counts the questions that it gets.
type streamNode struct {
	nodeapi.StandIn
	unready, rejectsStale atomic.Bool
	lag, lifetime         atomic.Int64 // Both are a time.Duration.
	tokenChecks, probes   atomic.Int64
}

func (n *streamNode) Check(t rescind.Token) rescind.Verdict {
	if t.Issuer == "" {
		n.probes.Add(1)
	} else {
		n.tokenChecks.Add(1)
	}
	switch {
	case n.unready.Load():
		return rescind.Unknown
	case t == rescind.Token{}: // This is the answer of a young list in memory, even if it is stale.
		return rescind.Predated
	case n.rejectsStale.Load():
		return rescind.Stale
	}
	return rescind.Valid
}

func (n *streamNode) FreshWithin(most time.Duration) bool {
	n.probes.Add(1)
	return time.Duration(n.lag.Load()) <= most
}
func (n *streamNode) WaitFor(context.Context, string) error { return nil }
func (n *streamNode) MaxLifetime() time.Duration            { return time.Duration(n.lifetime.Load()) }
func (n *streamNode) ClusterLifetime() time.Duration        { return n.MaxLifetime() }

// streamVerifier must run in a synctest bubble. Its clock starts at epoch.
func streamVerifier(t *testing.T, issuers ...TrustedIssuer) (*Verifier, *streamNode) {
	n, began := new(streamNode), time.Now()
	n.StandIn = nodeapi.StandInFor(n)
	n.lifetime.Store(int64(24 * time.Hour))
	return newVerifier(t, nil, func(c *VerifierConfig) {
		c.Checker, c.Now = n, func() time.Time { return epoch.Add(time.Since(began)) }
	}, issuers...), n
}

func openStream(t *testing.T, verified *Verified) context.Context {
	ctx, stop := UntilRevoked(t.Context(), new(watcher), verified)
	t.Cleanup(stop)
	return ctx
}

// elapse advances the bubble's clock, and lets the timers that are due at the new time finish.
func elapse(d time.Duration) {
	advance(d)
	synctest.Wait()
}

// wantStream lets the promised delay pass, and then expects the cause want. A nil want expects an open stream.
func wantStream(t *testing.T, stream context.Context, want error) {
	t.Helper()
	elapse(streamsEndWithin)
	wantError(t, context.Cause(stream), want)
}

func TestIdleStreamsCostNoChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ticks = 100
		streams := fixtures.Sample[int64](2_000, 10_000)
		v, n := streamVerifier(t, hsIssuer())
		var all []context.Context
		for i := range streams {
			// A client chooses its limit, so it must not be able to cause a question per stream.
			limit := Freshness{MaxStaleness: time.Duration(i%100) * time.Second}
			raw := signHS(hsHeader, payload(fmt.Sprintf(`"jti":"%d","sid":"s"`, i)))
			all = append(all, openStream(t, must(v.VerifyFresh(t.Context(), raw, limit))))
		}
		count := func(when string, wantChecks, maxProbes int64) {
			t.Helper()
			n.tokenChecks.Store(0)
			n.probes.Store(0)
			elapse(ticks * streamTick)
			if checks, probes := n.tokenChecks.Load(), n.probes.Load(); checks != wantChecks || probes > maxProbes {
				t.Errorf("%s: %d checks of tokens and %d other questions in %d ticks; want %d and at most %d",
					when, checks, probes, ticks, wantChecks, maxProbes)
			}
		}
		count("after opening", streams, streams+2*ticks)
		count("idle", 0, 2*ticks)
		if err := v.SetIssuers([]TrustedIssuer{hsIssuer()}); err != nil {
			t.Fatal(err)
		}
		count("after a reload", streams, streams+2*ticks)
		count("idle again", 0, 2*ticks)
		for _, stream := range all {
			wantError(t, context.Cause(stream), nil)
		}

		n.rejectsStale.Store(true)
		elapse(streamsEndWithin)
		for _, stream := range all {
			wantError(t, context.Cause(stream), ErrStale)
		}
		count("after the streams have ended", 0, 0)
	})
}

func TestStreamsKeepTheTermsOfTheirCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, n := streamVerifier(t, hsIssuer())
		open := func(f Freshness) context.Context {
			return openStream(t, must(v.VerifyFresh(t.Context(), signHS(hsHeader, payload("")), f)))
		}
		strict, lenient := open(Freshness{MaxStaleness: time.Second}), open(Freshness{MaxStaleness: time.Minute})
		tolerant := open(Freshness{AcceptStale: true})
		refresh := openStream(t, must(v.ForRefresh().Verify(signHS(hsHeader, payload(`"token_type":"refresh"`)))))
		wantStream(t, strict, nil)

		n.lag.Store(int64(2 * time.Second))
		wantStream(t, strict, ErrStale)
		wantStream(t, lenient, nil)
		wantStream(t, refresh, nil)

		n.rejectsStale.Store(true)
		wantStream(t, lenient, ErrStale)
		wantStream(t, tolerant, nil)

		n.unready.Store(true)
		wantStream(t, tolerant, ErrNotReady)
	})
}

func TestStreamOfATokenVerifiedEarlier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, _ := streamVerifier(t, hsIssuer())
		verified := must(v.Verify(signHS(hsHeader, payload(""))))
		elapse(time.Hour + DefaultLeeway - 10*time.Second)
		stream := openStream(t, verified)
		wantStream(t, stream, nil)
		elapse(6 * time.Second)
		wantError(t, context.Cause(stream), ErrExpired)

		v, _ = streamVerifier(t, hsIssuer())
		verified = must(v.Verify(signHS(hsHeader, payload(""))))
		other := hsIssuer()
		other.Audience = []string{"other"}
		if err := v.SetIssuers([]TrustedIssuer{other}); err != nil {
			t.Fatal(err)
		}
		wantStream(t, openStream(t, verified), ErrAudience)
	})
}

func TestStreamsFollowTheMaximumLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		issuer := hsIssuer()
		issuer.AllowNoExp = true
		v, n := streamVerifier(t, issuer)
		withExp := openStream(t, must(v.Verify(signHS(hsHeader, payload("")))))
		withoutExp := openStream(t, must(v.Verify(signHS(hsHeader,
			fmt.Sprintf(`{"iss":%q,"aud":%q,"iat":%d}`, testIssuer, testAudience, epoch.Unix())))))
		wantStream(t, withExp, nil)

		n.lifetime.Store(int64(time.Minute))
		wantStream(t, withExp, ErrLifetime)
		wantStream(t, withoutExp, nil)
		elapse(time.Minute + DefaultLeeway)
		wantError(t, context.Cause(withoutExp), ErrExpired)
	})
}

func TestStreamEndsWhenItsKeyLeavesTheURL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := func(kid string) jwks.JWK { return jwk(&testECKey().PublicKey, kid, nil) }
		o := &origin{body: jwksOf(key("old"), key("new")), code: 200}
		v := remoteVerifier(t, o, io.Discard)
		synctest.Wait()
		raw := freshToken(t, testECKey(), "old")
		old := openStream(t, must(v.Verify(raw)))
		kept := openStream(t, must(v.Verify(freshToken(t, testECKey(), "new"))))
		wantStream(t, old, nil)

		o.serve(jwksOf(key("new")), 200, nil)
		for fetches := o.count(); o.count() == fetches; {
			elapse(time.Second)
		}
		wantStream(t, old, ErrUnknownKey)
		wantStream(t, kept, nil)
	})
}

func TestStreamsFollowTheirStatusList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		site := new(listSite)
		site.serve(listAt, func() string { return listToken(nil, nil) })
		v := listVerifier(t, site, io.Discard, nil)
		defer v.Close()
		v.Verify(referring(listAt, 1)) // The first check requests the list.
		synctest.Wait()
		marked := openStream(t, must(v.Verify(referring(listAt, 1))))
		other := openStream(t, must(v.Verify(referring(listAt, 2))))
		elapse(2 * statusIdle) // The streams alone keep the list in use.
		wantStream(t, marked, nil)

		site.serve(listAt, func() string { return listToken(map[int]statuslist.Status{1: statuslist.Invalid}, nil) })
		for fetches := site.visits(listAt); site.visits(listAt) == fetches; {
			elapse(time.Second)
		}
		wantStream(t, marked, ErrRevoked)
		wantStream(t, other, nil)

		site.serve(listAt, nil)
		elapse(time.Hour + DefaultLeeway)
		wantError(t, context.Cause(other), ErrNotReady)
	})
}

func TestVerifiedDoesNotPrintItsToken(t *testing.T) {
	raw := signHS(hsHeader, payload(""))
	verified := must(newVerifier(t, nil, nil, hsIssuer()).Verify(raw))
	if text := fmt.Sprintf("%v %+v %#v", verified, verified, verified); strings.Contains(text, raw) {
		t.Error("the text holds the token")
	}
}
