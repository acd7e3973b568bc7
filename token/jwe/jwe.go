// Package jwe decrypts tokens that an issuer encrypts for this service: a JWS nested in a
// JWE (RFC 7519 section 11.2) in Compact Serialization (RFC 7516 section 7.1).
//
// It accepts only the canonical form of the supported algorithms, and refuses anything
// else before doing any cryptography. All decryption failures look alike.
package jwe

import (
	"errors"
	"fmt"
	"strings"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-json-experiment/json/jsontext"

	"rescind/internal/problem"
	"rescind/token/internal/names"
	"rescind/token/internal/strict"
)

// Error says why a token can not be opened. Its Reason holds nothing of the token.
type Error struct {
	Reason string
	Err    error // one of the errors of package token
}

// Error implements error.
func (e *Error) Error() string { return e.Reason }

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

func refuse(err error, reason string) error { return &Error{reason, err} }

// Header is what a JWE says before it is decrypted.
type Header struct {
	alg, enc, kid, cty string

	hasKey bool // the second part, the encrypted key, is not empty
}

var headerNames = []string{
	"alg", "enc", "kid", "cty", "typ", "zip", "crit", "epk", "apu", "apv", "iv", "tag", "p2s", "p2c", "iss", "sub", "aud",
}

var errCritical = errors.New("an extension that must be understood")

func (h *Header) read(name string, dec *jsontext.Decoder) (err error) {
	switch name {
	case "alg":
		h.alg, err = strict.ReadString(dec, 16)
	case "enc":
		h.enc, err = strict.ReadString(dec, 16)
	case "kid":
		h.kid, err = strict.ReadString(dec, strict.MaxKeyIDLen)
	case "cty":
		h.cty, err = strict.ReadString(dec, 64)
	case "zip", "crit", "p2s", "p2c":
		return errCritical
	default:
		err = strict.Skip(dec)
	}
	return err
}

// LooksEncrypted reports whether raw has the five parts of a JWE.
func LooksEncrypted(raw string) bool { return strings.Count(raw, ".") == 4 }

// Parse reads the header of a JWE and refuses, before any
// cryptography, every form but the one canonical one of the supported
// algorithms (RFC 7516 section 5.2, RFC 8725 sections 3.6 to 3.8). Compression
// is refused because it leaks and inflates, and passwords because they cost as
// much as the sender likes. claim reads each claim that the header repeats (RFC 7519
// section 5.3). Errors are of type *Error.
func Parse(raw string, maxDepth int, claim func(name string, dec *jsontext.Decoder) error) (*Header, error) {
	parts := strings.Split(raw, ".")
	var decoded [5][]byte
	for i, p := range parts {
		var ok bool
		if decoded[i], ok = strict.DecodeSegment(p); !ok && (p != "" || i != 1) {
			return nil, refuse(problem.ErrMalformed, "a part is empty or not canonical base64url")
		}
	}
	h := &Header{hasKey: parts[1] != ""}
	err := strict.ReadObject(decoded[0], maxDepth, headerNames, func(name string, dec *jsontext.Decoder) error {
		if name == "iss" || name == "sub" || name == "aud" {
			return claim(name, dec)
		}
		return h.read(name, dec)
	})
	switch {
	case err == errCritical:
		return nil, refuse(problem.ErrMalformed, "zip, crit and password-based encryption are not accepted")
	case err != nil:
		return nil, refuse(problem.ErrMalformed, "the header is not acceptable JSON")
	case names.NormalType(h.cty) != names.JWT:
		return nil, refuse(problem.ErrMalformed, "an encrypted token must hold a signed one, and say so by cty JWT")
	case len(decoded[2]) != gcmNonce || len(decoded[4]) != gcmTag:
		return nil, refuse(problem.ErrMalformed, "the initialization vector or the authentication tag has a wrong length")
	}
	return h, nil
}

// Lengths in AES-GCM, in bytes: RFC 7518 section 5.3.
const (
	gcmNonce = 12
	gcmTag   = 16
)

// Keys are the decryption keys of all issuers.
type Keys []IssuerKey

// IssuerKey is a Key that has passed every check, and whose tokens it opens.
type IssuerKey struct {
	Key
	Issuer string
}

// Add adds the keys of an issuer, once it has checked them.
func (all *Keys) Add(issuer string, keys []Key) error {
	for n, k := range keys {
		if err := k.Validate(); err != nil {
			return fmt.Errorf("issuer %.80q: decryption key %d: %w", issuer, n+1, err)
		}
		for _, other := range *all {
			if k.KeyID != "" && k.KeyID == other.KeyID {
				return fmt.Errorf("issuer %.80q: decryption key %d: its KeyID is used twice", issuer, n+1)
			}
		}
		if secret, ok := k.Key.([]byte); ok {
			k.Key = append([]byte(nil), secret...) // the caller may wipe it
		}
		*all = append(*all, IssuerKey{k, issuer})
	}
	return nil
}

// For finds the key for h: by kid, or if h has none the one that fits. Errors are of type
// *Error.
func (all Keys) For(h *Header) (*IssuerKey, error) {
	var found *IssuerKey
	for i := range all {
		k := &all[i]
		if h.kid != "" && k.KeyID != h.kid || k.Algorithm != h.alg || k.Encryption != h.enc {
			continue
		}
		if found != nil {
			return nil, refuse(problem.ErrUnknownKey, "several decryption keys fit; the token must name one by kid")
		}
		found = k
	}
	switch {
	case found == nil:
		return nil, refuse(problem.ErrUnknownKey, "no decryption key has the kid of the token and fits its alg and enc")
	case h.hasKey != (h.alg == algRSAOAEP256): // RFC 7516 section 5.2, steps 9 and 10
		return nil, refuse(problem.ErrMalformed,
			"there is an encrypted key where there must be none, or none where there must be one")
	}
	return found, nil
}

// Open returns what is inside raw. All failures look alike, so that nobody
// learns which step failed. Errors are of type *Error.
func (k Key) Open(raw string) (string, error) {
	failed := refuse(problem.ErrDecryption, "the token can not be decrypted")
	algorithms := []jose.KeyAlgorithm{jose.KeyAlgorithm(k.Algorithm)}
	obj, err := jose.ParseEncryptedCompact(raw, algorithms, []jose.ContentEncryption{jose.ContentEncryption(k.Encryption)})
	if err != nil {
		return "", failed
	}
	inner, err := obj.Decrypt(k.Key)
	if err != nil {
		return "", failed
	}
	return string(inner), nil
}
