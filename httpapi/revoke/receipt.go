package revoke

import (
	"time"

	"rescind/httpapi/wire"

	"rescind"
)

// Receipt is a [rescind.Receipt] as clients read it.
type Receipt struct {
	Scope        string     `json:"scope"`
	Digest       string     `json:"digest"`
	IssuedBefore *time.Time `json:"issued_before"` // null: whenever it was issued
	ExpiresAt    time.Time  `json:"expires_at"`
	Version      string     `json:"version"`

	// Until is when a suspension ends. Other receipts leave it out.
	Until *time.Time `json:"until,omitempty"`

	// Confirmed is false where fewer nodes than asked for acknowledged in
	// time. The revocation stands all the same, and Note says so.
	Confirmed    bool              `json:"confirmed"`
	Acknowledged []Acknowledgement `json:"acknowledged"`
	Missing      []string          `json:"missing"`
	WindowMS     *float64          `json:"window_ms"` // null: no other node has acknowledged
	Note         string            `json:"note,omitempty"`

	// Warnings say why the revocation may end nothing, or more than was meant.
	Warnings []string `json:"warnings,omitempty"`
}

// Acknowledgement says after how many milliseconds a node had the revocation.
type Acknowledgement struct {
	Node string  `json:"node"`
	MS   float64 `json:"ms"`
}

const unconfirmedNote = "the revocation is durable on the member that accepted it and is propagating, but fewer " +
	"nodes than requested acknowledged it in time; nothing is rolled back"

// NewReceipt shows a receipt; confirmed is false where fewer nodes than asked for have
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
		WindowMS:     wire.MillisOrNull(r.Window(), len(r.Acknowledged) > 0),
	}
	if t := r.IssuedBefore; !t.IsZero() {
		out.IssuedBefore = &t
	}
	for _, a := range r.Acknowledged {
		out.Acknowledged = append(out.Acknowledged, Acknowledgement{Node: a.Node, MS: wire.Millis(a.After)})
	}
	if !confirmed {
		out.Note = unconfirmedNote
		if r.Reason != "" {
			out.Note = r.Reason + "; " + unconfirmedNote
		}
	}
	return out
}
