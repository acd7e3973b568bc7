package httpapi

import (
	"time"

	"rescind/internal/base/telemetry/promtable"
	"rescind/internal/server/diagnosis"
	"rescind/internal/server/provider"
	"rescind/internal/tokens/rotation"
)

// inVainFor is how long a message without effect counts against its provider.
const inVainFor = 24 * time.Hour

// issuers returns the status of the identity providers whose tokens this node accepts.
func (a *API) issuers() (all []diagnosis.Issuer) {
	entries := a.ledger.Entries()
	for _, s := range a.cfg.Verifier.Report().Issuers() {
		i := diagnosis.Issuer{
			Name: promtable.Label(s.Issuer), Misdated: s.Misdated,
			Fetched: s.Keys.URL != "", Keys: s.Keys.Keys, KeysAge: s.Keys.Age,
			KeysSkipped: s.Keys.Skipped, SkippedReason: s.Keys.Reason,
			RevokedKeys: a.revokedKeys(s.Issuer),
		}
		for _, e := range entries {
			switch {
			case e.Issuer != s.Issuer:
			case e.Kind == provider.LogoutToken:
				i.Logouts = messagesOf(e)
			case e.Kind == provider.SecurityEvent:
				i.Events = messagesOf(e)
			}
		}
		all = append(all, i)
	}
	return all
}

func (a *API) revocationWarnings() (all []diagnosis.RevocationWarning) {
	for _, w := range a.logout.Warnings.Lasting(time.Now()) {
		all = append(all, diagnosis.RevocationWarning(w))
	}
	if skips := a.cfg.Verifier.SkippedRotations().Skips(time.Now()); skips > 0 {
		all = append(all, diagnosis.RevocationWarning{Warning: rotation.Skipped, Revocations: skips})
	}
	return all
}

func messagesOf(e provider.Entry) (m diagnosis.Messages) {
	if time.Since(e.LatestAt) < inVainFor {
		m = diagnosis.Messages{
			InVain: e.InVain, Reason: e.Latest.Reason, Empty: e.Latest.Result == provider.Empty, Proven: e.Latest.Proven,
		}
	}
	if e.Stream != provider.StreamEnabled {
		m.Stopped = promtable.Label(e.Stream)
	}
	return m
}
