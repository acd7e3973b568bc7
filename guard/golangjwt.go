package guard

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/token"
)

// ParseWithClaims replaces jwt.ParseWithClaims of github.com/golang-jwt/jwt/v5. That library decodes and validates
// claims with Config.ParserOptions, so the fields, the call of their Validate method and the errors stay the same. As
// with that library, claims may be filled although the token is refused. Each error also matches an error of package
// token, so token.WriteError can answer it.
//
// A call costs Check plus that library's parsing, so with Config.Secret it is slower than that library alone. Protect
// with token.ClaimsFrom is faster.
//
// ParseWithClaims also refuses what Check refuses:
//
//   - A token that is logged out or older than the list, lacks exp, outlives Config.Lifetime, has an iat in the future,
//     is marked as a refresh token or ID token, or does not meet Config.Issuer: jwt.ErrTokenInvalidClaims. The error
//     for such a token, or for one that Rotate has retired, never matches jwt.ErrTokenExpired, because an application
//     might answer that error by renewing the token.
//   - A token of more than 32 KiB, or with a repeated or malformed standard claim or header: jwt.ErrTokenMalformed.
//   - Base64 that is not canonical, or an algorithm that needs a longer secret: jwt.ErrTokenSignatureInvalid.
//   - Any token while the node cannot decide: jwt.ErrTokenUnverifiable. Answer that with 503.
func (g *Guard) ParseWithClaims(ctx context.Context, raw string, claims jwt.Claims) (*jwt.Token, error) {
	_, refusal := g.check(ctx, raw, g.verifyToParse)
	if errors.Is(refusal, token.ErrTooLarge) {
		return &jwt.Token{Raw: raw, Claims: claims}, fmt.Errorf("%w: %w", jwt.ErrTokenMalformed, refusal)
	}

	var method jwt.SigningMethod // nil if golang-jwt refuses the token's form or algorithm
	var kind error
	var validate bool
	parsed, err := jwt.ParseWithClaims(raw, claims, func(t *jwt.Token) (any, error) {
		method = t.Method
		kind, validate = jwtKind(refusal, method)
		if !validate {
			return nil, refusal
		}
		t.Method = alreadyVerified{SigningMethod: method}
		return nil, nil
	}, g.parserOptions...)

	isValid := err == nil && refusal == nil
	if method != nil {
		parsed.Method = method
		parsed.Valid = isValid
	}

	// If both golang-jwt and the guard refuse the claims, the application normally gets golang-jwt's error.
	isRefusedOnlyByGuard := !validate || err == nil
	switch {
	case isValid:
		return parsed, nil
	case method != nil && (isRefusedOnlyByGuard || invitesRenewal(err, refusal)):
		return parsed, fmt.Errorf("%w: %w", kind, refusal)
	case refusal == nil && errors.Is(err, jwt.ErrTokenExpired): // Check has a leeway, and golang-jwt may have none.
		refusal = &token.Error{Check: "time", Err: token.ErrExpired, Reason: "the token has expired"}
	}
	return parsed, jwtError{error: err, refusal: cmp.Or(refusal, errApplication)}
}

// alreadyVerified lets golang-jwt go on to the claims of a token whose signature the guard has verified.
type alreadyVerified struct{ jwt.SigningMethod }

func (alreadyVerified) Verify(string, []byte, any) error { return nil }

// verifyToParse is Verifier.Verify with the application's leeway. It blames exp or nbf only if nothing else refuses the
// token. It leaves Config.ParserOptions to golang-jwt, so that the application gets that library's errors.
func (g *Guard) verifyToParse(raw string) (*token.Verified, error) {
	verified, err := g.verifier.Verify(raw)
	if errors.Is(err, errOptions) { // The token has passed all other checks.
		inspected, err := g.verifier.VerifyIgnoringRevocation(raw, token.Inspection{AllowExpired: true})
		return (*token.Verified)(inspected), err
	}
	if !isUntimely(err) {
		return verified, err
	}

	_, again := g.verifier.ParseWithClaims(raw, jwt.MapClaims{})
	if errors.Is(again, errOptions) {
		again = err
	}
	if refusal, ok := errors.AsType[*token.Error](again); ok && !leewayMayExcuse(refusal) {
		return nil, refusal
	}
	if isUntimely(again) && len(g.parserOptions) > 0 {
		verified = g.withinLeeway(raw)
	}
	if verified == nil {
		return nil, err
	}
	return verified, nil
}

// withinLeeway returns the token if the application's leeway excuses its exp and nbf, and otherwise nil. The caller has
// just found no revocation, which proves nothing once the token has been expired for rescind.MaxLeeway.
func (g *Guard) withinLeeway(raw string) *token.Verified {
	inspected, err := g.verifier.VerifyIgnoringRevocation(raw, token.Inspection{
		AllowExpired: true,
		Early:        rescind.MaxLeeway - token.DefaultLeeway,
	})
	if err != nil {
		return nil
	}

	// A token that is dated further ahead would escape a logout of its user.
	if time.Until(inspected.Token.IssuedAt.Time()) > rescind.MaxClockSkew {
		return nil
	}

	t := (*token.Verified)(inspected)
	times := jwt.RegisteredClaims{ExpiresAt: &jwt.NumericDate{Time: t.Token.ExpiresAt.Time()}}
	if nbf := t.Claim("nbf"); nbf != nil {
		if err := json.Unmarshal(nbf, &times.NotBefore); err != nil {
			return nil
		}
	}

	err = jwt.NewValidator(g.parserOptions...).Validate(times)
	switch {
	case errors.Is(err, jwt.ErrTokenExpired), errors.Is(err, jwt.ErrTokenNotValidYet):
		return nil
	case !time.Now().Before(g.verifier.Planner().LeewayEnd(t)):
		g.mismatches.warn("refused an expired token that guard.Config.ParserOptions would accept, because its logout " +
			"may be forgotten; use a leeway of at most one minute, and give tokens a longer life instead")
		return nil
	}
	return t
}

// leewayMayExcuse reports whether only exp or nbf refuses a token. After a forced refresh, the list refuses a token as
// expired, and no leeway excuses that.
func leewayMayExcuse(refusal *token.Error) bool {
	return isUntimely(refusal) && refusal.Check != "revocation"
}

func isUntimely(err error) bool {
	return errors.Is(err, token.ErrExpired) || errors.Is(err, token.ErrNotYetValid)
}

// invitesRenewal reports whether golang-jwt's err says that the token has expired, although the guard refuses the token
// for another reason. An application that saw err might renew a token that is logged out.
func invitesRenewal(err, refusal error) bool {
	return errors.Is(err, jwt.ErrTokenExpired) && refusal != nil && !isUntimely(refusal)
}

var errApplication error = &token.Error{
	Check:  "claims",
	Err:    token.ErrClaims,
	Reason: "the application does not accept the token's claims",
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
