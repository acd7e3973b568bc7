package sessions

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"rescind"
	"rescind/httpapi/forwardauth"
	"rescind/httpapi/oauth"
	"rescind/httpapi/revoke"
	"rescind/httpapi/wire"
	"rescind/internal/logout"
	"rescind/internal/problem"
	"rescind/internal/userfile"
	"rescind/token"
	"rescind/token/issuer"
)

// These are the paths that contain a session ID or a subject, and the fixed parts of those paths.
const (
	SessionPrefix  = "/v1/sessions/"
	SessionPath    = SessionPrefix + "{session}"
	SubjectPrefix  = "/v1/subjects/"
	PasswordSuffix = "/password-changed"
	PasswordPath   = SubjectPrefix + "{sub}" + PasswordSuffix
)

// endedOthers is a receipt, and the next tokens of the session that stays.
type endedOthers struct {
	revoke.Receipt
	Tokens *newSession `json:"tokens,omitzero"`
}

// EndNamedSession lets a backend log out one device by its session ID, for example from an account page that lists
// the user's devices.
func (e *Endpoints) EndNamedSession(w http.ResponseWriter, r *http.Request) error {
	ack, timeout, err := revoke.Confirmation(r)
	if err != nil {
		return err
	}
	iss := e.defaultIssuer()
	if iss == "" {
		return &rescind.InvalidError{Field: "iss", Problem: "is unknown, because this node does not have exactly one " +
			"issuer configured; send scope sid, id and iss to POST /v1/revocations"}
	}
	session := rescind.Key{Scope: rescind.ScopeSID, Issuer: iss, ID: strings.TrimPrefix(r.URL.Path, SessionPrefix)}
	return e.Serve(w, r, logout.Request{
		Revocation: rescind.Revocation{Key: session}, Protocol: logout.Session, Ack: ack, Timeout: timeout,
	})
}

// defaultIssuer returns the node's own issuer, or else the only one that it trusts, or else "".
func (e *Endpoints) defaultIssuer() string {
	if e.Issuer != nil {
		return e.Issuer.Name()
	}
	return e.DefaultIssuer
}

// EndOtherSessions logs out all other devices of the refresh token's subject, and responds with new tokens for this
// device. Clients authenticate as at the token endpoint.
func (e *Endpoints) EndOtherSessions(w http.ResponseWriter, r *http.Request) error {
	w.Header()["Pragma"] = oauth.NoCache
	if e.Issuer == nil {
		return oauth.ErrIssuesNone
	}
	r, form, client, err := e.OAuth.Caller(w, r, RefreshToken)
	if err != nil {
		return err
	}
	verified, err := e.Verify(form.Get(RefreshToken))
	if err == nil && verified.Type != token.TypeRefresh {
		err = &problem.Error{Kind: problem.Token, Detail: "the token is not a refresh token"}
	}
	if err == nil {
		err = e.keepOne(w, r, verified.Token.Subject, form.Get(RefreshToken), e.holder(r, form, client), logout.Request{})
	}
	if errors.Is(err, token.ErrPredated) { // As at DELETE /v1/sessions, because OAuth has no error that says so.
		problem.Write(w, err, forwardauth.Realm)
		return nil
	}
	return err
}

// passwordRequest is the body of POST /v1/subjects/{sub}/password-changed.
type passwordRequest struct {
	Iss    wire.Text    `json:"iss"`    // left out: see defaultIssuer
	At     wire.Instant `json:"at"`     // when it was changed; left out: now
	Except wire.Text    `json:"except"` // the session that stays: its session_id, or a refresh token
	Reason wire.Text    `json:"reason"` // for the audit log
}

var newPassword = logout.Origin{NewPassword: true}

// PostPasswordChanged ends the subject's sessions that started before the password change.
func (e *Endpoints) PostPasswordChanged(w http.ResponseWriter, r *http.Request) error {
	subject := strings.TrimSuffix(strings.TrimPrefix(r.URL.Path, SubjectPrefix), PasswordSuffix)
	var req passwordRequest
	err := wire.ReadJSON(w, r, &req)
	byToken := strings.Contains(req.Except.Value, ".")
	switch {
	case err != nil:
	case e.Issuer == nil || req.Iss.Set && req.Iss.Value != e.Issuer.Name():
		err = e.foreignPasswordChanged(w, r, subject, req)
	case byToken && req.At.Set:
		err = &rescind.InvalidError{
			Field: "at", Problem: "cannot be combined with a refresh token in except, which ends the other " +
				"sessions as of now",
		}
	case byToken:
		err = e.keepOne(w, r, subject, req.Except.Value,
			issuer.RefreshOptions{DangerouslyWithoutProof: true}, logout.Request{Reason: req.Reason.Value, Origin: newPassword})
		if problem.Of(err).Status == http.StatusUnauthorized { // which would be about the caller
			err = &rescind.InvalidError{
				Field: "except",
				Problem: "is not the refresh token of an active session, so no other session was ended; omit it to " +
					"end all sessions",
			}
		}
	default:
		err = e.passwordChanged(w, r, subject, req)
	}
	return err
}

