package guard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/token"
)

// ParseWithClaims replaces jwt.ParseWithClaims of github.com/golang-jwt/jwt/v5. That library decodes and validates
// claims, so the fields, the call of their Validate method and the errors stay the same. As with that library, claims
// may be filled although the token is refused. Each error also matches an error of package token, so token.WriteError
// can answer it.
//
// ParseWithClaims also refuses what Check refuses:
//
//   - A token that is logged out or older than the list, lacks exp, outlives Config.Lifetime, has an iat in the future,
//     is marked as a refresh token or ID token, or does not meet Config.Issuer: jwt.ErrTokenInvalidClaims. A token that
//     is known to be logged out never matches jwt.ErrTokenExpired, because applications renew expired tokens.
//   - A token of more than 32 KiB, or with a repeated or malformed standard claim or header: jwt.ErrTokenMalformed.
//   - Base64 that is not canonical, or an algorithm that needs a longer secret: jwt.ErrTokenSignatureInvalid.
//   - Any token while the node cannot decide: jwt.ErrTokenUnverifiable. Answer that with 503.
func (g *Guard) ParseWithClaims(ctx context.Context, raw string, claims jwt.Claims) (*jwt.Token, error) {
	_, refusal := g.Check(ctx, raw)
	if errors.Is(refusal, token.ErrTooLarge) {
		return &jwt.Token{Raw: raw, Claims: claims}, fmt.Errorf("%w: %w", jwt.ErrTokenMalformed, refusal)
	}
	parsed, _, err := jwt.NewParser().ParseUnverified(raw, claims)
	if err != nil {
		return parsed, jwtError{err, cmp.Or(refusal, errApplication)}
	}
	covers := func(f token.Finding) bool { return f.Covers }
	if errors.Is(refusal, token.ErrExpired) && slices.ContainsFunc(g.verifier.Explain(raw).Findings, covers) {
		refusal = token.VerdictError(rescind.Revoked)
	}
	kind, validate := jwtKind(refusal, parsed.Method)
	if validate {
		if err := jwt.NewValidator().Validate(claims); err != nil {
			if refusal == nil && errors.Is(err, jwt.ErrTokenExpired) { // Check has a leeway, and golang-jwt has none.
				refusal = &token.Error{Check: "time", Err: token.ErrExpired, Reason: "the token has expired"}
			}
			return parsed, jwtError{fmt.Errorf("%w: %w", jwt.ErrTokenInvalidClaims, err), cmp.Or(refusal, errApplication)}
		}
	}
	if refusal != nil {
		return parsed, fmt.Errorf("%w: %w", kind, refusal)
	}
	parsed.Valid = true
	return parsed, nil
}

var errApplication error = &token.Error{
	Check: "claims", Err: token.ErrClaims, Reason: "the application does not accept the token's claims",
}

// jwtKind returns golang-jwt's error for a result of Check. validate reports whether the application's Validate may see
// the claims: the signature is good, and the token was not refused as logged out.
func jwtKind(err error, method jwt.SigningMethod) (kind error, validate bool) {
	refusal, ok := errors.AsType[*token.Error](err)
	switch {
	case err == nil:
		return nil, true
	case method == jwt.SigningMethodNone:
		return fmt.Errorf("%w: %w", jwt.ErrTokenSignatureInvalid, jwt.NoneSignatureTypeDisallowedError), false
	case !ok, token.Status(err) != http.StatusUnauthorized, errors.Is(err, token.ErrUnknownKey):
		return jwt.ErrTokenUnverifiable, false
	case errors.Is(err, token.ErrSignature), errors.Is(err, token.ErrAlgorithm), refusal.Check == "form":
		return fmt.Errorf("%w: %w", jwt.ErrTokenSignatureInvalid, jwt.ErrSignatureInvalid), false
	case refusal.Check == "header", refusal.Check == "claims":
		return jwt.ErrTokenMalformed, false
	}
	kind = jwt.ErrTokenInvalidClaims
	if detail := jwtDetails[refusal.Err]; detail != nil {
		kind = fmt.Errorf("%w: %w", kind, detail)
	}
	return kind, refusal.Check == "time" || refusal.Check == "type"
}

var jwtDetails = map[error]error{
	token.ErrExpired:        jwt.ErrTokenExpired,
	token.ErrNotYetValid:    jwt.ErrTokenNotValidYet,
	token.ErrIssuedInFuture: jwt.ErrTokenUsedBeforeIssued,
	token.ErrAudience:       jwt.ErrTokenInvalidAudience,
	token.ErrUnknownIssuer:  jwt.ErrTokenInvalidIssuer,
}

// jwtError has the text of golang-jwt's error, and matches the guard's refusal too.
type jwtError struct {
	error
	refusal error
}

func (e jwtError) Unwrap() []error { return []error{e.error, e.refusal} }
