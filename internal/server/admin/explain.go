package admin

import (
	"net/http"
	"strings"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/server/wire"
	"rescind/token"
)

// explainRequest is the body of POST /v1/explain.
type explainRequest struct {
	Token       wire.Text `json:"token"`
	RequireType wire.Text `json:"require_type"`

	Sub wire.Text `json:"sub"` // a user to look up instead of a token
	Iss wire.Text `json:"iss"`
}

// Explanation is the JSON form of a [token.Explanation].
type Explanation struct {
	Result string         `json:"result"` // the result label of rescind_checks_total
	Status int            `json:"status"` // the status that /v1/check would return
	Check  string         `json:"check"`  // the step that refused the token, or ""
	Reason string         `json:"reason"`
	Claim  string         `json:"claim,omitempty"` // this field and the next two come from the token.Diagnosis
	Found  string         `json:"found,omitempty"`
	Advice string         `json:"advice,omitempty"`
	Steps  []stepJSON     `json:"steps"`
	Token  *explainedJSON `json:"token"` // null unless the signature is valid
	Scopes []findingJSON  `json:"scopes"`
}

type stepJSON struct {
	Check   string `json:"check"`
	Asks    string `json:"asks"`
	Outcome string `json:"outcome"`
}

type explainedJSON struct {
	Issuer    string     `json:"iss"`
	TokenID   string     `json:"jti,omitempty"`
	Session   string     `json:"sid,omitempty"`
	Subject   string     `json:"sub,omitempty"`
	ClientID  string     `json:"client_id,omitempty"`
	KeyID     string     `json:"kid,omitempty"`
	Type      string     `json:"typ,omitempty"`
	Algorithm string     `json:"alg"`
	Audience  []string   `json:"aud,omitempty"`
	IssuedAt  *time.Time `json:"issued_at"` // compared with cutoffs; null if the token states none
	ExpiresAt time.Time  `json:"expires_at"`
}

// findingJSON describes the revocation that is held for one claim.
type findingJSON struct {
	Scope        string     `json:"scope"`
	Value        string     `json:"value,omitempty"`
	Digest       string     `json:"digest,omitempty"`
	Outcome      string     `json:"outcome"`
	IssuedBefore *time.Time `json:"issued_before,omitempty"` // omitted if every issue time is covered
	ExpiresAt    *time.Time `json:"expires_at,omitempty"`    // of the revocation
	Why          string     `json:"why"`

	SuspendedUntil time.Time `json:"suspended_until,omitzero"`
}

// PostExplain reports whether this node accepts a token and why, for each scope, or what it holds against a
// user. It logs nothing about either, and metrics do not count it as a check.
func (e *Endpoints) PostExplain(w http.ResponseWriter, r *http.Request) error {
	var req explainRequest
	err := wire.ReadJSON(w, r, &req)
	switch {
	case err != nil:
		return err
	case req.Sub.Set:
		return e.explainSubject(w, r, req)
	case req.Token.Value == "":
		return &rescind.InvalidError{Field: "token", Problem: "is missing; give a token, or a user as sub"}
	case req.Iss.Set:
		return &rescind.InvalidError{Field: "iss", Problem: "cannot be combined with token, which determines it"}
	}
	explain := e.Verifier.Report().Explain
	switch {
	case req.RequireType.Value == "refresh":
		explain = e.Verifier.ForRefresh().Explain
	case req.RequireType.Set && req.RequireType.Value != "access":
		return &rescind.InvalidError{Field: "require_type", Problem: "must be refresh or access"}
	}
	wire.Write(w, http.StatusOK, newExplanation(explain(req.Token.Value)))
	return nil
}

func newExplanation(e token.Explanation) Explanation {
	out := Explanation{
		Result: token.ResultValid.String(),
		Status: http.StatusOK,
		Scopes: []findingJSON{},
		Reason: "the token is valid",
	}
	if e.Err != nil {
		out.Result, out.Status = token.ResultOf(e.Err).String(), token.Status(e.Err)
		out.Reason = problem.Explanation(e.Err)
		out.Claim, out.Found, out.Advice = e.Diagnosis.Claim, e.Diagnosis.Found, e.Diagnosis.Advice
	}
	for _, s := range e.Steps {
		out.Steps = append(out.Steps, stepJSON{s.Check, s.Asks, string(s.Outcome)})
		if s.Outcome == token.Failed {
			out.Check = s.Check
		}
	}
	if e.Verified != nil {
		out.Token = newExplained(e.Verified)
	}
	for _, f := range e.Findings {
		out.Scopes = append(out.Scopes, newFinding(f))
	}
	return out
}

func newExplained(v *token.Verified) *explainedJSON {
	t := &v.Token
	out := &explainedJSON{
		Issuer: t.Issuer, TokenID: t.ID, Session: t.Session, Subject: t.Subject, ClientID: t.ClientID, KeyID: t.KeyID,
		Type: v.Type, Algorithm: v.Algorithm, Audience: v.Audience, ExpiresAt: t.ExpiresAt.Time(),
	}
	if strings.HasPrefix(t.ID, rescind.DerivedIDPrefix) {
		out.TokenID = "" // Rescind has derived this ID, because the token has no jti.
	}
	if t.IssuedAt != 0 {
		at := t.IssuedAt.Time()
		out.IssuedAt = &at
	}
	return out
}

func newFinding(f token.Finding) findingJSON {
	out := findingJSON{Scope: f.Name, Value: f.Value, Outcome: string(f.Outcome()), Why: f.Why()}
	out.SuspendedUntil = f.SuspendedUntil
	if f.Digest != (rescind.Digest{}) {
		out.Digest = f.Digest.String()
	}
	if f.Held {
		out.IssuedBefore, out.ExpiresAt = timesOf(f.Record)
	}
	return out
}
