package token

import (
	"cmp"
	jsonv1 "encoding/json"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/token/internal/jws"
)

// ParseWithClaims replaces jwt.ParseWithClaims in programs written for github.com/golang-jwt/jwt/v5. It calls
// Verify and decodes the token's claims into claims, which must be a pointer or a jwt.MapClaims. If claims
// implements jwt.ClaimsValidator, it also calls Validate.
//
// An error from Verify matches both this package's sentinel and the closest golang-jwt sentinel. ParseWithClaims
// returns ErrExpired or ErrNotYetValid only if the token passes all other checks, because an application may renew an
// expired token. If the token is refreshable, those include the checks of [Verifier.ForRefresh]. Claims are decoded as
// by encoding/json, except that names are case-sensitive unless the issuer has LenientClaims. CheckStats counts the
// calls that fail because the node cannot decide. ParseWithClaims is safe for concurrent use.
func (v *Verifier) ParseWithClaims(raw string, claims jwt.Claims) (*jwt.Token, error) {
	var verified Verified
	signed, err := v.verifyAndKeep(&verified, raw)
	v.CountUnavailable(err)
	if isUntimely(err) {
		err = cmp.Or(v.refusalAtAnyTime(signed), err)
	}
	if err != nil {
		return nil, withJWTError(err)
	}

	dst, err := decodingTarget(claims)
	if err != nil {
		return nil, err
	}
	options := json.JoinOptions(jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false),
		json.MatchCaseInsensitiveNames(verified.issuer.LenientClaims))
	if err := verified.decode(dst, options); err != nil {
		return nil, withJWTError(err)
	}

	if c, ok := claims.(jwt.ClaimsValidator); ok {
		if err := c.Validate(); err != nil {
			return nil, fmt.Errorf("token: %w: %w", jwt.ErrTokenInvalidClaims, err)
		}
	}
	return verified.jwtToken(raw, claims), nil
}

// decodingTarget returns a pointer through which a JSON decoder fills claims.
func decodingTarget(claims jwt.Claims) (any, error) {
	if m, ok := claims.(jwt.MapClaims); ok {
		if m == nil {
			return nil, errors.New("token: ParseWithClaims into a nil jwt.MapClaims; make one")
		}
		return &m, nil
	}
	if reflect.ValueOf(claims).Kind() != reflect.Pointer {
		return nil, fmt.Errorf("token: ParseWithClaims into %T; pass a pointer", claims)
	}
	return claims, nil
}

// VerifyForParser is Verify for a guard that passes the token on to golang-jwt, whose options may be more lenient. If
// only exp, nbf or VerifierConfig.Admit refuses the token, VerifyForParser returns the token together with that error.
// Any other refusal takes precedence, and comes without the token. VerifyForParser is not for applications.
func (v *Verifier) VerifyForParser(raw string) (*Inspected, error) {
	verified := new(Verified)
	a, err := v.verifyAndKeep(verified, raw)
	if err == nil {
		return (*Inspected)(verified), nil
	}
	if a == nil { // The token's form or signature is bad.
		return nil, err
	}

	// A check stops at exp or nbf before it asks the list, so an expired token may be logged out too.
	refusal := err
	if isUntimely(err) {
		refusal = v.refusalAtAnyTime(a)
	}
	isFromAdmit := refusal == a.refusal // A check returns a.refusal only if the list does not refuse the token.
	if refusal != nil && !isFromAdmit && !isUntimely(refusal) {
		return nil, refusal
	}

	// Fill the token in as for an inspection, so that Observe does not learn from it as from an accepted token.
	*verified = a.Verified
	v.fillIn(verified, a, &verifyOptions{purpose: forInspection}, v.config.Now())
	return (*Inspected)(verified), err
}

// verifyAndKeep is Verify, but stores the claims in verified. If the signature is good, it returns the signed token
// even with an error, so that the caller can repeat the check with other options without verifying the signature again.
func (v *Verifier) verifyAndKeep(verified *Verified, raw string) (*signedToken, error) {
	opts := &verifyOptions{purpose: forRequest}
	signed, err := v.checkSignature(raw, opts)
	if err != nil {
		return nil, err
	}

	_, err = v.accept(verified, signed, opts)
	v.learn(signed, opts, err)
	return signed, err
}

