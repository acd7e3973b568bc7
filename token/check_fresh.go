package token

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rescind"
	"rescind/internal/base/duration"
	"rescind/internal/protocol/nodeapi"
)

// A request can use these headers to ask for a fresher check than the node and the route require. In lower case,
// they are also the gRPC metadata keys.
const (
	// VersionHeader holds the Version from a revocation's receipt, or several separated by commas. The check waits
	// until the node has those revocations.
	VersionHeader = "Rescind-Version"

	// MaxStalenessHeader holds a duration such as 500ms, or a number of seconds. The check fails unless the node is
	// known to lag by at most that much.
	MaxStalenessHeader = "Rescind-Max-Staleness"
)

// Freshness specifies how up to date the node must be for a check. The zero value uses the node's policy.
type Freshness struct {
	// MaxStaleness fails the check with ErrStale if the node may lag by more than this, or its lag is unknown. 0
	// means that only the node's policy applies.
	MaxStaleness time.Duration

	// AcceptStale overrides the node's policy, like the option [AcceptStale]. MaxStaleness and Version still apply.
	AcceptStale bool

	// Version, if not empty, is the Version from a receipt. The check waits until the node has that version. It
	// fails with rescind.ErrBehind if the version does not arrive in time, or with rescind.ErrBusy if too many
	// checks are waiting.
	Version string

	headerErr        error // set if Tighten could not parse a header
	isLimitOfRequest bool  // MaxStaleness comes from a header
}

// FreshnessOf returns the freshness that a request's headers ask for.
func FreshnessOf(h http.Header) Freshness {
	return Freshness{}.Tighten(h[VersionHeader], h[MaxStalenessHeader])
}

// Tighten returns f with the additional requirements from the values of a request's [VersionHeader] and
// [MaxStalenessHeader]. It never loosens f. If a value is malformed, VerifyFresh reports the error after it has
// verified the token.
func (f Freshness) Tighten(versions, staleness []string) Freshness {
	if len(staleness) > 0 {
		f = f.withMaxStaleness(staleness)
	}
	if len(versions) == 0 {
		return f
	}
	version := strings.Join(versions, ",")
	if version == "" {
		f.headerErr = errNoVersion
	}
	if f.Version != "" {
		version = f.Version + "," + version
	}
	f.Version = version
	return f
}

var errNoVersion = &rescind.InvalidError{Field: VersionHeader, Problem: "is empty"}

// withMaxStaleness returns f with the limit in the values of a MaxStalenessHeader, if that limit is stricter.
func (f Freshness) withMaxStaleness(values []string) Freshness {
	max, ok := parseStaleness(values)
	switch {
	case !ok:
		f.headerErr = &rescind.InvalidError{
			Field: MaxStalenessHeader, Problem: "must be one duration such as 500ms, or a number of seconds, above 0",
		}
	case f.MaxStaleness == 0 || max < f.MaxStaleness:
		f.MaxStaleness = max
		f.isLimitOfRequest = true
	}
	return f
}

// parseStaleness reads one duration, or a plain number of seconds.
func parseStaleness(values []string) (time.Duration, bool) {
	d, err := duration.ParseOrSeconds(values[0])
	return d, err == nil && d > 0 && len(values) == 1
}

// VerifyFresh is like Verify, but also enforces f. It blocks only to wait for f.Version, until ctx ends at the
// latest. It waits only if the token is otherwise valid, so a token that is already revoked is rejected
// immediately.
func (v *Verifier) VerifyFresh(ctx context.Context, raw string, f Freshness) (*Verified, error) {
	return v.verifyFresh(ctx, raw, f, verifyOptions{})
}

func (v *Verifier) verifyFresh(ctx context.Context, raw string, f Freshness, opts verifyOptions) (*Verified, error) {
	opts.acceptStale, opts.maxStaleness = f.AcceptStale, f.MaxStaleness
	opts.forRoute = opts.binding != bindingElsewhere // Introspection has no route.
	verified, err := v.verify(raw, opts)
	switch {
	case err != nil:
		return nil, f.attributeStaleness(err)
	case f.headerErr != nil:
		return nil, f.headerErr
	case f.Version == "":
		return verified, nil
	}

	waitErr := v.waitFor(rescind.ForCaller(ctx, callerOf(verified)), f.Version)
	if verified, err = v.verify(raw, opts); err != nil { // the awaited revocation may cover the token
		return nil, f.attributeStaleness(err)
	}
	if waitErr != nil {
		return nil, waitErr
	}
	return verified, nil
}

// attributeStaleness replaces errStaleForRoute with errStaleForRequest if the limit came from the request's header. Any
// client can cause that error, whereas a missed limit of the route is a problem for the operator.
func (f Freshness) attributeStaleness(err error) error {
	if err == errStaleForRoute && f.isLimitOfRequest {
		return errStaleForRequest
	}
	return err
}

// callerOf identifies the token's owner, so that one subject gets a limited share of the waiting slots however many
// tokens it has. The result is a copy, so it may be retained during the wait.
func callerOf(v *Verified) string {
	t := &v.Token
	return t.Issuer + "\x00" + cmp.Or(t.Subject, t.ClientID, t.ID)
}

// waitFor waits until the Checker holds version.
func (v *Verifier) waitFor(ctx context.Context, version string) error {
	if v.config.Checker == nil {
		return nil
	}
	if !v.node.Has(nodeapi.IsOwn) {
		return refuse(rescind.ErrBehind, "revocation", "this service can not wait for versions")
	}
	err := v.node.WaitFor(ctx, version)
	invalid, malformed := errors.AsType[*rescind.InvalidError](err)
	switch {
	case err == nil:
		return nil
	case malformed:
		return &rescind.InvalidError{Field: VersionHeader, Problem: invalid.Problem}
	case errors.Is(err, rescind.ErrBusy):
		return refuse(err, "revocation", "too many requests wait for versions")
	case errors.Is(err, rescind.ErrBehind):
		return refuse(err, "revocation", "this node does not hold that version yet")
	default:
		return fmt.Errorf("token: waiting for a version: %w", err)
	}
}

// ExpectMaxStaleness tells the Checker that checks will set Freshness.MaxStaleness to max, so that it can keep itself
// that fresh from the start; see cluster.Node.ExpectMaxStaleness. The middleware and the gRPC interceptors call it. A
// max of 0 has no effect.
func (v *Verifier) ExpectMaxStaleness(max time.Duration) {
	if max != 0 {
		v.node.ExpectMaxStaleness(max)
	}
}

// freshWithin reports whether the Checker lags by at most max. A max of 0 means no limit. Call freshWithin before the
// lookup, so that the lookup sees a revocation list that is at least as fresh.
func (v *Verifier) freshWithin(max time.Duration) bool {
	return max == 0 || v.node.FreshWithin(max)
}
