// Package revoke connects the HTTP endpoints that revoke to the logout, which package internal/logout implements.
//
// This package is not for applications, which use [rescind/guard].
//
// The audit log always records the caller, the caller's address and the endpoint. The status is 200 or 201 only if
// the revocation is on disk on as many nodes as the caller asked for.
package revoke

import (
	"net/http"
	"time"

	"rescind"
	"rescind/internal/base/userfile"
	"rescind/internal/logout"
	"rescind/internal/server/access"
	"rescind/internal/server/wire"
	"rescind/token"
)

type (
	// Receipt is the JSON form of a [rescind.Receipt].
	Receipt = logout.Receipt

	// Acknowledgement reports how many milliseconds a node took to acknowledge the revocation.
	Acknowledgement = logout.Acknowledgement
)

// NewReceipt converts a receipt to its JSON form. confirmed says that as many nodes as requested have acknowledged.
func NewReceipt(r rescind.Receipt, confirmed bool) Receipt { return logout.NewReceipt(r, confirmed) }

// MaxWait, one minute, is the maximum of the parameter ?timeout=.
const MaxWait = logout.MaxWait

// Confirmation parses ?ack= and ?timeout=, and refuses other parameters with a *rescind.InvalidError. An omitted
// parameter yields the zero value.
func Confirmation(r *http.Request) (ack rescind.Ack, timeout time.Duration, err error) {
	return logout.Confirmation(r)
}

// ParseWait parses a duration such as 500ms, or a plain number of seconds.
func ParseWait(s string) (time.Duration, error) { return logout.ParseWait(s) }

// Revoker makes revocations under the access rules of one listener. Its fields must not change once it is in use.
type Revoker struct {
	Logout   *logout.Service
	Access   *access.Rules
	Verifier *token.Verifier
}

// Revoke carries out req on behalf of the sender of r. It sets the version header of the response, so that a client
// can pass the version to the next node without parsing the body.
func (v *Revoker) Revoke(w http.ResponseWriter, r *http.Request, req logout.Request) (logout.Outcome, error) {
	out, err := v.Logout.Revoke(r.Context(), v.Asked(r, req))
	if out.Version != "" {
		w.Header().Set(token.VersionHeader, out.Version)
	}
	return out, err
}

// Serve carries out req and answers r as req.Protocol defines. If it returns an error, it has written no answer.
func (v *Revoker) Serve(w http.ResponseWriter, r *http.Request, req logout.Request) error {
	out, err := v.Revoke(w, r, req)
	switch {
	case err != nil:
		return err
	case out.HasReceipt:
		receipt := NewReceipt(out.Receipt, out.Confirmed)
		if req.Action == logout.Suspend {
			receipt.Until = receipt.IssuedBefore
		}
		wire.Write(w, out.Status, receipt)
	default:
		w.WriteHeader(out.Status)
	}
	return nil
}

// Asked returns a copy of req with the details of r's sender filled in, for the audit log.
func (v *Revoker) Asked(r *http.Request, req logout.Request) logout.Request {
	req.Caller, req.Remote, req.Endpoint = access.CallerOf(r), v.Access.Remote(r), r.Pattern
	return req
}

// Verify checks the signature and issuer of an access, refresh or one-time token that is to be revoked. It accepts
// a revoked token, unless the signing key or the issuer is revoked. It also accepts an expired token and one for
// another audience, because other verifiers may still accept them.
//
// Verify strips the characters that pasting adds around a token. Never use it to grant access.
func (v *Revoker) Verify(raw string) (*token.Verified, error) {
	raw = userfile.Token(raw)
	return v.Verifier.VerifyToRevoke(raw, token.Inspection{
		AllowExpired: true, Types: []string{token.TypeRefresh, token.TypeOneTime}, AnyAudience: true,
	})
}
