// Package dpop checks DPoP proofs (RFC 9449): the JWTs with which a client shows, in each request, that it holds the
// key to which its token is bound.
//
// [Read] checks a proof against its request, and [Proof.CheckNonce] against the current nonce. A proof is valid only
// once, so the caller must then consume [Proof.Use].
//
// The package must never know a verifier, an issuer's settings or a node. It stores nothing, and is given the time.
package dpop

import (
	"crypto"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/token/internal/jws"
	"rescind/token/internal/names"
	"rescind/token/internal/strict"
	"rescind/token/jwks"
)

const (
	// proofWindow is how long after its iat a DPoP proof may be used. The iat may be up to rescind.MaxClockSkew in the
	// future.
	proofWindow = time.Minute

	// maxProofBytes limits the size of a DPoP proof. A proof with a 4,096-bit RSA key has about 1,600 bytes.
	maxProofBytes = 4 << 10
)

// Request describes the request that a proof must match.
type Request struct {
	Key         string // the thumbprint of the required key; "" accepts any key
	Method      string
	URLs        []*url.URL
	AccessToken string // "" if the request carries none
}

// Proof is a proof that Read has accepted.
type Proof struct {
	key    string // the thumbprint of the key that signed the proof
	id     string
	nonce  string
	issued rescind.Millis
}

// Key returns the thumbprint (RFC 7638) of the key that signed p.
func (p Proof) Key() string { return p.key }

// Use returns the one-time token that stands for p at an issuer. It lasts for as long as any node accepts the iat of p.
func (p Proof) Use(issuer string) rescind.Token {
	return rescind.Token{
		Issuer:    issuer,
		ID:        names.ProofID(p.key, p.id),
		IssuedAt:  p.issued,
		ExpiresAt: p.issued.Add(proofWindow + rescind.MaxClockSkew),
	}
}

// claims holds the payload of a proof.
type claims struct {
	ID          string         `json:"jti"`
	Method      string         `json:"htm"`
	URL         string         `json:"htu"`
	AccessToken string         `json:"ath"`
	IssuedAt    jsontext.Value `json:"iat"`
	Nonce       string         `json:"nonce"`
}

// proofAlgorithms lists the asymmetric algorithms. RFC 9449 section 4.3 allows no others.
var proofAlgorithms = []jose.SignatureAlgorithm{
	jose.ES256, jose.ES384, jose.ES512, jose.EdDSA, jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512,
	"Ed25519",
}

// Read runs the checks of RFC 9449 section 4.3, except those for the nonce and for replay. proofs are the values of the
// header DPoP. The error matches problem.ErrProof. But if the proof's iat is too far from now, and knowsTime reports
// that the clock may be wrong, the error is the refusal for rescind.Unknown.
func Read(proofs []string, want Request, now time.Time, knowsTime func() bool) (Proof, error) {
	if len(proofs) != 1 || len(proofs[0]) > maxProofBytes {
		return Proof{}, refuse("the token needs exactly one DPoP proof")
	}
	key, payload, err := authenticate(proofs[0], want.Key)
	if err != nil {
		return Proof{}, err
	}

	var c claims
	if json.Unmarshal(payload, &c) != nil || c.ID == "" || len(c.ID) > rescind.MaxIDLen {
		return Proof{}, refuse("the claims of the DPoP proof can not be read")
	}
	if err := c.match(want); err != nil {
		return Proof{}, err
	}

	issued, err := strict.ReadNumericDate(jsontext.NewDecoder(strings.NewReader(string(c.IssuedAt))))
	age := now.Sub(issued.Time())
	if err != nil || age > proofWindow || age < -rescind.MaxClockSkew {
		if err == nil && !knowsTime() {
			return Proof{}, problem.RefuseVerdict(rescind.Unknown)
		}
		return Proof{}, refuse("the iat of the DPoP proof is too far from the current time")
	}
	return Proof{key: key, id: c.ID, nonce: c.Nonce, issued: issued}, nil
}

// authenticate checks that the key in the header of raw has signed it, and returns that key's thumbprint. The
// thumbprint must equal wantKey, unless that is empty.
func authenticate(raw, wantKey string) (thumbprint string, payload []byte, err error) {
	signed, err := jose.ParseSignedCompact(raw, proofAlgorithms)
	if err != nil {
		return "", nil, refuse("the DPoP proof is malformed")
	}

	header := signed.Signatures[0].Protected
	typ, _ := header.ExtraHeaders[jose.HeaderType].(string)
	key := header.JSONWebKey
	if names.NormalType(typ) != "dpop+jwt" || key == nil || !key.IsPublic() || jwks.CheckPublic(key.Key) != nil {
		return "", nil, refuse("the DPoP proof has another type, or no acceptable public key")
	}

	sum, err := key.Thumbprint(crypto.SHA256)
	thumbprint = base64.RawURLEncoding.EncodeToString(sum)
	if err != nil || wantKey != "" && thumbprint != wantKey {
		return "", nil, refuse("the DPoP proof is signed by a key that the token is not bound to")
	}

	if payload, err = verifySignature(raw, signed, key); err != nil {
		return "", nil, refuse("the signature of the DPoP proof does not match")
	}
	return thumbprint, payload, nil
}

// match refuses a proof that was made for another request or token.
func (c *claims) match(want Request) error {
	isForURL := func(u *url.URL) bool { return sameResource(c.URL, u) }
	if c.Method != want.Method || !slices.ContainsFunc(want.URLs, isForURL) {
		return refuse("the DPoP proof is for another request")
	}

	sum := sha256.Sum256([]byte(want.AccessToken))
	if want.AccessToken != "" && c.AccessToken != base64.RawURLEncoding.EncodeToString(sum[:]) {
		return refuse("the DPoP proof is for another token")
	}
	return nil
}

// sameResource compares URLs as RFC 9449 section 4.3 requires. It ignores the query and fragment, and applies the RFC
// 3986 normalisations in which clients and proxies differ: letter case, default ports and an empty path.
func sameResource(raw string, asked *url.URL) bool {
	u, err := url.Parse(raw)
	if err != nil || asked == nil || asked.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return false
	}
	if asked.Scheme != "" && !strings.EqualFold(u.Scheme, asked.Scheme) {
		return false
	}
	host := func(h string) string {
		return strings.TrimSuffix(strings.ToLower(h), map[string]string{"https": ":443", "http": ":80"}[u.Scheme])
	}
	path := func(u *url.URL) string {
		if u.Path == "" {
			return "/"
		}
		return u.Path
	}
	return host(u.Host) == host(asked.Host) && path(u) == path(asked) && !slices.Contains([]string{"", "."}, host(u.Host))
}

// verifySignature returns the payload of raw, which was parsed as signed, if key has signed it.
func verifySignature(raw string, signed *jose.JSONWebSignature, key *jose.JSONWebKey) ([]byte, error) {
	name := signed.Signatures[0].Protected.Algorithm
	if name != "Ed25519" { // go-jose does not know this name.
		return signed.Verify(key)
	}

	c, err := jws.Split(raw, maxProofBytes)
	if err != nil {
		return nil, err
	}
	if _, err := jws.ParseHeader(c.Header, names.DefaultMaxDepth); err != nil { // It refuses critical extensions.
		return nil, err
	}
	return c.Payload, jwks.Algorithms[name].Method.Verify(c.SigningInput, c.Signature, key.Key)
}

func refuse(reason string) error { return problem.Refuse(problem.ErrProof, "holder", reason) }
