package jwks

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"

	"rescind/token/internal/strict"
)

const (
	MaxBytes = 512 << 10
	MaxKeys  = 256
)

// ErrForeign means that a key is meant for another purpose, such as encryption, or has an unsupported type or
// algorithm.
var ErrForeign = errors.New("not a key for verifying supported signatures")

// errLeaked marks a published secret, with which any reader of the set can sign. The other keys in such a set cannot be
// trusted either.
var errLeaked = errors.New("consider it leaked")

// errEncryptionKey is the ErrForeign for a key that is marked as an encryption key.
var errEncryptionKey = fmt.Errorf("%w: it is for encryption", ErrForeign)

// Parse parses a JWK Set (RFC 7517 section 5) of public keys that an administrator has supplied. A single JWK
// counts as a set of one key. Parse skips encryption keys, which providers publish alongside their signing keys. It
// rejects the whole set if any other key is unusable, or if two keys have the same kid. Errors never quote the
// input, which may contain a private key.
func Parse(raw []byte) (*Set, error) {
	entries, err := entriesOf(raw)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 && isJWK(raw) {
		entries = []jsontext.Value{bytes.TrimSpace(raw)}
	}
	var keys []*Key
	for i, entry := range entries {
		switch k, err := parseJWK(entry); {
		case errors.Is(err, errEncryptionKey):
		case err != nil:
			return nil, fmt.Errorf("key %d: %w", i+1, err)
		default:
			keys = append(keys, k)
		}
	}
	switch {
	case len(entries) == 0:
		return nil, errNoKey
	case len(keys) == 0:
		return nil, fmt.Errorf("%w; key 1: %w", errNoKey, errEncryptionKey)
	}
	return NewSet(keys)
}

// isJWK reports whether raw is a single key.
func isJWK(raw []byte) bool {
	var members map[string]jsontext.Value
	return json.Unmarshal(raw, &members) == nil && members["kty"] != nil
}

// ParseFetched parses a JWK Set that an issuer publishes. As RFC 7517 section 5 recommends, an unusable key does
// not invalidate the others. Keys for other purposes are ignored. Weak or malformed keys, and different keys with
// the same kid and type, are left out and listed in [Set.Skipped]. A private or symmetric key is still an error.
func ParseFetched(raw []byte) (*Set, error) {
	entries, err := entriesOf(raw)
	if err != nil {
		return nil, err
	}
	var keys []*Key
	var skipped []Skipped
	for i, entry := range entries {
		k, err := parseJWK(entry)
		switch {
		case errors.Is(err, errLeaked):
			return nil, fmt.Errorf("key %d: %w", i+1, err)
		case errors.Is(err, ErrForeign):
		case err != nil:
			skipped = append(skipped, Skipped{i + 1, err.Error()})
		default:
			k.position = i + 1
			keys = append(keys, k)
		}
	}
	keys, ambiguous := distinct(keys)
	skipped = append(skipped, ambiguous...)
	switch {
	case len(keys) == 0 && len(skipped) > 0:
		return nil, fmt.Errorf("%w; key %d: %s", errNoKey, skipped[0].Position, skipped[0].Reason)
	case len(keys) == 0:
		return nil, errNoKey
	}
	set := newSet(keys)
	set.Skipped = skipped
	return set, nil
}

var errNoKey = errors.New("the key set has no key for verifying signatures")

// distinct drops duplicate keys, and skips all keys that share their kid and type with a different key.
func distinct(keys []*Key) (kept []*Key, skipped []Skipped) {
	for i, k := range keys {
		repeated, ambiguous := false, false
		for j, other := range keys {
			switch {
			case i == j || !k.sharesName(other):
			case !k.sameMaterial(other):
				ambiguous = true
			case j < i && k.equal(other):
				repeated = true
			}
		}
		switch {
		case ambiguous:
			skipped = append(skipped, Skipped{k.position, "another key has the same kid and type"})
		case !repeated:
			kept = append(kept, k)
		}
	}
	return kept, skipped
}

func entriesOf(raw []byte) ([]jsontext.Value, error) {
	if len(raw) > MaxBytes {
		return nil, fmt.Errorf("the key set is larger than %d bytes", MaxBytes)
	}
	entries, err := Split(raw)
	if err == nil && len(entries) > MaxKeys {
		err = fmt.Errorf("the key set has more than %d keys", MaxKeys)
	}
	return entries, err
}

