// Package jwe decrypts tokens that an issuer encrypts for this service: a JWS nested in a
// JWE (RFC 7519 section 11.2) in Compact Serialization (RFC 7516 section 7.1), or bare claims in such a JWE. It
// also encrypts the tokens of Rescind's own issuer.
//
// An application reads its keys with [Load], and sets them as DecryptionKeys in a [rescind/token.TrustedIssuer]. The
// verifier then decrypts the tokens.
//
// The package accepts only the canonical form of the supported algorithms, and refuses anything
// else before doing any cryptography. All decryption failures look alike.
package jwe

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4"

	"rescind/internal/base/problem"
	"rescind/internal/base/secret"
	"rescind/token/internal/names"
	"rescind/token/internal/strict"
)

// Error reports why a token could not be decrypted. Its Reason contains no part of the token.
type Error struct {
	Reason string
	Err    error // one of the errors of package token
}

// Error implements error.
func (e *Error) Error() string { return e.Reason }

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

func refuse(err error, reason string) error { return &Error{reason, err} }

// Header is the header of a JWE, which is readable without decryption.
type Header struct {
	alg, enc, kid, cty, typ string

	hasKey bool // the second part, the encrypted key, is not empty
}

// KeyID returns kid, or "".
func (h *Header) KeyID() string { return h.kid }

// Type returns typ in lower case and without "application/", or "".
func (h *Header) Type() string { return names.NormalType(h.typ) }

// String lists the parameters that choose the key.
func (h *Header) String() string { return fmt.Sprintf("alg %q, enc %q, kid %q", h.alg, h.enc, h.kid) }

var headerNames = []string{
	"alg", "enc", "kid", "cty", "typ", "zip", "crit", "epk", "apu", "apv", "iv", "tag", "p2s", "p2c", "iss", "sub", "aud",
}

var errCritical = errors.New("an extension that must be understood")

func (h *Header) read(name string, dec *jsontext.Decoder) (err error) {
	switch name {
	case "alg":
		h.alg, err = strict.ReadString(dec, 64)
	case "enc":
		h.enc, err = strict.ReadString(dec, 64)
	case "kid":
		h.kid, err = strict.ReadString(dec, strict.MaxKeyIDLen)
	case "cty":
		h.cty, err = strict.ReadString(dec, 64)
	case "typ":
		h.typ, err = strict.ReadString(dec, 64)
	case "zip", "crit", "p2s", "p2c":
		return errCritical
	default:
		err = strict.Skip(dec)
	}
	return err
}

// LooksEncrypted reports whether raw has the five parts of a JWE.
func LooksEncrypted(raw string) bool { return strings.Count(raw, ".") == 4 }

// Parse parses the header of the JWE raw, without doing any cryptography. It accepts only the canonical form (RFC
// 7516 section 5.2, RFC 8725 sections 3.6 to 3.8). It rejects compression, which can leak the plaintext and inflate
// it, and password-based encryption, whose cost the sender chooses. It calls claim for each claim that the header
// replicates (RFC 7519 section 5.3). Errors are of type *Error.
func Parse(raw string, maxDepth int, claim func(name string, dec *jsontext.Decoder) error) (*Header, error) {
	if !LooksEncrypted(raw) {
		return nil, refuse(problem.ErrMalformed, "an encrypted token must have five parts, separated by dots")
	}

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
	enc, supported := encryptions[h.enc] // No key fits an unsupported enc.
	switch {
	case err == errCritical:
		return nil, refuse(problem.ErrMalformed, "zip, crit and password-based encryption are not accepted")
	case err == strict.ErrDepth:
		return nil, refuse(problem.ErrMalformed, fmt.Sprintf("the header is nested more than %d levels deep", maxDepth))
	case err != nil:
		return nil, refuse(problem.ErrMalformed, "the header is not acceptable JSON")
	case !slices.Contains([]string{"", names.JWT, "json"}, names.NormalType(h.cty)):
		return nil, refuse(problem.ErrMalformed, "cty says that the content is neither a JWT nor JSON")
	case supported && (len(decoded[2]) != enc.iv || len(decoded[4]) != enc.tag):
		return nil, refuse(problem.ErrMalformed, "the initialization vector or the authentication tag has a wrong length")
	}
	return h, nil
}

