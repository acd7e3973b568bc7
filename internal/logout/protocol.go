package logout

import (
	"net/http"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/protocol/nodeapi"
	"rescind/token"
)

// Protocol defines the answers for one kind of caller. A logout has one of three results:
//
//	result                     with a receipt        without one
//	confirmed                  Success               Success
//	stored, but not confirmed  202 and the receipt   503 with Retry-After
//	not stored                 the error             the error
//
// The zero value has no receipt, so it never takes an unconfirmed logout for a success.
type Protocol struct {
	Success    int // the HTTP status; 0 where the caller is not an HTTP client
	HasReceipt bool
}

// The protocols by which logouts arrive.
var (
	Session          = Protocol{http.StatusOK, true}      // the routes that end sessions
	Administrator    = Protocol{http.StatusCreated, true} // /v1/revocations, its bulk form and the dashboard
	RFC7009          = Protocol{http.StatusOK, false}
	BackChannel      = Protocol{http.StatusOK, false}
	GlobalRevocation = Protocol{http.StatusNoContent, false}
	PushedEvent      = Protocol{http.StatusAccepted, false}
	PolledEvent      = Protocol{} // an error leaves the event unacknowledged
)

// Outcome is the answer to a logout that did not fail.
type Outcome struct {
	Status     int  // the HTTP status
	HasReceipt bool // whether the answer shows Receipt

	rescind.Receipt
	Confirmed bool // as many nodes as were asked for have acknowledged
}

// SetVersion sets the version header, so that a client can pass the version to the next node without parsing the body.
func (o Outcome) SetVersion(w http.ResponseWriter) {
	if o.Version != "" {
		w.Header().Set(token.VersionHeader, o.Version)
	}
}

// answer applies the table of Protocol to what a node has returned.
func (p Protocol) answer(receipt rescind.Receipt, err error) (Outcome, error) {
	switch {
	case !nodeapi.Stored(err):
		return Outcome{}, err
	case err != nil && !p.HasReceipt:
		return Outcome{}, problem.ErrNotConfirmed
	}
	return Outcome{Status: p.Status(err == nil), HasReceipt: p.HasReceipt, Receipt: receipt, Confirmed: err == nil}, nil
}

// Status returns the HTTP status for a logout that is stored.
func (p Protocol) Status(confirmed bool) int {
	switch {
	case confirmed:
		return p.Success
	case p.HasReceipt:
		return problem.Unconfirmed.Status
	}
	return problem.NotConfirmed.Status
}
