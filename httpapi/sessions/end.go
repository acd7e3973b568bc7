package sessions

import (
	"errors"
	"net/http"
	"time"

	"rescind"
	"rescind/httpapi/revoke"
	"rescind/internal/logout"
	"rescind/token"
)

// EndSession logs out the device that the token belongs to: its session, or
// the token alone if it has none.
func (e *Endpoints) EndSession(w http.ResponseWriter, r *http.Request) error {
	return e.endBy(w, r, func(v *token.Verified) (rescind.Revocation, error) {
		return v.Session(), nil
	})
}

// EndSessions logs out everywhere: whatever the token's subject was issued up
// to now.
func (e *Endpoints) EndSessions(w http.ResponseWriter, r *http.Request) error {
	return e.endBy(w, r, func(v *token.Verified) (rescind.Revocation, error) {
		if v.Token.Subject == "" {
			return rescind.Revocation{}, &rescind.InvalidError{
				Field: "sub", Problem: "is missing in this token, which names no account to log out; use DELETE /v1/session",
			}
		}
		return v.Subject(), nil
	})
}

// proxiedWait is how long a logout that comes through a proxy waits for other nodes. The recipes
// ask the next node after 1.2 s, where the token has ended by then: the user would get 401 for 202.
const proxiedWait = time.Second

// endBy revokes what pick makes of the caller's own token.
func (e *Endpoints) endBy(
	w http.ResponseWriter,
	r *http.Request,
	pick func(*token.Verified) (rescind.Revocation, error),
) error {
	if err := e.Access.Anonymous(r); err != nil {
		return err
	}
	verified, err := e.verifyForLogout(r)
	if err != nil {
		return err
	}
	ack, timeout, err := revoke.Confirmation(r)
	if err != nil {
		return err
	}
	if timeout == 0 && r.Header["X-Forwarded-For"] != nil {
		timeout = min(e.Logout.AckTimeout, proxiedWait)
	}
	rev, err := pick(verified)
	if err != nil {
		return err
	}
	out, err := e.Revoke(w, r, logout.Request{
		Revocation: rev, Before: revoke.InList(verified, rev), Ack: ack, Timeout: timeout,
	})
	if err != nil {
		return err
	}
	revoke.Answer(w, http.StatusOK, out)
	return nil
}

// verifyForLogout judges the access token of r by the node's policy alone, save that a stale node still lets its
// caller log out: that it may have missed another revocation, or has not got the
// issuer's status list, is not a reason to refuse this one, and refusing it would
// leave the user logged in during a partition. For the same reason nobody has to prove that the
// token is his: whoever else has it can end its session, and no more.
func (e *Endpoints) verifyForLogout(r *http.Request) (*token.Verified, error) {
	raw, err := e.Checks.TokenOf(r)
	if err != nil {
		return nil, err
	}
	verified, err := e.Verifier.Verify(raw)
	if errors.Is(err, token.ErrStale) || errors.Is(err, token.ErrHolder) ||
		errors.Is(err, token.ErrNotReady) && errors.Is(err, token.ErrStatus) {
		return e.Verifier.VerifyToRevoke(raw, token.Inspection{})
	}
	return verified, err
}
