// Package revoke makes revocations for whoever asks over HTTP: it reads for how many nodes
// the request waits, and answers with the receipt.
//
// It guarantees that the audit log names who asked, from where and by which endpoint, and
// that a 200 or 201 is answered only where as many nodes as were asked for have it on disk.
package revoke

import (
	"net/http"
	"time"

	"rescind"
	"rescind/httpapi/access"
	"rescind/httpapi/wire"
	"rescind/internal/logout"
	"rescind/internal/userfile"
	"rescind/token"
)

// Revoker revokes by the access rules of one listener. Its fields do not change.
type Revoker struct {
	Logout   *logout.Service
	Access   *access.Rules
	Verifier *token.Verifier
}

// Revoke makes the revocation req in the name of whoever sent r. It sets the header
// with the version, so that a client can pass it on to the next node without reading
// the answer.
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

// Asked returns req with what the audit log says of who sent r.
func (v *Revoker) Asked(r *http.Request, req logout.Request) logout.Request {
	req.Caller, req.Remote, req.Endpoint = access.CallerOf(r), v.Access.Remote(r), r.Pattern
	return req
}

// Verify checks the signature and issuer of a token that is to be
// revoked: an access, refresh or one-time token, revoked already or not, save by its key or
// issuer. One that has
// expired here may still pass a verifier whose leeway is larger, and one that is
// meant for another audience passes the verifiers of that.
//
// Verify removes what pasting adds to a token, so never use it to grant access.
func (v *Revoker) Verify(raw string) (*token.Verified, error) {
	raw = userfile.Token(raw)
	return v.Verifier.VerifyToRevoke(raw, token.Inspection{
		AllowExpired: true, Types: []string{token.TypeRefresh, token.TypeOneTime}, AnyAudience: true,
	})
}

// InList returns what is to be revoked before rev, which is about the token v, so
// that a status list that we publish tells of it.
func InList(v *token.Verified, rev rescind.Revocation) []rescind.Revocation {
	if entry, ok := v.Published(rev); ok {
		return []rescind.Revocation{entry}
	}
	return nil
}

// Expired reports whether t can be accepted nowhere any more, whatever leeway
// a verifier has: only then may a revocation be dropped.
func Expired(t *rescind.Token, now time.Time) bool {
	return t.ExpiresAt.Add(rescind.MaxLeeway) <= rescind.MillisOf(now)
}

// Answer answers with the receipt: with the given status, or 202 where
// the acknowledgements are not complete.
//
// Deprecated: Use [Revoker.Serve].
func Answer(w http.ResponseWriter, status int, out logout.Outcome) {
	status = logout.Protocol{Success: status, HasReceipt: true}.Status(out.Confirmed)
	wire.Write(w, status, NewReceipt(out.Receipt, out.Confirmed))
}
