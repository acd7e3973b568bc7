package problem

import (
	"errors"
	"fmt"

	"rescind"
)

// The errors of package token, which calls them by the same names. They are
// declared here so that the table can name them: package token uses the table.
var (
	ErrNoToken   = errors.New("no bearer token")
	ErrRequest   = errors.New("malformed authorization header")
	ErrMalformed = errors.New("malformed token")
	ErrTooLarge  = errors.New("token too large")

	ErrAlgorithm  = errors.New("algorithm not allowed")
	ErrUnknownKey = errors.New("unknown key")
	ErrSignature  = errors.New("bad signature")
	ErrDecryption = errors.New("token can't be decrypted")

	ErrClaims         = errors.New("bad claims")
	ErrUnknownIssuer  = errors.New("unknown issuer")
	ErrAudience       = errors.New("wrong audience")
	ErrType           = errors.New("wrong token type")
	ErrExpired        = errors.New("token expired")
	ErrNotYetValid    = errors.New("token not yet valid")
	ErrIssuedInFuture = errors.New("token issued in the future")
	ErrLifetime       = errors.New("token lifetime too long")
	ErrIssuer         = errors.New("issuer not accepted here")
	ErrScope          = errors.New("insufficient scope")
	ErrRequiredClaim  = errors.New("a required claim is missing")

	ErrHolder     = errors.New("the token is bound to a key")
	ErrProof      = errors.New("the token is bound to a key, and the request has no valid proof of possession")
	ErrSuspended  = errors.New("token suspended")
	ErrStatus     = errors.New("the status of the token does not allow its use")
	ErrReused     = errors.New("refresh token used twice")
	ErrNotReady   = fmt.Errorf("%w to judge tokens", rescind.ErrNotReady)
	ErrSuperseded = errors.New("the subject was logged out after it authenticated")
	ErrTarget     = errors.New("audience not granted")
	ErrTooSoon    = errors.New("tokens of this subject are revoked up to a later time")
)

// ErrSignedInElsewhere is rescind.ErrRevoked for a session that a later login has ended.
var ErrSignedInElsewhere = fmt.Errorf("%w by a later login", rescind.ErrRevoked)

// These errors occur only at the OAuth endpoints.
var (
	ErrInvalidClient = errors.New("the client did not authenticate")
	ErrTooManyTries  = errors.New("too many failed authentication attempts from this network")
	ErrOtherClient   = errors.New("the token was issued to another client")
	ErrMayNot        = errors.New("the client is not allowed to do this")
)

// ErrNotConfirmed is rescind.ErrUnconfirmed for a caller that gets no receipt and must try again.
var ErrNotConfirmed = errors.New("the revocation is not confirmed yet")

// NoTokenSeen is the warning of a node that knows nothing about an issuer's tokens. It indicates no
// fault, since members often check no tokens. So it never becomes a finding, and a logout without a
// receipt omits it.
const NoTokenSeen = "This node has seen no token of the issuer. It cannot tell whether the tokens have sub, or " +
	"whether the issuer's clock is ahead. Check a token afterwards, or revoke at a node that checks tokens."

// NoCopyOfMemory explains why a node that keeps its list in memory refuses to hand out the list as what.
func NoCopyOfMemory(what string) string {
	return "a node with store.kind memory cannot serve " + what + ": the readers would not know the list's start " +
		"time, and would accept tokens whose logouts are forgotten; use a data directory or JetStream as the store"
}

// Error is a failure of a request that carries its own description.
type Error struct {
	Kind   Kind
	Field  string // the field or parameter at fault, if it is one
	Detail string // for people, without any secret, token or identifier
}

func (e *Error) Error() string { return e.Detail }

// NonceError asks for a DPoP proof with this nonce (RFC 9449 section 9).
type NonceError struct{ Nonce string }

func (*NonceError) Error() string { return "the DPoP proof needs a nonce" }

// Unwrap returns ErrProof.
func (*NonceError) Unwrap() error { return ErrProof }
