package jwks

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"errors"
	"fmt"
	"slices"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/base/secret"
)

// Key is a key that has passed every check and may verify signatures.
type Key struct {
	secret.Redacted[*Key]

	KeyID     string // "" if the key has no kid
	Algorithm string // the only algorithm allowed for the key; "" allows any that fits
	Type      string
	Curve     string
	Public    any // the key, in the type that its jwt.SigningMethod expects

	// SignsUntil is when another key took over signing. Until is when the last token signed with this key expires,
	// after which the key verifies nothing. Each is 0 if it is not set.
	SignsUntil, Until rescind.Millis

	position int // in a fetched set, starting at 1; 0 for other keys
}

// Fits reports whether k may verify signatures of the algorithm called name.
func (k *Key) Fits(name string, a *Algorithm) bool {
	stated := Algorithms[k.Algorithm]
	isSynonym := stated != nil && stated.Method == a.Method
	return k.Type == a.Type && k.Curve == a.curve && (k.Algorithm == "" || k.Algorithm == name || isSynonym)
}

func (k *Key) equal(o *Key) bool {
	return k.KeyID == o.KeyID && k.Algorithm == o.Algorithm && k.SignsUntil == o.SignsUntil && k.Until == o.Until &&
		k.sameMaterial(o)
}

func (k *Key) sameMaterial(o *Key) bool {
	key, ok := k.Public.(interface{ Equal(crypto.PublicKey) bool })
	return ok && key.Equal(o.Public)
}

// sharesName reports whether a token can't tell k and o apart by kid and algorithm. Keys
// of different types may share a kid (RFC 7517 section 4.5).
func (k *Key) sharesName(o *Key) bool {
	return k.KeyID == o.KeyID && k.Type == o.Type && k.Curve == o.Curve && (k.KeyID != "" || k.sameMaterial(o))
}

// Set is an immutable set of keys of one issuer.
type Set struct {
	secret.Redacted[*Set]

	Keys    []*Key
	Skipped []Skipped // the published keys that are unusable

	named    map[string][]*Key // the keys that have a kid, by kid
	nameless bool              // the keys came in a format that has no kids, such as PEM
}

// Skipped describes an unusable key in a published set.
type Skipped struct {
	Position int // the key's position in the set, starting at 1
	Reason   string
}

// NewSet returns a Set of keys, or an error if two of them have the same kid.
func NewSet(keys []*Key) (*Set, error) {
	s := newSet(keys)
	for _, named := range s.named {
		if len(named) > 1 {
			return nil, errors.New("two keys have the same kid")
		}
	}
	return s, nil
}

func newSet(keys []*Key) *Set {
	s := &Set{Keys: keys, named: make(map[string][]*Key, len(keys))}
	for _, k := range keys {
		if k.KeyID != "" {
			s.named[k.KeyID] = append(s.named[k.KeyID], k)
		}
	}
	return s
}

// Len returns the number of keys in s.
func (s *Set) Len() int { return len(s.Keys) }

// IgnoresKID reports whether the keys have no kids, so that [Set.Find] accepts a token with any kid.
func (s *Set) IgnoresKID() bool { return s.nameless }

// Equal reports whether s and o hold the same keys in the same order.
func (s *Set) Equal(o *Set) bool {
	return slices.EqualFunc(s.Keys, o.Keys, (*Key).equal) && slices.Equal(s.Skipped, o.Skipped)
}

// Find returns the keys that may have signed a token with the given kid and algorithm, or an error if there are
// none. The caller must not modify the result.
//
// A token with a kid matches only a key with exactly that kid. It does not match a key without a kid, or revoking a
// kid would be ineffective. A token without a kid matches only if exactly one key fits its algorithm. Sets from
// Secrets, ShortSecrets, PublicKeys and ParsePEM have no kids, so for them Find ignores kid and may return several
// keys.
func (s *Set) Find(kid, name string, a *Algorithm) ([]*Key, error) {
	candidates := s.Keys
	if kid != "" && !s.nameless {
		candidates = s.named[kid]
	}
	if len(candidates) == 0 {
		return nil, problem.ErrUnknownKey
	}
	if s.nameless && a.Type == TypeSymmetric {
		return candidates, nil // secrets fit every algorithm that is allowed
	}
	var fitting []*Key
	for i, k := range candidates {
		switch {
		case !k.Fits(name, a):
		case fitting == nil:
			fitting = candidates[i : i+1 : i+1]
		case s.nameless:
			fitting = append(fitting, k)
		case kid == "":
			return nil, problem.ErrUnknownKey
		}
	}
	switch {
	case fitting == nil && kid != "":
		return nil, problem.ErrAlgorithm
	case fitting == nil:
		return nil, problem.ErrUnknownKey
	}
	return fitting, nil
}

const (
	minRSABits = 2048

	// The cost of checking a signature, even a forged one, grows with the square of the modulus length and with the
	// length of the exponent. A 16,384-bit key with a 31-bit exponent costs 47 times as much as a usual 2048-bit key.
	maxRSABits       = 8192
	manyRSABits      = 4096
	maxLargeExponent = 65537 // the largest exponent for keys with more than manyRSABits
)

// CheckPublic returns an error if key is too weak to trust, or has an unsupported type.
func CheckPublic(key crypto.PublicKey) error {
	switch k := key.(type) {
	case *rsa.PublicKey:
		return CheckRSA(k)
	case *ecdsa.PublicKey: // parsing has checked that the point is on the curve
		return nil
	case ed25519.PublicKey:
		return checkEd25519(k)
	default:
		return fmt.Errorf("a %T can't verify signatures", key)
	}
}

// CheckRSA returns an error if k is too weak, or if verifying with it would be too expensive.
func CheckRSA(k *rsa.PublicKey) error {
	switch bits := k.N.BitLen(); {
	case bits < minRSABits:
		return fmt.Errorf("the RSA key has %d bits; at least %d are needed", bits, minRSABits)
	case bits > maxRSABits:
		return fmt.Errorf("the RSA key has %d bits; at most %d are allowed", bits, maxRSABits)
	case bits > manyRSABits && k.E > maxLargeExponent:
		return fmt.Errorf("the RSA exponent of a key of %d bits is %d; beyond %d bits at most %d is allowed",
			bits, k.E, manyRSABits, maxLargeExponent)
	case k.N.Bit(0) == 0:
		return errors.New("the RSA modulus is even")
	case k.E < 3 || k.E%2 == 0:
		return errors.New("the RSA exponent must be odd and at least 3")
	case hasROCAFingerprint(k.N):
		return errors.New("the RSA key was made by a generator with the ROCA weakness (CVE-2017-15361); make a new one")
	}
	return nil
}
