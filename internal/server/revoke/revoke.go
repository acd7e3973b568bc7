// Package revoke connects the HTTP endpoints that revoke to the logout, which package internal/logout implements.
//
// An endpoint embeds a [Revoker]. It finds what to end, with [Revoker.Verify] if a token names that, and then calls:
//
//	return e.Serve(w, r, what, e.SenderOf(r, logout.Administrator), wait)
//
// The audit log always records the caller, the caller's address and the endpoint. The status is 200 or 201 only if
// as many nodes as the caller asked for have confirmed the revocation. Nodes without a store hold it only in memory.
package revoke

import (
	"cmp"
	"net/http"

	"rescind/internal/base/userfile"
	"rescind/internal/logout"
	"rescind/internal/server/access"
	"rescind/internal/server/wire"
	"rescind/token"
)

// Revoker makes revocations under the access rules of one listener. Its fields must not change once it is in use.
type Revoker struct {
	Logout   *logout.Service
	Access   *access.Rules
	Verifier *token.Verifier
}

// Serve carries out a logout, and answers as from.Protocol defines. If it returns an error, it has written no answer.
func (v *Revoker) Serve(
	w http.ResponseWriter, r *http.Request, what logout.Target, from logout.Sender, wait logout.Wait,
) error {
	if what.ByName {
		if err := cmp.Or(v.CheckName(r, "iss", what.Issuer), v.CheckName(r, "id", what.ID)); err != nil {
			return err
		}
	}

	out, err := v.Logout.Revoke(r.Context(), what, from, wait)
	out.SetVersion(w)
	switch {
	case err != nil:
		return err
	case out.HasReceipt:
		receipt := logout.NewReceipt(out.Receipt, out.Confirmed)
		if what.Action == logout.Suspend {
			receipt.Until = receipt.IssuedBefore
		}
		wire.Write(w, out.Status, receipt)
	default:
		w.WriteHeader(out.Status)
	}
	return nil
}

// SenderOf describes the sender of r, who is answered by protocol.
func (v *Revoker) SenderOf(r *http.Request, protocol logout.Protocol) logout.Sender {
	return logout.Sender{Protocol: protocol, Caller: access.CallerOf(r), Remote: v.Access.Remote(r), Endpoint: r.Pattern}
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
