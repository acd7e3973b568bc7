package admin

import (
	"rescind/cluster"
)

// transportJSON describes a transport for operators.
type transportJSON struct {
	Name          string `json:"name"`
	Connected     bool   `json:"connected"`
	Address       string `json:"address"`              // where it listens, or the server it is connected to
	Advertised    string `json:"advertised,omitempty"` // the address that peers use; not for NATS
	Members       int    `json:"members"`              // 0 where the transport has no membership
	Sent          uint64 `json:"sent"`
	SentBytes     uint64 `json:"sent_bytes"`
	Received      uint64 `json:"received"`
	ReceivedBytes uint64 `json:"received_bytes"`
	Dropped       uint64 `json:"dropped"`
	Overrun       uint64 `json:"overrun"`
	Refused       uint64 `json:"refused"`
	First         uint64 `json:"first"` // revocations that it delivered first
	Errors        uint64 `json:"errors"`
	Reconnects    uint64 `json:"reconnects"`
	LoginsRefused uint64 `json:"logins_refused"`
	Refusal       string `json:"refusal,omitempty"` // why the login at the server fails
	LastError     string `json:"last_error"`        // holds no credentials
}

func transportsOf(st cluster.Status) []transportJSON {
	out := make([]transportJSON, 0, len(st.Transports))
	for _, c := range st.Transports {
		out = append(out, transportJSON{
			Name:          c.Name,
			Connected:     c.Connected,
			Address:       c.Address,
			Advertised:    c.Advertised,
			Members:       c.Members,
			Sent:          c.Sent,
			SentBytes:     c.SentBytes,
			Received:      c.Received,
			ReceivedBytes: c.ReceivedBytes,
			Dropped:       c.Dropped,
			Overrun:       c.Overrun,
			Refused:       c.Refused,
			First:         st.Counters.FirstBy(c.Name),
			Errors:        c.Errors,
			Reconnects:    c.Reconnects,
			LoginsRefused: c.LoginsRefused,
			Refusal:       c.Refusal,
			LastError:     c.LastError,
		})
	}
	return out
}
