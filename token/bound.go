package token

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"net/http"
	"net/url"
	"strings"

	"rescind/internal/base/secret"
	"rescind/token/internal/dpop"
)

// These are the values of TrustedIssuer.SenderConstrained. They select how to treat tokens that the cnf claim (RFC
// 7800) binds to a key of their holder.
const (
	// BoundRefuse rejects bound tokens, because a stolen token would work if its binding were not checked.
	BoundRefuse = "refuse"

	// BoundCheck accepts a bound token together with a matching DPoP proof (RFC 9449) or client certificate (RFC
	// 8705). See [Verifier.VerifyHeld].
	BoundCheck = "check"

	// BoundIgnore accepts bound tokens without checking the binding. Use it if another component checks it.
	BoundIgnore = "ignore"
)

// Holder is the evidence, apart from the token, that a request gives of its sender. The zero value has none.
type Holder struct {
	secret.Redacted[*Holder]

	// Scheme is the scheme of the Authorization header: Bearer or DPoP, in any letter case. It is "" if the token
	// came from elsewhere.
	Scheme string

	// Proofs are the values of the header DPoP.
	Proofs []string

	// Method and URL describe the request as the client sent it, and must match the proof. The query and fragment
	// of URL are ignored. A URL without a scheme matches both http and https.
	Method string
	URL    *url.URL

	// Certificate is the client's TLS certificate in DER form, or nil.
	Certificate []byte

	// Elsewhere skips the check of the binding because another party does it. In token introspection, for example,
	// the resource server has the proof and the node does not.
	Elsewhere bool
}

// holderOf returns the Holder for r. It looks for a proof only with the scheme DPoP, without which none counts.
func holderOf(r *http.Request) Holder {
	h := Holder{Method: r.Method, Certificate: peerCertificate(r.TLS)}
	if values := r.Header["Authorization"]; len(values) > 0 {
		h.Scheme, _, _ = strings.Cut(values[0], " ")
	}
	if h.isDPoP() {
		h.Proofs = r.Header["Dpop"]
		h.URL = targetOf(r)
	}
	return h
}

func (h *Holder) isDPoP() bool { return strings.EqualFold(h.Scheme, "DPoP") }

func targetOf(r *http.Request) *url.URL {
	return &url.URL{Host: r.Host, Path: r.URL.Path, RawPath: r.URL.RawPath}
}

func peerCertificate(s *tls.ConnectionState) []byte {
	if s == nil || len(s.PeerCertificates) == 0 {
		return nil
	}
	return s.PeerCertificates[0].Raw
}

// NeedsProof reports whether the token is bound to a key and so requires a DPoP proof.
func (v *Verified) NeedsProof() bool { return v.BoundKey() != "" }

// BoundKey returns the thumbprint (RFC 7638) of the key to which the token is bound, or "".
func (v *Verified) BoundKey() string {
	if v.confirmation == nil {
		return ""
	}
	return v.confirmation.Key
}

// VerifyHeld is like VerifyFresh, but also checks a token's binding to its holder, according to
// TrustedIssuer.SenderConstrained. The error is ErrHolder if the token is bound and its issuer's bindings are not
// checked, and ErrProof if h does not prove possession of the key.
//
// Each DPoP proof is valid once in the whole cluster, which costs one write. Two nodes can both accept a proof only
// before either has learned of the other's use.
func (v *Verifier) VerifyHeld(ctx context.Context, raw string, f Freshness, h Holder) (*Verified, error) {
	return v.verifyHeld(ctx, raw, f, h, forRequest)
}

func (v *Verifier) verifyHeld(ctx context.Context, raw string, f Freshness, h Holder, p purpose) (*Verified, error) {
	if h.Elsewhere {
		return v.verifyFresh(ctx, raw, f, verifyOptions{purpose: p, binding: bindingElsewhere})
	}

	verified, err := v.verifyFresh(ctx, raw, f, verifyOptions{purpose: p, binding: bindingNext})
	if err != nil {
		return nil, err
	}
	if err := v.checkHolder(ctx, raw, verified, &h); err != nil {
		return nil, err
	}
	return verified, nil
}

func refuseHolder(reason string) error { return refuse(ErrHolder, "holder", reason) }

func refuseProof(reason string) error { return refuse(ErrProof, "holder", reason) }

// checkBindingPolicy rejects a bound token if its binding is required but will not be checked.
func (a *signedToken) checkBindingPolicy(r *verifyOptions) error {
	switch {
	case a.confirmation == nil, a.issuer.SenderConstrained == BoundIgnore:
		return nil
	case r.purpose.rules().ignoresBinding, r.binding == bindingElsewhere:
		return nil
	case a.issuer.SenderConstrained != BoundCheck:
		return refuseHolder("the token is bound to a key of its holder, and that is not checked for its issuer")
	case r.binding == bindingUnchecked:
		return refuseHolder("the token is bound to a key of its holder, and that is not checked here")
	}
	return nil
}

// checkHolder verifies the binding of a token that has passed checkBindingPolicy.
func (v *Verifier) checkHolder(ctx context.Context, raw string, t *Verified, h *Holder) error {
	c, asDPoP := t.confirmation, h.isDPoP()
	switch {
	case t.issuer.SenderConstrained == BoundIgnore:
		return nil
	case asDPoP && !t.NeedsProof():
		return refuseProof("the token is not bound to a key: send it as Authorization: Bearer")
	case c == nil:
		return nil
	case c.Key != "" && !asDPoP:
		return refuseProof("the token is bound to a key: send it as Authorization: DPoP, with a proof")
	case c.Key == "" && c.Certificate == "" || len(c.Others) > 0 && string(c.Others) != "{}":
		return refuseProof("the token is bound in a way that is not known here")
	case c.Certificate != "" && !isThumbprint(c.Certificate, h.Certificate):
		return refuseProof("the token is bound to another client certificate")
	case c.Key == "":
		return nil
	}
	request := dpop.Request{Key: c.Key, Method: h.Method, URLs: []*url.URL{h.URL}, AccessToken: raw}
	expected := expectedProof{request: request, issuer: t.Token.Issuer, nonce: t.issuer.DPoPNonce}
	_, err := v.verifyProof(ctx, h.Proofs, expected)
	return err
}

func isThumbprint(want string, certificate []byte) bool {
	sum := sha256.Sum256(certificate)
	return certificate != nil && base64.RawURLEncoding.EncodeToString(sum[:]) == want
}