// isUntimely reports whether exp or nbf has caused err. errRefreshForced matches ErrExpired too, but it comes from the
// revocation list, so no leeway may excuse it.
func isUntimely(err error) bool {
	return err != errRefreshForced && (errors.Is(err, ErrExpired) || errors.Is(err, ErrNotYetValid))
}

// refusalAtAnyTime repeats the check of an access token, but ignores exp and nbf. If the issuer has a RefreshWindow,
// the application may renew the expired token, so the token must pass the check of a refresh too.
func (v *Verifier) refusalAtAnyTime(a *signedToken) error {
	anyTime := Inspection{AllowExpired: true, Early: rescind.MaxLifetimeLimit}
	_, err := v.accept(new(Verified), a, &verifyOptions{purpose: forRequest, relaxed: anyTime})
	if err == nil && a.refreshWindow() > 0 {
		_, err = v.accept(new(Verified), a, &verifyOptions{purpose: forRefresh, relaxed: anyTime})
	}
	return err
}

// wholeSeconds is a decoding option that parses a jwt.NumericDate directly if it is a whole number, as it usually is.
// That is faster than the type's UnmarshalJSON, which starts a JSON decoder for each date.
var wholeSeconds = json.WithUnmarshalers(json.UnmarshalFunc(func(value []byte, date *jwt.NumericDate) error {
	seconds, err := strconv.ParseUint(string(value), 10, 53) // UnmarshalJSON rounds larger numbers.
	if err != nil {
		return date.UnmarshalJSON(value)
	}
	*date = *jwt.NewNumericDate(time.Unix(int64(seconds), 0))
	return nil
}))

// jwtToken converts a verified token to golang-jwt's type. For an encrypted token, the header holds only alg.
func (v *Verified) jwtToken(raw string, claims jwt.Claims) *jwt.Token {
	t := &jwt.Token{
		Raw: raw, Method: jwt.GetSigningMethod(v.Algorithm), Claims: claims, Valid: true,
		Header: map[string]any{"alg": v.Algorithm},
	}
	if t.Method == nil { // see AllowUnsignedJWE
		t.Method = jwt.SigningMethodNone
	}
	c, err := jws.Split(raw, len(raw))
	if err != nil {
		return t
	}
	t.Signature = c.Signature
	var header map[string]any
	if strings.Count(raw, ".") == 2 && json.Unmarshal(c.Header, &header) == nil {
		t.Header = header
	}
	return t
}

// withJWTError wraps err so that it also matches the closest golang-jwt sentinel.
func withJWTError(err error) error {
	for _, pair := range [][2]error{
		{ErrExpired, jwt.ErrTokenExpired},
		{ErrNotYetValid, jwt.ErrTokenNotValidYet},
		{ErrIssuedInFuture, jwt.ErrTokenUsedBeforeIssued},
		{ErrSignature, jwt.ErrTokenSignatureInvalid},
		{ErrAudience, jwt.ErrTokenInvalidAudience},
		{ErrUnknownIssuer, jwt.ErrTokenInvalidIssuer},
		{ErrMalformed, jwt.ErrTokenMalformed},
		{ErrTooLarge, jwt.ErrTokenMalformed},
		{ErrUnknownKey, jwt.ErrTokenUnverifiable},
		{ErrAlgorithm, jwt.ErrTokenUnverifiable},
		{ErrNotReady, jwt.ErrTokenUnverifiable},
		{ErrStale, jwt.ErrTokenUnverifiable},
		{ErrDecryption, jwt.ErrTokenUnverifiable},
	} {
		if errors.Is(err, pair[0]) {
			return fmt.Errorf("%w: %w", pair[1], err)
		}
	}
	return fmt.Errorf("%w: %w", jwt.ErrTokenInvalidClaims, err)
}
