package token

import (
	"context"
	"crypto"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"rescind"
	"rescind/internal/base/secret"
	"rescind/internal/protocol/nodeapi"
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

// TokenRequest holds the DPoP evidence from a request to a token endpoint (RFC 9449 section 5). The zero value has
// none.
type TokenRequest struct {
	secret.Redacted[TokenRequest]

	Proofs []string // the values of the header DPoP
	URLs   []string // the endpoint's public URLs; the proof must be for a POST to one of them
}

// VerifyProof verifies the DPoP proof of a request for tokens from issuer, marks the proof as used in the cluster,
// and returns the thumbprint of its key. If key is not empty, the thumbprint must equal it. The error is ErrProof,
// or the reason why the node could not record the use. VerifyProof is safe for concurrent use.
func (v *Verifier) VerifyProof(ctx context.Context, issuer, key string, r TokenRequest) (string, error) {
	want := expectedProof{issuer: issuer, key: key, method: http.MethodPost}
	if t := v.trust.Load().issuers[issuer]; t != nil {
		want.nonce = t.DPoPNonce
	}
	for _, raw := range r.URLs {
		if u, err := url.Parse(raw); err == nil {
			want.urls = append(want.urls, u)
		}
	}
	return v.verifyProof(ctx, r.Proofs, want)
}

// expectedProof describes the request that a DPoP proof must match.
type expectedProof struct {
	issuer      string
	key         string // the thumbprint of the required key; "" accepts any key
	method      string
	urls        []*url.URL
	accessToken string // "" if the request carries none
	nonce       bool
}

func (v *Verifier) verifyProof(ctx context.Context, proofs []string, want expectedProof) (key string, err error) {
	p, err := v.readProof(proofs, want)
	if err == nil && want.nonce {
		err = v.checkNonce(p)
	}
	if err == nil {
		err = v.useProof(ctx, want.issuer, p)
	}
	if err != nil {
		return "", err
	}
	return p.key, nil
}

// proof is a DPoP proof: a JWT that the client signs for each request.
type proof struct {
	ID          string         `json:"jti"`
	Method      string         `json:"htm"`
	URL         string         `json:"htu"`
	AccessToken string         `json:"ath"`
	IssuedAt    jsontext.Value `json:"iat"`
	Nonce       string         `json:"nonce"`

	issued rescind.Millis
	key    string // the thumbprint of the key that signed the proof
}

// proofAlgorithms lists the asymmetric algorithms. RFC 9449 section 4.3 allows no others.
var proofAlgorithms = []jose.SignatureAlgorithm{
	jose.ES256, jose.ES384, jose.ES512, jose.EdDSA, jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512,
	"Ed25519",
}

// readProof runs the checks of RFC 9449 section 4.3, except those for the nonce and for replay.
func (v *Verifier) readProof(proofs []string, want expectedProof) (p proof, err error) {
	if len(proofs) != 1 || len(proofs[0]) > maxProofBytes {
		return p, refuseProof("the token needs exactly one DPoP proof")
	}
	signed, err := jose.ParseSignedCompact(proofs[0], proofAlgorithms)
	if err != nil {
		return p, refuseProof("the DPoP proof is malformed")
	}
	header := signed.Signatures[0].Protected
	typ, _ := header.ExtraHeaders[jose.HeaderType].(string)
	key := header.JSONWebKey
	if names.NormalType(typ) != "dpop+jwt" || key == nil || !key.IsPublic() || jwks.CheckPublic(key.Key) != nil {
		return p, refuseProof("the DPoP proof has another type, or no acceptable public key")
	}
	thumbprint, err := key.Thumbprint(crypto.SHA256)
	p.key = base64.RawURLEncoding.EncodeToString(thumbprint)
	if err != nil || want.key != "" && p.key != want.key {
		return p, refuseProof("the DPoP proof is signed by a key that the token is not bound to")
	}
	payload, err := verifyProofSignature(proofs[0], signed, key)
	if err != nil {
		return p, refuseProof("the signature of the DPoP proof does not match")
	}
	if json.Unmarshal(payload, &p) != nil || p.ID == "" || len(p.ID) > rescind.MaxIDLen {
		return p, refuseProof("the claims of the DPoP proof can not be read")
	}
	if p.Method != want.method ||
		!slices.ContainsFunc(want.urls, func(u *url.URL) bool { return sameResource(p.URL, u) }) {
		return p, refuseProof("the DPoP proof is for another request")
	}
	sum := sha256.Sum256([]byte(want.accessToken))
	if want.accessToken != "" && p.AccessToken != base64.RawURLEncoding.EncodeToString(sum[:]) {
		return p, refuseProof("the DPoP proof is for another token")
	}
	p.issued, err = strict.ReadNumericDate(jsontext.NewDecoder(strings.NewReader(string(p.IssuedAt))))
	age := v.config.Now().Sub(p.issued.Time())
	if err != nil || age > proofWindow || age < -rescind.MaxClockSkew {
		if err == nil && !v.node.KnowsTime() {
			return p, VerdictError(rescind.Unknown)
		}
		return p, refuseProof("the iat of the DPoP proof is too far from the current time")
	}
	return p, nil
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

// useProof consumes a proof in the cluster, so that it cannot be replayed for as long as its iat is acceptable.
func (v *Verifier) useProof(ctx context.Context, issuer string, p proof) error {
	if !v.node.Has(nodeapi.HasConsume) {
		return fmt.Errorf("token: DPoP replay protection needs a Checker that implements Consumer")
	}
	err := v.node.Consume(ctx, rescind.Token{
		Issuer:    issuer,
		ID:        names.ProofID(p.key, p.ID),
		IssuedAt:  p.issued,
		ExpiresAt: p.issued.Add(proofWindow + rescind.MaxClockSkew),
	}, rescind.Available)
	if errors.Is(err, rescind.ErrConsumed) || errors.Is(err, rescind.ErrRevoked) {
		return refuseProof("the DPoP proof has been used before")
	}
	if errors.Is(err, rescind.ErrPredated) { // The token may be good, so the client needs no new login.
		return refuseProof("the DPoP proof is older than the revocation list and may have been used; send a new proof")
	}
	return err
}

// noncePeriod is how often the nonce changes. The previous and the next nonce are accepted too, because clocks differ.
const noncePeriod = 5 * time.Minute

// checkNonce returns a NonceError (RFC 9449 section 9) unless p has a current nonce. Nonces are derived from the time,
// so every node accepts those of the other nodes without storing any.
func (v *Verifier) checkNonce(p proof) error {
	nonce := func(at time.Time) string {
		digest := v.node.Digest(rescind.Key{
			Scope: rescind.ScopeJTI, Issuer: "urn:rescind:dpop-nonce",
			ID: fmt.Sprint(p.key, " ", at.Truncate(noncePeriod).Unix()),
		})
		sum := sha256.Sum256([]byte(digest.String()))
		return base64.RawURLEncoding.EncodeToString(sum[:16])
	}
	now := v.config.Now()
	for _, off := range []time.Duration{0, -noncePeriod, noncePeriod} {
		if subtle.ConstantTimeCompare([]byte(p.Nonce), []byte(nonce(now.Add(off)))) == 1 {
			return nil
		}
	}
	return refuse(&NonceError{Nonce: nonce(now)}, "holder", "the DPoP proof needs the nonce of the header DPoP-Nonce")
}

// verifyProofSignature returns the payload of raw, which was parsed as signed, if key has signed it.
func verifyProofSignature(raw string, signed *jose.JSONWebSignature, key *jose.JSONWebKey) ([]byte, error) {
	name := signed.Signatures[0].Protected.Algorithm
	if name != "Ed25519" { // go-jose does not know this name.
		return signed.Verify(key)
	}

	c, err := jws.Split(raw, maxProofBytes)
	if err != nil {
		return nil, err
	}
	if _, err := jws.ParseHeader(c.Header, defaultMaxDepth); err != nil { // parseHeader refuses critical extensions.
		return nil, err
	}
	return c.Payload, jwks.Algorithms[name].Method.Verify(c.SigningInput, c.Signature, key.Key)
}
