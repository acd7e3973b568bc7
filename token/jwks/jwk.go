package jwks

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/json/v2"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/go-jose/go-jose/v4"

	"rescind/internal/base/secret"
	"rescind/token/internal/strict"
)

// These are values of a JWK's use and kty members (RFC 7517 section 4.2, RFC 7518 section 6.1).
const (
	UseSignature  = "sig"
	UseEncryption = "enc"

	typeEC        = "EC"
	typeRSA       = "RSA"
	typeOKP       = "OKP" // RFC 8037
	TypeSymmetric = "oct"
)

// JWK is the JSON form of a public or private key (RFC 7517 section 4). It omits the certificate members, such as
// x5c, which this package ignores.
type JWK struct {
	secret.Unprinted[*JWK] `json:"-"`

	Type       string   `json:"kty,omitzero"`
	Use        string   `json:"use,omitzero"`
	Operations []string `json:"key_ops,omitempty"`
	Algorithm  string   `json:"alg,omitzero"`
	KeyID      string   `json:"kid,omitzero"`
	Curve      string   `json:"crv,omitzero"`
	X          string   `json:"x,omitzero"`
	Y          string   `json:"y,omitzero"`
	N          string   `json:"n,omitzero"`
	E          string   `json:"e,omitzero"`
	D          string   `json:"d,omitzero"`
	P          string   `json:"p,omitzero"`
	Q          string   `json:"q,omitzero"`
	DP         string   `json:"dp,omitzero"`
	DQ         string   `json:"dq,omitzero"`
	QI         string   `json:"qi,omitzero"`
	K          string   `json:"k,omitzero"`
}

// Of converts key to a JWK. The key may be a public or private RSA, ECDSA or Ed25519 key, or a []byte secret.
func Of(key any, kid string) (m JWK, err error) {
	raw, err := (jose.JSONWebKey{Key: key, KeyID: kid}).MarshalJSON()
	if err == nil {
		err = json.Unmarshal(raw, &m)
	}
	if err != nil {
		return JWK{}, fmt.Errorf("writing a key as a JWK: %w", err)
	}
	return m, nil
}

// Private returns the private or symmetric key as the standard library's type for it. Errors contain no key
// material. Private does not check that the private and public parts match; see [HalvesMatch].
func (m JWK) Private() (any, error) {
	if m.D == "" && m.K == "" {
		return nil, errors.New("it has no private part")
	}
	if err := m.checkCurve(); err != nil {
		return nil, err
	}
	m.Use, m.Operations, m.Algorithm = "", nil, ""
	raw, err := json.Marshal(m)
	if err != nil {
		return nil, errMaterial
	}
	var k jose.JSONWebKey
	if k.UnmarshalJSON(raw) != nil || !k.Valid() {
		return nil, errMaterial
	}
	return k.Key, nil
}

// publicKey returns the public key as the standard library's type for it. Unlike go-jose, it accepts keys of any size,
// so that [CheckPublic] can report precisely what is wrong with a key.
func (m JWK) publicKey() (any, error) {
	if err := m.checkCurve(); err != nil {
		return nil, err
	}
	var b [4][]byte
	for i, s := range []string{m.X, m.Y, m.N, m.E} {
		b[i], _ = strict.DecodeSegment(s) // checkMembers has refused non-canonical encodings
	}
	x, y, n, e := b[0], b[1], b[2], b[3]
	switch curve := curves[m.Curve]; {
	case m.Type == typeRSA && len(n) > 0 && len(e) > 0 && len(e) <= 4:
		return &rsa.PublicKey{N: new(big.Int).SetBytes(n), E: int(new(big.Int).SetBytes(e).Int64())}, nil
	case m.Type == typeEC && curve != nil:
		if k, err := ecdsa.ParseUncompressedPublicKey(curve, slices.Concat([]byte{4}, x, y)); err == nil {
			return k, nil
		}
	case m.Type == typeOKP && len(x) == ed25519.PublicKeySize:
		return ed25519.PublicKey(x), nil
	}
	return nil, errMaterial
}

// checkCurve refuses a key on a curve that no algorithm here uses. It quotes only registered names, because any other
// text may be a secret.
func (m JWK) checkCurve() error {
	switch {
	case m.Curve == "" || coordinateBytes[m.Curve] > 0 || m.Type != typeEC && m.Type != typeOKP:
		return nil
	case slices.Contains([]string{"X25519", "X448", "Ed448", "secp256k1"}, m.Curve):
		return unsupportedCurve(m.Curve)
	}
	return unsupportedCurve("in crv")
}

func unsupportedCurve(name string) error {
	return fmt.Errorf("the curve %s is not supported; use RSA, P-256, P-384 or P-521, or Ed25519 for signatures", name)
}

var curves = map[string]elliptic.Curve{"P-256": elliptic.P256(), "P-384": elliptic.P384(), "P-521": elliptic.P521()}

var errMaterial = errors.New("the key material is malformed, or the point is not on the curve")
