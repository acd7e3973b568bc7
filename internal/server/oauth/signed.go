package oauth

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"rescind/internal/server/wire"
)

// typeSigned is the typ of a signed answer's JWT. With the prefix "application/", it is also the answer's media type
// (RFC 9701 section 5).
const typeSigned = "token-introspection+jwt"

// signedAnswer holds the claims of a signed answer. No claim of the token appears at the top level, so that the answer
// cannot be mistaken for the token.
type signedAnswer struct {
	Iss    string `json:"iss"`
	Aud    string `json:"aud"`
	Iat    int64  `json:"iat"`
	Answer any    `json:"token_introspection"`
}

// answerFunc answers caller with an introspection.
type answerFunc func(w http.ResponseWriter, caller string, answer any) error

var errNotSigned = errors.New("this node does not sign its responses; accept application/json instead")

// answerFormat returns how the answer to r is to be written: signed if Accept
// names that, else as JSON.
func (e *Endpoints) answerFormat(r *http.Request) (answerFunc, error) {
	accept := r.Header.Values("Accept")
	signed := wire.Accepts(accept, "application/"+typeSigned)
	switch {
	case signed && e.Signer != nil:
		return e.answerSigned, nil
	case !signed || wire.Accepts(accept, "application/json") || wire.Accepts(accept, "application/*") ||
		wire.Accepts(accept, "*/*"):
		return answerPlain, nil
	}
	return nil, errNotSigned
}

func answerPlain(w http.ResponseWriter, _ string, answer any) error {
	wire.Write(w, http.StatusOK, answer)
	return nil
}

func (e *Endpoints) answerSigned(w http.ResponseWriter, caller string, answer any) error {
	raw, err := e.Signer.SignJWT(typeSigned, signedAnswer{e.Name, caller, time.Now().Unix(), answer})
	if err != nil {
		return err
	}
	h := w.Header()
	h.Set("Content-Type", "application/"+typeSigned)
	h.Set("Content-Length", strconv.Itoa(len(raw)))
	w.Write([]byte(raw)) // a client that has gone away needs no answer
	return nil
}