// passwordChanged ends all sessions of subject that began by then, except one whose session_id is given, and answers
// the request.
func (e *Endpoints) passwordChanged(w http.ResponseWriter, r *http.Request, subject string, req passwordRequest) error {
	ack, timeout, err := revoke.Confirmation(r)
	if err != nil {
		return err
	}
	old := logout.Request{
		Revocation: e.Issuer.OldPassword(subject, req.At.Value), Reason: req.Reason.Value,
		Protocol: logout.Session, Ack: ack, Timeout: timeout, Origin: newPassword,
	}
	if req.Except.Set {
		old.Announced = old.Key
		old.Revocation, old.Before, err = e.Issuer.OldPasswordExcept(subject, req.Except.Value, req.At.Value)
	}
	if err = cmp.Or(err, old.Validate()); err != nil {
		return err
	}
	return e.Serve(w, r, old)
}

// foreignPasswordChanged logs subject out everywhere at an issuer that is not this node's own, and answers.
func (e *Endpoints) foreignPasswordChanged(
	w http.ResponseWriter, r *http.Request, subject string, req passwordRequest,
) error {
	ack, timeout, err := revoke.Confirmation(r)
	if err != nil {
		return err
	}
	user := rescind.Key{Scope: rescind.ScopeSub, Issuer: req.Iss.Value, ID: subject}
	if !req.Iss.Set {
		user.Issuer = e.defaultIssuer()
	}
	switch {
	case user.Issuer == "":
		return &rescind.InvalidError{Field: "iss", Problem: "is missing or empty; name the issuer of the user's tokens"}
	case req.Except.Set:
		return &rescind.InvalidError{Field: "except", Problem: "works only for sessions that Rescind has issued, so " +
			"no session was ended; omit it, and then give that device new tokens"}
	}
	if err := user.Validate(); err != nil {
		return err
	}
	return e.Serve(w, r, logout.Request{
		Revocation: rescind.Revocation{Key: user, IssuedBefore: req.At.Value}, Reason: req.Reason.Value,
		Protocol: logout.Session, Ack: ack, Timeout: timeout, Origin: newPassword,
	})
}

// keepOne ends all sessions of subject except that of the refresh token, and answers with that session's next tokens.
// If it returns an error, it has written no answer.
func (e *Endpoints) keepOne(
	w http.ResponseWriter, r *http.Request, subject, refreshToken string, o issuer.RefreshOptions, req logout.Request,
) error {
	ack, timeout, err := revoke.Confirmation(r)
	if err != nil {
		return err
	}
	refreshToken = userfile.Token(refreshToken)
	verified, err := e.Verify(refreshToken)
	switch {
	case err != nil:
		return err
	case verified.Type != token.TypeRefresh || verified.Token.Subject != subject:
		return &rescind.InvalidError{Field: "except", Problem: "must be a refresh token of one of that " +
			"subject's sessions"}
	}
	if err := e.Logout.Abandoned(r.Context()); err != nil {
		return err
	}
	req.Key = rescind.Key{Scope: rescind.ScopeSub, Issuer: e.Issuer.Name(), ID: subject}
	req.Protocol, req.Ack, req.Timeout = logout.Session, ack, timeout
	var pair issuer.Pair
	out, err := e.Logout.Run(r.Context(), e.Asked(r, req),
		func(ctx context.Context) (ended rescind.Receipt, err error) {
			pair, ended, err = e.Issuer.LogoutOthers(ctx, refreshToken, o, ack)
			return ended, err
		})
	if err != nil {
		return err
	}
	w.Header().Set(token.VersionHeader, out.Version)
	wire.Write(w, out.Status,
		endedOthers{revoke.NewReceipt(out.Receipt, out.Confirmed), &newSession{pair, pair.SessionID}})
	return nil
}
