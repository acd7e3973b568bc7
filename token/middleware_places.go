package token

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"rescind/internal/base/secret"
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

// read is like Read, but returns two errors, because a logout tolerates the first. ambiguous is set if the first place
// with a token holds several different tokens. err is any other error. If one place is malformed, read still returns
// the tokens of the other places, so that a logout can revoke them.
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
		case found.Token == "" || errors.Is(err, ErrRequest): // Once a token is found, only ErrRequest matters.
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

// add makes the first token p.Token, and appends each further one to p.Others unless it is empty or a repetition.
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

// isHarmless reports whether a request may carry raw besides its main token. err is the result of checking raw. A token
// is harmless if it is valid, or if it is so clearly invalid that the application would not accept it either.
func isHarmless(raw string, err error) bool {
	switch {
	case err == nil:
		return true
	case errors.Is(err, ErrNotReady): // The error for keys that are not yet fetched matches ErrUnknownKey too.
		return false
	case errors.Is(err, ErrMalformed) && !mayBeReencodedToken(raw):
		return true
	}
	return slices.ContainsFunc(harmlessErrors, func(harmless error) bool { return errors.Is(err, harmless) })
}

// harmlessErrors are the errors of tokens that grant nothing here, whether or not they are revoked.
var harmlessErrors = []error{
	ErrExpired, ErrUnknownIssuer, ErrUnknownKey, ErrAlgorithm, ErrSignature, ErrDecryption, ErrType,
}

// mayBeReencodedToken reports whether a malformed value could be a token with added padding or escapes. A lenient JWT
// library would accept such a value, even if the token is revoked.
func mayBeReencodedToken(raw string) bool {
	const shortestToken = 64 // a header and an HS256 signature
	return len(raw) >= shortestToken && strings.ContainsAny(raw, `.%\`)
}
