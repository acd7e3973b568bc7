package token

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"net/http"
	"net/url"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"rescind/token/internal/strict"
)

// What is done with tokens that are bound to a key of their holder, by the claim cnf (RFC 7800).
const (
	// BoundRefuse refuses them: whoever stole one could use it otherwise.
	BoundRefuse = "refuse"

	// BoundCheck accepts them with what they are bound to: a DPoP proof (RFC 9449) or a
	// client certificate (RFC 8705). See VerifyHeld.
	BoundCheck = "check"

	// BoundIgnore accepts them as if they were not bound: somebody else checks, or nobody.
	BoundIgnore = "ignore"
)

// Holder is what a request shows of who sends it, beside the token. The zero value shows nothing.
type Holder struct {
	// Scheme is that of the Authorization header: Bearer or DPoP, in any case, or "" where the
	// token came by another way.
	Scheme string

	// Proofs are the values of the header DPoP.
	Proofs []string

	// Method and URL are those of the request as the client sent it: what a proof is for.
	// Query and fragment of URL don't count. Without a scheme it stands for http and https.
	Method string
	URL    *url.URL

	// Certificate is what the client has shown in its TLS handshake, in DER, or nil.
	Certificate []byte

	// Elsewhere leaves the check to who asks, as introspection does: resource servers have
	// the proof, and the node has not.
	Elsewhere bool
}

// HolderOf returns what r shows of who sends it. Behind a proxy that ends TLS or changes the
// path, proofs are for another URL than r's, and the certificate is the proxy's.
func HolderOf(r *http.Request) Holder {
	scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return Holder{
		Scheme:      scheme,
		Proofs:      r.Header["Dpop"],
		Method:      r.Method,
		URL:         &url.URL{Host: r.Host, Path: r.URL.Path, RawPath: r.URL.RawPath},
		Certificate: shownIn(r.TLS),
	}
}

func shownIn(s *tls.ConnectionState) []byte {
	if s == nil || len(s.PeerCertificates) == 0 {
		return nil
	}
	return s.PeerCertificates[0].Raw
}

// confirmation is what a token is bound to: the members of its claim cnf.
type confirmation struct {
	Key         string `json:"jkt"`      // thumbprint of a public key (RFC 7638)
	Certificate string `json:"x5t#S256"` // thumbprint of a certificate

	// Others are ways to bind a token that are not known here, such as jwk of RFC 7800.
	Others jsontext.Value `json:",embed"`
}

// readConfirmation returns nil for a token that is not bound.
func readConfirmation(dec *jsontext.Decoder) (*confirmation, error) {
	if dec.PeekKind() == 'n' {
		return nil, strict.Skip(dec) // as if it were not there
	}
	raw, err := dec.ReadValue()
	if err != nil {
		return nil, strict.ErrJSON
	}
	c := new(confirmation)
	if json.Unmarshal(raw, c) != nil {
		return new(confirmation), nil // nothing can prove to be what it names
	}
	return c, nil
}

// needsProof reports whether the token is bound to a key.
func (c *confirmation) needsProof() bool { return c != nil && c.Key != "" }

// NeedsProof reports whether the token is bound to a key that only a DPoP proof can show.
func (v *Verified) NeedsProof() bool { return v.confirmation.needsProof() }

// BoundKey returns the thumbprint (RFC 7638) of that key, or "".
func (v *Verified) BoundKey() string {
	if v.confirmation == nil {
		return ""
	}
	return v.confirmation.Key
}

// VerifyHeld is VerifyFresh for a token that may be bound to a key of its holder, by the
// settings of its issuer: TrustedIssuer.SenderConstrained. A DPoP proof counts once in the
// whole cluster, which costs a write: two nodes accept it only while neither has heard of the
// other's use. The error is ErrHolder where bindings aren't checked, and ErrProof where the
// holder has not proven to be who the token was issued to.
func (v *Verifier) VerifyHeld(ctx context.Context, raw string, f Freshness, h Holder) (*Verified, error) {
	return v.verifyHeld(ctx, raw, f, h, rules{})
}

func (v *Verifier) verifyHeld(ctx context.Context, raw string, f Freshness, h Holder, r rules) (*Verified, error) {
	r.held, r.anyHolder = true, h.Elsewhere
	verified, err := v.verifyFresh(ctx, raw, f, r)
	if err != nil || h.Elsewhere {
		return verified, err
	}
	if err := v.checkHolder(ctx, raw, verified, h); err != nil {
		return nil, err
	}
	return verified, nil
}

func refuseHolder(reason string) error { return refuse(ErrHolder, "holder", reason) }

func refuseProof(reason string) error { return refuse(ErrProof, "holder", reason) }

// judgeHolder refuses a bound token where nobody is going to check what it is bound to.
func (a *authentic) judgeHolder(r rules) error {
	switch {
	case a.confirmation == nil || r.anyHolder || a.issuer.SenderConstrained == BoundIgnore:
		return nil
	case a.issuer.SenderConstrained != BoundCheck:
		return refuseHolder("the token is bound to a key of its holder, and that is not checked for its issuer")
	case !r.held:
		return refuseHolder("the token is bound to a key of its holder, and that is not checked here")
	}
	return nil
}

// checkHolder decides about a token that judgeHolder has let pass.
func (v *Verifier) checkHolder(ctx context.Context, raw string, t *Verified, h Holder) error {
	c, asDPoP := t.confirmation, strings.EqualFold(h.Scheme, "DPoP")
	switch {
	case t.holderIgnored:
		return nil
	case asDPoP && !c.needsProof():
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
	_, err := v.verifyProof(ctx, h.Proofs, expectedProof{
		issuer: t.Token.Issuer, key: c.Key, method: h.Method, urls: []*url.URL{h.URL},
		accessToken: raw, nonce: t.needsNonce,
	})
	return err
}

func isThumbprint(want string, certificate []byte) bool {
	sum := sha256.Sum256(certificate)
	return certificate != nil && base64.RawURLEncoding.EncodeToString(sum[:]) == want
}
