package token

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"rescind/internal/base/problem"
	"rescind/internal/base/secret"
	"rescind/internal/network/crosssite"
)

// maxPresented bounds the different tokens of one request, each of which may cost a signature check.
const maxPresented = 8

var errTooManyTokens = refuse(ErrRequest, "request",
	fmt.Sprintf("the request carries more than %d tokens", maxPresented))

// Places lists where requests carry tokens, in order of precedence. Empty means [Bearer] alone. [Middleware], the
// guard and a node's checks, logouts and streams all read requests through it.
type Places []Extractor

// Presented holds the tokens of one request.
type Presented struct {
	secret.Redacted[*Presented]

	// Token is the token in the first place that has one. It identifies the caller.
	Token string

	// Others are the request's further tokens, without repetitions. An application that reads the request itself might
	// use one of them, so pass them to [Verifier.VerifyOthers].
	Others []string
}

// All returns Token, if there is one, and Others.
func (p Presented) All() []string {
	if p.Token == "" {
		return p.Others
	}
	return append([]string{p.Token}, p.Others...)
}

// Read returns the tokens in all places of r. The error is ErrNoToken if there is none. It is ErrRequest if a place is
// malformed, if the first place with a token has several, or if r has more than eight tokens.
func (p Places) Read(r *http.Request) (Presented, error) {
	found, ambiguous, err := p.read(r)
	if err := cmp.Or(err, ambiguous); err != nil {
		return Presented{}, err
	}
	return found, nil
}

// read is like Read, but reports separately that the first place has several tokens, which a logout tolerates. If a
// place is malformed, read still returns the tokens of the other places, so that a logout can end them.
func (p Places) read(r *http.Request) (found Presented, ambiguous, err error) {
	if len(p) == 0 {
		p = bearerAlone
	}
	var missing, malformed error
	for _, extract := range p {
		raw, err := extract(r)
		several, isSeveral := errors.AsType[*ambiguousCookie](err)
		switch {
		case err == nil:
			found.add(raw)
		case isSeveral:
			if found.Token == "" {
				ambiguous = err
			}
			found.add(several.candidates...)
		case errors.Is(err, ErrNoToken):
			missing = cmp.Or(missing, err)
		case found.Token == "" || errors.Is(err, ErrRequest):
			malformed = cmp.Or(malformed, err)
		}
	}
	switch {
	case found.Token == "" && malformed == nil:
		return Presented{}, nil, explainMissing(r, missing)
	case len(found.Others) >= maxPresented:
		return Presented{}, nil, errTooManyTokens
	}
	return found, ambiguous, malformed
}

var bearerAlone = Places{Bearer}

func (p *Presented) add(tokens ...string) {
	for _, raw := range tokens {
		if p.Token == "" {
			p.Token = raw
		} else if raw != "" && raw != p.Token && !slices.Contains(p.Others, raw) {
			p.Others = append(p.Others, raw)
		}
	}
}

// VerifyOthers returns an error if a token in others, which come from [Presented], must not reach the application. That
// is so if the token is revoked, or if this verifier cannot rule that out. It accepts a token that has expired or is
// not a trusted issuer's, because browsers keep sending old cookies.
func (v *Verifier) VerifyOthers(ctx context.Context, others []string, f Freshness) error {
	for _, raw := range others {
		if _, err := v.verifyFresh(ctx, raw, f, verifyOptions{purpose: forOtherToken}); !isHarmless(raw, err) {
			return err
		}
	}
	return nil
}

// WithOthers returns v together with the further tokens of its request, which come from [Presented]. [UntilRevoked]
// then also ends when [Verifier.VerifyOthers] would refuse one of them. [Middleware] does this for its handlers.
func (v *Verified) WithOthers(others []string) *Verified {
	if len(others) == 0 {
		return v
	}
	with := *v
	with.others = secret.Hide(new(owned(others)))
	return &with
}

// isHarmless reports whether a request may carry raw as a further token, given the result of its check.
func isHarmless(raw string, err error) bool {
	switch {
	case err == nil:
		return true
	case errors.Is(err, ErrNotReady): // Pending keys also match ErrUnknownKey.
		return false
	}
	return errors.Is(err, ErrMalformed) && !mayBeRespelled(raw) ||
		slices.ContainsFunc(neverLive, func(harmless error) bool { return errors.Is(err, harmless) })
}

// neverLive are the errors of tokens that grant nothing here, whether or not they are revoked.
var neverLive = []error{
	ErrExpired, ErrUnknownIssuer, ErrUnknownKey, ErrAlgorithm, ErrSignature, ErrDecryption, ErrType,
}

