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
	var dst any = claims
	if m, ok := claims.(jwt.MapClaims); ok {
		if m == nil {
			return nil, errors.New("token: ParseWithClaims into a nil jwt.MapClaims; make one")
		}
		dst = &m
	} else if reflect.ValueOf(claims).Kind() != reflect.Pointer {
		return nil, fmt.Errorf("token: ParseWithClaims into %T; pass a pointer", claims)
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

// VerifyForParser is Verify for a guard that passes the token on to golang-jwt, whose options may be more lenient. If
// only exp, nbf or VerifierConfig.Admit refuses the token, VerifyForParser returns the token together with that error.
// Any other refusal takes precedence, and comes without the token. VerifyForParser is not for applications.
func (v *Verifier) VerifyForParser(raw string) (*Inspected, error) {
	verified := new(Verified)
	a, err := v.verifyAndKeep(verified, raw)
	if err == nil {
		return (*Inspected)(verified), nil
	}
	if a == nil {
		return nil, err
	}

	refusal := err
	if isUntimely(err) {
		refusal = v.refusalAtAnyTime(a)
	}
	isOfAdmit := refusal == a.refusal
	if refusal != nil && !isOfAdmit && !isUntimely(refusal) {
		return nil, refusal
	}

	*verified = a.Verified
	v.fillIn(verified, a, &verifyOptions{purpose: forInspection}, v.config.Now())
	return (*Inspected)(verified), err
}

// verifyAndKeep is Verify with the result in verified. It returns the token if its signature is good, even with an
// error, so that the caller can judge the token again without a second check of that signature.
func (v *Verifier) verifyAndKeep(verified *Verified, raw string) (a *signedToken, err error) {
	r := &verifyOptions{purpose: forRequest}
	if a = v.cache.Get().get(raw); a == nil {
		if a, err = v.authenticateAndCache(raw, r); err != nil {
			return nil, err
		}
	}

	_, err = v.accept(verified, a, r)
	v.learn(a, r, err)
	return a, err
}

// isUntimely reports whether exp or nbf has caused err. After a forced refresh, the list refuses a token as expired,
// and no leeway excuses that.
func isUntimely(err error) bool {
	return err != errRefreshForced && (errors.Is(err, ErrExpired) || errors.Is(err, ErrNotYetValid))
}

// refusalAtAnyTime returns what refuses an access token apart from its exp and nbf, or nil.
func (v *Verifier) refusalAtAnyTime(a *signedToken) error {
	anyTime := Inspection{AllowExpired: true, Early: rescind.MaxLifetimeLimit}
	_, err := v.accept(new(Verified), a, &verifyOptions{purpose: forRequest, relaxed: anyTime})
	if err == nil && a.refreshWindow() > 0 {
		_, err = v.accept(new(Verified), a, &verifyOptions{purpose: forRefresh, relaxed: anyTime})
	}
	return err
}

// wholeSeconds decodes the usual jwt.NumericDate without its UnmarshalJSON, which starts a JSON decoder for each date.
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
