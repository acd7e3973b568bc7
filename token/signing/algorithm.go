package signing

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"

	"rescind/token/jwks"
)

// These are the supported signing algorithms (RFC 7518 section 3.1, RFC 8037).
const (
	ES256 = "ES256" // ECDSA on P-256; the default
	RS256 = "RS256" // RSA with 2048 bits, for verifiers that support nothing else
	EdDSA = "EdDSA" // Ed25519
)

// Algorithms returns the names of the supported signing algorithms.
func Algorithms() []string { return []string{ES256, RS256, EdDSA} }

const rsaBits = 2048

func generatePrivate(algorithm string) (crypto.Signer, error) {
	switch algorithm {
	case "", ES256:
		return ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	case RS256:
		return rsa.GenerateKey(rand.Reader, rsaBits)
	case EdDSA:
		_, private, err := ed25519.GenerateKey(rand.Reader)
		return private, err
	}
	return nil, fmt.Errorf("%.20q is not one of ES256, RS256 and EdDSA", algorithm)
}

var errAlgorithm = errors.New("not a key for ES256 (P-256), RS256 (RSA) or EdDSA (Ed25519)")

// algorithmOf returns the algorithm that a key is for.
func algorithmOf(public crypto.PublicKey) (string, error) {
	switch k := public.(type) {
	case *ecdsa.PublicKey:
		if k.Curve == elliptic.P256() {
			return ES256, nil
		}
	case *rsa.PublicKey:
		return RS256, jwks.CheckRSA(k)
	case ed25519.PublicKey:
		return EdDSA, nil
	}
	return "", errAlgorithm
}

// signature signs input. With a local key the signature is deterministic, as RFC 8725 section 3.2 recommends;
// golang-jwt's ECDSA supports only random nonces. An external signer may not be deterministic.
func (k *Key) signature(input string) ([]byte, error) {
	if k.algorithm == EdDSA {
		sig, err := k.private().Sign(nil, []byte(input), crypto.Hash(0))
		if err == nil && len(sig) != ed25519.SignatureSize {
			err = errors.New("the signer returned no Ed25519 signature")
		}
		return sig, err
	}
	nonces := rand.Reader
	if k.held {
		nonces = nil // crypto/ecdsa then signs by RFC 6979
	}
	sum := sha256.Sum256([]byte(input))
	sig, err := k.private().Sign(nonces, sum[:], crypto.SHA256)
	if err != nil {
		return nil, err
	}
	if public, ok := k.public.(*rsa.PublicKey); ok {
		if len(sig) != public.Size() {
			return nil, errors.New("the signer returned no RSA signature of the length of its key")
		}
		return sig, nil
	}
	return fixedES256(sig)
}

// fixedES256 returns an ASN.1 signature in the form of RFC 7518 section 3.4.
func fixedES256(der []byte) ([]byte, error) {
	var rs struct{ R, S *big.Int }
	if _, err := asn1.Unmarshal(der, &rs); err != nil {
		return nil, err
	}
	if rs.R == nil || rs.S == nil || rs.R.Sign() <= 0 || rs.S.Sign() <= 0 || rs.R.BitLen() > 256 ||
		rs.S.BitLen() > 256 {
		return nil, errors.New("the signer returned no ECDSA signature on P-256")
	}
	sig := make([]byte, 64)
	rs.R.FillBytes(sig[:32])
	rs.S.FillBytes(sig[32:])
	return sig, nil
}