// mayBeRespelled reports whether a malformed value could be a token with padding or escapes, which a lenient library
// would accept.
func mayBeRespelled(raw string) bool {
	const shortestToken = 64 // a header and an HS256 signature
	return len(raw) >= shortestToken && strings.ContainsAny(raw, `.%\`)
}

// The code below applies the rule of package internal/network/crosssite to checks.

// errCrossSiteCookie matches ErrNoToken, so an optional route passes the request as anonymous. Its status is 403,
// because a front end that lacks only an entry in the settings would answer 401 by dropping a good login.
var errCrossSiteCookie = fmt.Errorf("%w: %w", ErrNoToken, &problem.Error{
	Kind: problem.CrossSite,
	Detail: "the cookies are ignored, because the request comes from another site; if that is your front end, add " +
		"its origin to checks.trusted-origins (guard.Config.TrustedOrigins or token.TrustedOrigins in Go)",
})

// TrustedOrigins lists the origins of front ends on other sites or hosts whose requests a cookie may authenticate, such
// as https://app.example or https://*.example.com; see [Middleware]. The default is guard.Config.TrustedOrigins if the
// verifier is a guard's. TrustedOrigins panics if an entry has another form.
func TrustedOrigins(origins ...string) Option {
	if err := crosssite.CheckEntries("TrustedOrigins", origins); err != nil {
		panic("token: " + err.Error())
	}
	origins = owned(origins)
	return func(m *middleware) { m.origins = origins }
}

// ReadUsable is like Read, but only the headers in usable may identify the caller. nil means all headers. If the
// request has a token only in its other headers, the error matches ErrNoToken, and its [Status] is 403.
//
// The other headers still reach the application, so their tokens are among the Others, even with that error.
func (p Places) ReadUsable(r *http.Request, usable http.Header) (Presented, error) {
	found, err := p.Read(r)
	if err != nil || usable == nil {
		return found, err
	}

	limited := *r
	limited.Header = usable
	own, err := p.Read(&limited)
	if err != nil {
		err = crosssite.Explain(r, errCrossSiteCookie)
	}
	own.Others = slices.DeleteFunc(found.All(), func(raw string) bool { return raw == own.Token })
	return own, err
}

// usableHeaders returns the only headers of r that may identify the caller, or nil if all may.
func (m *middleware) usableHeaders(w http.ResponseWriter, r *http.Request) http.Header {
	if len(m.places) == 0 { // A browser never adds a bearer token by itself.
		return nil
	}
	return crosssite.PolicyOf(r, w.Header(), m.origins).Usable(r, r.Method)
}

// These errors refuse a request whose token is in a place that is not read. Each names the setting that reads it.
var (
	errUnreadHeader = refuse(ErrNoToken, "request", "a header that is not read seems to hold the token; "+
		"add it to checks.token-headers, or in Go to TokenFrom")
	errUnreadCookie = refuse(ErrNoToken, "request", "a cookie that is not read seems to hold the token; "+
		"name it in checks.token-cookie, or in Go add it to TokenFrom")
	errUnreadQuery = refuse(ErrNoToken, "request", "a query parameter that is not read seems to hold the token; "+
		"name it in checks.token-query, or in Go add it to TokenFrom")
)

// explainMissing returns the error for a request in whose places no token was found. missing is the error of the first
// place, or nil if a custom Extractor has returned an empty token.
func explainMissing(r *http.Request, missing error) error {
	switch {
	case missing == nil:
		return errEmptyToken
	case missing != errNoBearer && missing != errNoToken: // The place has its own explanation.
		return missing
	}
	if unread := unreadToken(r); unread != nil {
		return unread
	}
	return missing
}

var errEmptyToken = refuse(ErrMalformed, "form", "the token is empty")

// unreadToken returns the error that says where r seems to carry a JWT, or nil if r carries none.
func unreadToken(r *http.Request) error {
	for name, values := range r.Header {
		switch name {
		case "Cookie", "X-Forwarded-Uri", "X-Original-Url", "Referer", "Dpop": // A DPoP proof is a JWT, but no token.
		default:
			if slices.ContainsFunc(values, holdsJWT) {
				return errUnreadHeader
			}
		}
	}
	switch {
	case slices.ContainsFunc(r.Header["Cookie"], holdsJWT):
		return errUnreadCookie
	case r.URL != nil && holdsJWT(r.URL.RawQuery), slices.ContainsFunc(r.Header["X-Forwarded-Uri"], holdsJWT):
		return errUnreadQuery
	}
	return nil
}

// holdsJWT looks for a JSON object in base64, which begins with "eyJ", and then for a second one after a dot, or for
// the empty key of a directly encrypted token.
func holdsJWT(text string) bool {
	_, rest, found := strings.Cut(text, "eyJ")
	return found && (strings.Contains(rest, ".eyJ") || strings.Contains(rest, ".."))
}

// WarnOfUnreadToken logs a warning if r, which is about to pass as anonymous, carries a JWT where the middleware does
// not look. A handler that reads that JWT itself would accept it after its logout. Clients can repeat the cause at
// will, so each gRPC interceptor logs the warning once, as do all of a verifier's middlewares together. warned records
// that.
func (v *Verifier) WarnOfUnreadToken(r *http.Request, warned *atomic.Bool) {
	if warned.Load() || unreadToken(r) == nil || warned.Swap(true) {
		return
	}
	v.config.Logger.Warn("a request passed the option Optional as anonymous, although a header, cookie or query " +
		"parameter seems to hold a JWT; if the application reads tokens from there, revoked tokens pass: " +
		"add that place to guard.Config.TokenFrom, token.TokenFrom or tokengrpc.TokenFrom")
}
