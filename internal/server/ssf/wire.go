package ssf

import "encoding/json/jsontext"

// Refusal is the reason why an event was refused, in the error format of RFC 8935 section 2.3, which RFC 8936 also
// uses. Its code is one of [Codes].
type Refusal struct {
	Code        string `json:"err"`
	Description string `json:"description"`
}

func (r *Refusal) Error() string { return r.Description }

// Codes lists the error codes that RFC 8935 section 2.4 registers.
var Codes = []string{
	"invalid_request", "invalid_key", "invalid_issuer", "invalid_audience", "authentication_failed", "access_denied",
}

// pollRequest is what a recipient sends (RFC 8936, section 2.2). Members that are
// left out have their defaults: no bound, and wait for events.
type pollRequest struct {
	MaxEvents         *int               `json:"maxEvents,omitempty"`
	ReturnImmediately bool               `json:"returnImmediately,omitzero"`
	Ack               []string           `json:"ack,omitempty"`
	SetErrs           map[string]Refusal `json:"setErrs,omitempty"`
}

// pollResponse is the answer (section 2.3). Each value of Sets should be a string, but a value of another type must not
// hide the others.
type pollResponse struct {
	Sets          map[string]jsontext.Value `json:"sets"`
	MoreAvailable bool                      `json:"moreAvailable,omitzero"`
}
