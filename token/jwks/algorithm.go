package jwks

import (
	"crypto/rsa"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"
)

// Algorithm describes a signature algorithm and the type of key that it requires.
type Algorithm struct {
	Method jwt.SigningMethod
	Type   string // as in a JWK: RSA, EC, OKP, oct
	curve  string // as in a JWK, for EC and OKP
	secret int    // for oct, the minimum length of a secret in bytes (RFC 7518 section 3.2)
}

// Algorithms maps the names of the supported algorithms (RFC 7518 section 3.1, RFC 8037) to their descriptions. It
// does not include "none".
var Algorithms = map[string]*Algorithm{
	"RS256": {Method: jwt.SigningMethodRS256, Type: "RSA"},
	"RS384": {Method: jwt.SigningMethodRS384, Type: "RSA"},
	"RS512": {Method: jwt.SigningMethodRS512, Type: "RSA"},
	"PS256": {Method: exactSalt(jwt.SigningMethodPS256), Type: "RSA"},
	"PS384": {Method: exactSalt(jwt.SigningMethodPS384), Type: "RSA"},
	"PS512": {Method: exactSalt(jwt.SigningMethodPS512), Type: "RSA"},
	"ES256": {Method: jwt.SigningMethodES256, Type: "EC", curve: "P-256"},
	"ES384": {Method: jwt.SigningMethodES384, Type: "EC", curve: "P-384"},
	"ES512": {Method: jwt.SigningMethodES512, Type: "EC", curve: "P-521"},
	"EdDSA": {Method: jwt.SigningMethodEdDSA, Type: "OKP", curve: "Ed25519"},
	"HS256": {Method: jwt.SigningMethodHS256, Type: "oct", secret: 32},
	"HS384": {Method: jwt.SigningMethodHS384, Type: "oct", secret: 48},
	"HS512": {Method: jwt.SigningMethodHS512, Type: "oct", secret: 64},

	"Ed25519": {Method: jwt.SigningMethodEdDSA, Type: "OKP", curve: "Ed25519"}, // the name of RFC 9864 for EdDSA
}

// exactSalt returns a copy of m that requires the salt to be as long as the hash, as RFC 7518 section 3.5 demands.
// golang-jwt accepts any length when it verifies.
func exactSalt(m *jwt.SigningMethodRSAPSS) *jwt.SigningMethodRSAPSS {
	return &jwt.SigningMethodRSAPSS{
		SigningMethodRSA: m.SigningMethodRSA,
		Options:          m.Options,
		VerifyOptions:    &rsa.PSSOptions{SaltLength: rsa.PSSSaltLengthEqualsHash, Hash: m.Hash},
	}
}

// AllowList returns the entries of Algorithms for the given names. It returns an error if names is empty or has an
// unsupported algorithm. Either of the names EdDSA and Ed25519 allows both.
func AllowList(names []string) (map[string]*Algorithm, error) {
	if len(names) == 0 {
		return nil, fmt.Errorf("algorithms is empty; name the algorithms that the issuer signs with, e.g. ES256")
	}
	allowed := make(map[string]*Algorithm, len(names))
	for _, name := range names {
		a, ok := Algorithms[name]
		switch {
		case strings.EqualFold(name, "none"):
			return nil, fmt.Errorf("algorithms: none is not a signature and is never allowed")
		case !ok:
			return nil, fmt.Errorf("algorithms: %.20q is not supported; use RS, PS, ES or HS with 256, "+
				"384 or 512, or EdDSA", name)
		}
		for synonym, other := range Algorithms {
			if other.Method == a.Method {
				allowed[synonym] = other
			}
		}
	}
	return allowed, nil
}

// Asymmetric returns the sorted names of the Algorithms that use public keys.
func Asymmetric() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(Algorithms)), func(name string) bool {
		return Algorithms[name].Type == TypeSymmetric
	})
}