// Keys are the decryption keys of all issuers.
type Keys []IssuerKey

// Format prints the name of the type for every verb, in place of the keys.
func (Keys) Format(f fmt.State, verb rune) { secret.Unprinted[*Keys]{}.Format(f, verb) }

// IssuerKey is a validated Key together with the issuer whose tokens it decrypts.
type IssuerKey struct {
	Key
	Issuer string
}

// Add validates an issuer's keys and adds them to all.
func (all *Keys) Add(issuer string, keys []Key) error {
	for n, k := range keys {
		if err := k.validate(); err != nil {
			return fmt.Errorf("issuer %.80q: decryption key %d: %w", issuer, n+1, err)
		}
		for _, other := range *all {
			if k.KeyID != "" && k.KeyID == other.KeyID && (other.Issuer == issuer || !k.decryptsLike(other.Key)) {
				return fmt.Errorf("issuer %.80q: decryption key %d: its KeyID is used twice", issuer, n+1)
			}
		}
		*all = append(*all, IssuerKey{k.owned(), issuer})
	}
	return nil
}

// maxCandidates bounds the keys that one token is tried with, since a forged token costs an operation with each.
const maxCandidates = 4

var errTooManyKeys = refuse(problem.ErrUnknownKey, "too many decryption keys fit; the token must name one by kid")

// Decrypt returns the plaintext of raw, whose header is h, and the key that decrypted it. Errors are of type
// *Error.
func (all Keys) Decrypt(raw string, h *Header) (plaintext string, key *IssuerKey, err error) {
	candidates, err := all.fitting(h, maxCandidates)
	if err != nil {
		return "", nil, err
	}
	for _, key := range candidates {
		if plaintext, err = key.Open(raw); err == nil {
			return plaintext, key, nil
		}
	}
	return "", nil, err
}

// Sharing returns the keys that fit h and are the same as key, which Decrypt has returned. The result has several
// entries if several issuers have that key.
func (all Keys) Sharing(h *Header, key *IssuerKey) []*IssuerKey {
	return slices.DeleteFunc(all.candidates(h), func(k *IssuerKey) bool { return !k.decryptsLike(key.Key) })
}

// fitting returns the different keys among the candidates for h, or an error if there are none or more than most.
func (all Keys) fitting(h *Header, most int) (candidates []*IssuerKey, err error) {
	for _, key := range all.candidates(h) {
		isSame := func(k *IssuerKey) bool { return k.decryptsLike(key.Key) }
		if len(candidates) <= most && !slices.ContainsFunc(candidates, isSame) {
			candidates = append(candidates, key)
		}
	}
	switch {
	case len(candidates) == 0:
		return nil, refuse(problem.ErrUnknownKey, "no decryption key has the kid of the token and fits its alg and enc")
	case len(candidates) > most:
		return nil, errTooManyKeys
	case h.hasKey != algorithms[h.alg].wraps: // RFC 7516 section 5.2, steps 9 and 10
		return nil, refuse(problem.ErrMalformed,
			"there is an encrypted key where there must be none, or none where there must be one")
	}
	return candidates, nil
}

// candidates returns the keys that may have encrypted a token; see Key.KeyID.
func (all Keys) candidates(h *Header) (found []*IssuerKey) {
	kid := h.kid
	if !slices.ContainsFunc(all, func(k IssuerKey) bool { return k.KeyID == kid }) {
		kid = ""
	}
	for i := range all {
		if k := &all[i]; (h.kid == "" || k.KeyID == kid) && k.Algorithm == h.alg && k.Encryption == h.enc {
			found = append(found, k)
		}
	}
	return found
}

// Open returns the plaintext of raw. All failures return the same *Error, so that an attacker cannot tell which
// step failed.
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
