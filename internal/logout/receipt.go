package logout

import (
	"time"

	"rescind"
)

// Receipt is the JSON form of a [rescind.Receipt].
type Receipt struct {
	Scope        string     `json:"scope"`
	Digest       string     `json:"digest"`
	IssuedBefore *time.Time `json:"issued_before"` // null means any time of issue
	ExpiresAt    time.Time  `json:"expires_at"`
	Version      string     `json:"version"`

	// Until is when a suspension ends. Other receipts leave it out.
	Until *time.Time `json:"until,omitempty"`

	// Ended says what a user's own logout has ended: token, session or user. RefreshTokenEnded reports that the refresh
	// token in its body has ended too. Other receipts leave both out.
	Ended             string `json:"ended,omitempty"`
	RefreshTokenEnded bool   `json:"refresh_token_ended,omitzero"`

	// NextLoginAt is the earliest time at which a new token of the subject passes, even if its iat is rounded down to a
	// second. Receipts of other scopes leave it out.
	NextLoginAt *time.Time `json:"next_login_at,omitempty"`

	// Confirmed is false if fewer nodes than requested acknowledged in time. The revocation is still in effect, and
	// Note says so.
	Confirmed    bool              `json:"confirmed"`
	Acknowledged []Acknowledgement `json:"acknowledged"`
	Missing      []string          `json:"missing"`
	WindowMS     *float64          `json:"window_ms"` // null if no other node has acknowledged
	Note         string            `json:"note,omitempty"`

	// Warnings explain why the revocation may have no effect, or a wider one than intended.
	Warnings []string `json:"warnings,omitempty"`
}

// Acknowledgement reports how many milliseconds a node took to acknowledge the revocation.
type Acknowledgement struct {
	Node string  `json:"node"`
	MS   float64 `json:"ms"`
}

const unconfirmedNote = "the revocation is stored on the member that accepted it and is propagating, but fewer " +
	"nodes than requested acknowledged it in time; nothing is rolled back"

// NewReceipt converts a receipt to its JSON form. Pass false for confirmed if fewer nodes than requested have
// acknowledged.
func NewReceipt(r rescind.Receipt, confirmed bool) Receipt {
	out := Receipt{
		Scope:        r.Digest.Scope().String(),
		Digest:       r.Digest.String(),
		ExpiresAt:    r.ExpiresAt,
		Version:      r.Version,
		Confirmed:    confirmed,
		Warnings:     r.Warnings,
		Acknowledged: make([]Acknowledgement, 0, len(r.Acknowledged)),
		Missing:      append([]string{}, r.Missing...),
	}
	if len(r.Acknowledged) > 0 {
		out.WindowMS = new(millis(r.Window()))
	}
	if t := r.IssuedBefore; !t.IsZero() {
		out.IssuedBefore = &t
		if r.Digest.Scope() == rescind.ScopeSub {
			out.NextLoginAt = new(NextLogin(t))
		}
	}
	for _, a := range r.Acknowledged {
		out.Acknowledged = append(out.Acknowledged, Acknowledgement{Node: a.Node, MS: millis(a.After)})
	}
	if !confirmed {
		out.Note = unconfirmedNote
		if r.Reason != "" {
			out.Note = r.Reason + "; " + unconfirmedNote
		}
	}
	return out
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

var endedNames = map[rescind.Scope]string{
	rescind.ScopeJTI: "token", rescind.ScopeSID: "session", rescind.ScopeSub: "user",
}