// parseJWK parses and checks one key. It checks for secrets before it checks the key's purpose, so that a leaked key is
// never skipped silently.
func parseJWK(raw jsontext.Value) (*Key, error) {
	m, err := readJWK(raw)
	if err != nil {
		return nil, err
	}
	if m.Type == TypeSymmetric {
		return nil, errSymmetric
	}
	if err := checkPurpose(m); err != nil {
		return nil, err
	}
	m = m.normalized()
	if err := checkMembers(m); err != nil {
		return nil, err
	}
	public, err := m.publicKey()
	if err != nil {
		return nil, err
	}
	if err := CheckPublic(public); err != nil {
		return nil, err
	}
	return &Key{KeyID: m.KeyID, Algorithm: m.Algorithm, Type: m.Type, Curve: m.Curve, Public: public}, nil
}

var errSymmetric = fmt.Errorf("a symmetric key has no place in a set of public keys; %w", errLeaked)

// checkPurpose refuses a key that is not for a supported signature algorithm, judging by use and key_ops (RFC 7517
// sections 4.2 and 4.3), kty, crv and alg.
func checkPurpose(m JWK) error {
	a, known := Algorithms[m.Algorithm]
	switch {
	case m.isForEncryption():
		return errEncryptionKey
	case m.Use != "" && m.Use != UseSignature:
		return fmt.Errorf("%w: its use is not sig", ErrForeign)
	case len(m.Operations) > 0 && !slices.Contains(m.Operations, "verify"):
		return fmt.Errorf("%w: its key_ops lack verify", ErrForeign)
	case slices.ContainsFunc(m.Operations, func(op string) bool { return slices.Contains(otherOps, op) }):
		return fmt.Errorf("%w: its key_ops are for encryption, too", ErrForeign)
	case m.Type == "":
		return errors.New("the key has no kty")
	case m.checkCurve() != nil:
		return fmt.Errorf("%w: %w", ErrForeign, m.checkCurve())
	case !supportedShape(m.Type, m.Curve):
		return fmt.Errorf("%w: its kty or crv is not supported", ErrForeign)
	case m.Algorithm != "" && !known:
		return fmt.Errorf("%w: its alg is not supported", ErrForeign)
	case known && (a.Type != m.Type || a.curve != m.Curve):
		return errors.New("its alg contradicts its kty or crv")
	}
	return nil
}

// isForEncryption reports whether m is for encryption only, by the first of use, key_ops and alg that it has.
func (m JWK) isForEncryption() bool {
	switch {
	case m.Use != "":
		return m.Use == UseEncryption
	case len(m.Operations) > 0:
		return !slices.ContainsFunc(m.Operations, func(op string) bool { return !slices.Contains(otherOps, op) })
	}
	return m.Algorithm == "RSA1_5" || strings.HasPrefix(m.Algorithm, "RSA-OAEP") ||
		strings.HasPrefix(m.Algorithm, "ECDH-ES")
}

// supportedShape reports whether any algorithm takes keys of this type and
// curve.
func supportedShape(kty, curve string) bool {
	for _, a := range Algorithms {
		if a.Type == kty && a.curve == curve {
			return true
		}
	}
	return false
}

// checkMembers refuses flaws that decoders tolerate, such as line breaks in base64url, an exponent that overflows, and
// members of another key type.
func checkMembers(m JWK) error {
	if len(m.KeyID) > strict.MaxKeyIDLen || strings.IndexByte(m.KeyID, 0) >= 0 {
		return fmt.Errorf("its kid is longer than %d bytes or contains NUL", strict.MaxKeyIDLen)
	}
	if m.Type == typeRSA && m.X+m.Y != "" || m.Type != typeRSA && m.N+m.E != "" {
		return errors.New("it has members of another kty")
	}
	for _, s := range []string{m.N, m.E, m.X, m.Y} {
		if _, ok := strict.DecodeSegment(s); s != "" && !ok {
			return errors.New("a member is not canonical base64url")
		}
	}
	if err := checkLengths(m); err != nil {
		return err
	}
	if e, _ := strict.DecodeSegment(m.E); len(e) > 4 {
		return errors.New("the RSA exponent is larger than 32 bits")
	}
	if base64.RawURLEncoding.DecodedLen(len(m.N)) > 2*maxRSABits/8 {
		return fmt.Errorf("the RSA key has more than %d bits", maxRSABits)
	}
	return nil
}
