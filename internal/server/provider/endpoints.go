package provider

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"rescind"
	"rescind/internal/server/revoke"
)

// Endpoints holds the handlers that receive messages from identity providers and make the resulting revocations. It
// serves one version of the settings, and its fields must not change once it is in use.
type Endpoints struct {
	*revoke.Revoker
	Node interface {
		Check(rescind.Token) rescind.Verdict
	}
	Messages *Reader

	// Issuer is the default issuer for requests from administrators and clients, or "" if there are several
	// issuers. URLs are the URLs at which providers reach this service.
	Issuer string
	URLs   []string

	// Ledger and Busy persist when the settings change. Busy holds the logout tokens that are being processed.
	Ledger *Ledger
	Busy   *sync.Map

	Log *slog.Logger

	keyWaiters atomic.Int32 // the calls of awaitKeys that are waiting
}
