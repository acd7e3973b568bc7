package token

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"time"

	"rescind"
)

// Result classifies the outcome of a check for metrics and traces.
type Result uint8

// These are the possible results, with their HTTP status codes.
const (
	ResultValid     Result = iota
	ResultRevoked          // 401
	ResultExpired          // 401
	ResultInvalid          // 401: forged, malformed, or for another issuer or audience
	ResultScope            // 403: lacks the scope, claim or issuer that the route requires
	ResultMissing          // 401: no bearer token, or more than one
	ResultStale            // 503: too stale for the node's policy or the request's limit
	ResultBehind           // 503: the requested version has not arrived
	ResultMalformed        // 400: a Rescind header or a request parameter is malformed
	ResultUnknown          // 503: the node is not ready, or lacks a key or a claim; 500: any other error
	ResultAnonymous        // 200: no token, on a route where it is optional
	ResultPredated         // 401: older than the revocation list
	numResults
)

var resultNames = [numResults]string{
	"valid", "revoked", "expired", "invalid", "scope", "missing", "stale", "behind", "malformed", "unknown", "anonymous",
	"predated",
}

// String returns the label of the result in metrics.
func (r Result) String() string { return resultNames[r] }

// isUndecided reports whether the check could not determine whether the token is valid.
func (r Result) isUndecided() bool {
	return r == ResultStale || r == ResultBehind || r == ResultUnknown
}

// ResultOf classifies the error of a check. A nil error is ResultValid.
func ResultOf(err error) Result {
	_, malformed := errors.AsType[*rescind.InvalidError](err)
	switch {
	case err == nil:
		return ResultValid
	case malformed:
		return ResultMalformed
	case errors.Is(err, ErrNoToken), errors.Is(err, ErrRequest):
		return ResultMissing
	case errors.Is(err, ErrRevoked):
		return ResultRevoked
	case errors.Is(err, ErrPredated):
		return ResultPredated
	case errors.Is(err, ErrStale):
		return ResultStale
	case errors.Is(err, rescind.ErrBehind), errors.Is(err, rescind.ErrBusy):
		return ResultBehind
	case Status(err) >= http.StatusInternalServerError:
		return ResultUnknown
	case errors.Is(err, ErrExpired):
		return ResultExpired
	case errors.Is(err, ErrScope), errors.Is(err, ErrIssuer), errors.Is(err, ErrRequiredClaim):
		return ResultScope
	default:
		return ResultInvalid
	}
}

// Trace is called when the check of a request begins, and returns a function that is called when the check ends.
// Use it to start and end a span. Both functions run on the request's goroutine and must return quickly.
type Trace func(context.Context) (end func(Result))

// checkBounds are the histogram buckets for the duration of a check. They range from a cache hit to a check that waits
// for a version.
var checkBounds = []time.Duration{1e3, 2.5e3, 5e3, 1e4, 2.5e4, 5e4, 1e5, 2.5e5, 5e5, 1e6, 2.5e6, 1e7, 1e8, time.Second}

// Observe runs check, which verifies one request. It counts the result in CheckStats and reports it to
// VerifierConfig.Trace. A nil token with a nil error counts as ResultAnonymous. Middleware, the gRPC interceptors
// and the server call Observe. If you write your own middleware, wrap its call of Verify in Observe.
func (v *Verifier) Observe(ctx context.Context, check func() (*Verified, error)) (*Verified, error) {
	var end func(Result)
	if v.config.Trace != nil {
		end = v.config.Trace(ctx)
	}
	if rand.Uint32()%1024 == 0 { // sampling spares most checks the cost of timing
		defer func(start time.Time) { v.times.Observe(time.Since(start)) }(time.Now())
	}
	verified, err := check()
	result := ResultOf(err)
	if err == nil && verified == nil {
		result = ResultAnonymous
	}
	if result == ResultValid && verified.signed.Get() != nil {
		verified.signed.Get().learnAccepted()
	}
	v.results[result].Add(1)
	if result.isUndecided() {
		v.noteRefusal(err)
	}
	if end != nil {
		end(result)
	}
	return verified, err
}

// CountUnavailable counts the error of a check if its status is 503. It is not for applications.
//
// An endpoint that cannot tell an access token from an ID token calls it in place of Observe. Observe treats each
// accepted token as an access token, and learns from its claims what logouts must revoke.
func (v *Verifier) CountUnavailable(err error) {
	if err != nil && Status(err) == http.StatusServiceUnavailable {
		v.results[ResultOf(err)].Add(1)
		v.noteRefusal(err)
	}
}

// CheckStats holds the statistics that [Verifier.Observe] collects.
type CheckStats struct {
	Results map[Result]uint64 // has an entry for every Result
	Times   rescind.Histogram // durations, sampled from one check in 1,024

	// Unavailable counts the checks that got 503 because of a fault in the node or an issuer. It omits each 503 that a
	// client can provoke, for example by naming an unknown key.
	Unavailable uint64
}

// CheckStats returns the counts so far. Safe for concurrent use.
func (rep Reporter) CheckStats() CheckStats {
	s := CheckStats{Results: make(map[Result]uint64), Times: rep.v.times.Snapshot()}
	s.Unavailable = rep.v.unavailable.Load()
	for r := range numResults {
		s.Results[r] = rep.v.results[r].Load()
	}
	return s
}
