package admin

import (
	"errors"
	"net/http"
	"strings"

	"rescind"
	"rescind/internal/logout"
	"rescind/internal/server/wire"
)

// These are the paths of the endpoints that suspend and reinstate a subject.
const (
	SubjectPrefix   = "/v1/subjects/"
	SuspendSuffix   = "/suspend"
	SuspendPath     = SubjectPrefix + "{sub}" + SuspendSuffix
	ReinstateSuffix = "/reinstate"
	ReinstatePath   = SubjectPrefix + "{sub}" + ReinstateSuffix
)

// suspensionRequest is the body of a request to SuspendPath.
type suspensionRequest struct {
	reinstatementRequest

	Until wire.Instant `json:"until"`
}

// reinstatementRequest is the body of a request to ReinstatePath.
type reinstatementRequest struct {
	Iss    wire.Text `json:"iss"`
	Reason wire.Text `json:"reason"`
}

// PostSuspend suspends a subject. All its tokens, including new ones, are refused until the suspension ends or is
// lifted.
func (e *Endpoints) PostSuspend(w http.ResponseWriter, r *http.Request) error {
	var body suspensionRequest
	if err := readOptionalBody(w, r, &body); err != nil {
		return err
	}
	if body.Until.Set && body.Until.Value.IsZero() {
		return &rescind.InvalidError{Field: "until", Problem: "lies in the past"}
	}
	req := logout.Target{Action: logout.Suspend, Until: body.Until.Value}
	return e.serveDecision(w, r, SuspendSuffix, body.reinstatementRequest, req)
}

// PostReinstate lifts the suspension of a subject.
func (e *Endpoints) PostReinstate(w http.ResponseWriter, r *http.Request) error {
	var body reinstatementRequest
	if err := readOptionalBody(w, r, &body); err != nil {
		return err
	}
	return e.serveDecision(w, r, ReinstateSuffix, body, logout.Target{Action: logout.Reinstate})
}

// serveDecision completes req with the subject that precedes suffix in the path, and carries it out.
func (e *Endpoints) serveDecision(
	w http.ResponseWriter, r *http.Request, suffix string, body reinstatementRequest, req logout.Target,
) error {
	wait, err := logout.ReadWait(r)
	if err != nil {
		return err
	}
	if req.Reason, err = e.Reason(r, body.Reason.Value); err != nil {
		return err
	}
	subject := strings.TrimSuffix(strings.TrimPrefix(r.URL.Path, SubjectPrefix), suffix)
	req.Revocation, err = byName(e.Issuer, &revocationRequest{
		Scope: wire.Text{Value: rescind.ScopeSub.String(), Set: true},
		Iss:   body.Iss,
		ID:    wire.Text{Value: subject, Set: true},
	})
	if err != nil {
		return aboutSubject(err)
	}
	req.ByName = true
	return e.Serve(w, r, req, e.SenderOf(r, logout.Administrator), wait)
}

// aboutSubject renames the field id in err to sub, which is its name in a request about a user.
func aboutSubject(err error) error {
	if invalid, ok := errors.AsType[*rescind.InvalidError](err); ok && invalid.Field == "id" {
		return &rescind.InvalidError{Field: "sub", Problem: invalid.Problem}
	}
	return err
}

// readOptionalBody decodes a JSON body into dst. A request without a body leaves dst unchanged.
func readOptionalBody(w http.ResponseWriter, r *http.Request, dst any) error {
	if r.ContentLength == 0 {
		return nil
	}
	body, err := wire.Read(w, r, "application/json")
	if err != nil || len(body) == 0 {
		return err
	}
	return wire.Decode(body, dst)
}
