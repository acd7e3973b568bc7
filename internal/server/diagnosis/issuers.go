package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"rescind/internal/base/telemetry"
)

// Issuer is the state of an identity provider whose tokens are accepted.
type Issuer struct {
	Name string

	Misdated string // see token.IssuerStatus

	Fetched       bool // the issuer's keys are fetched from a URL
	Keys          int  // the number of usable keys
	KeysAge       time.Duration
	KeysSkipped   int // the number of published keys that are unusable
	SkippedReason string

	Logouts, Events Messages // the issuer's logout tokens and security events

	RevokedKeys []SigningKey // Only the node's own issuer has any.
}

// SigningKey is a key with which the node's own issuer signs.
type SigningKey struct {
	ID     string
	IsNext bool // The key has not started signing yet.
}

// Messages summarises the recent outcomes of one kind of message from a provider.
type Messages struct {
	InVain uint64 // messages without effect since the last one that was applied
	Reason string // why the latest such message had no effect
	Empty  bool   // that message was accepted, but matched no token seen here
	Proven bool   // the issuer signed that message; otherwise anybody may have sent it

	Stopped string // the stream status by which the issuer announced that it stopped sending, or ""
}

const (
	// maxOfIssuers bounds the problems of issuers that are listed.
	maxOfIssuers = 32

	// keysOld is the age of a key set at which several fetches must have failed.
	keysOld = time.Hour
)

// issuers checks the identity providers: their keys, and which of their tokens are accepted.
func issuers(v View) (found []Problem) {
	for _, i := range v.Issuers {
		found = append(found, i.keys(v.Uptime)...)
		found = append(found, i.revokedKeys()...)
		found = append(found, i.dates()...)
		found = append(found, i.messages("logouts", i.Logouts)...)
		found = append(found, i.messages("security events", i.Events)...)
	}
	if more := len(found) - maxOfIssuers; more > 0 {
		slices.SortStableFunc(found, func(a, b Problem) int { return cmp.Compare(b.Severity, a.Severity) })
		found = found[:maxOfIssuers]
		found[maxOfIssuers-1].What += fmt.Sprintf(" There are %d more findings about issuers.", more)
	}
	return found
}

// revokedKeys reports the revoked keys that keep the node's own issuer from signing.
func (i Issuer) revokedKeys() (found []Problem) {
	for _, key := range i.RevokedKeys {
		p := finding("signing-key-revoked").describe("This node's signing key %s is revoked.", key.ID)
		if key.IsNext {
			p = p.describe("This node's next signing key %s is revoked.", key.ID)
			p.Severity = Warning
		}
		p.Do = strings.Replace(p.Do, "KID", key.ID, 1)
		found = append(found, p)
	}
	return found
}

// dates reports tokens whose time of issue is wrong, which "log out everywhere" depends on.
func (i Issuer) dates() (found []Problem) {
	if i.Misdated != "" {
		found = append(found, finding("issuer-tokens-misdated").describe(
			"By the setting %s, a token from %s was issued in the future.", i.Misdated, i.Name))
	}
	return found
}

// messages checks the providers' logout messages. Providers seldom look at the answers.
func (i Issuer) messages(kind string, m Messages) (found []Problem) {
	switch {
	case m.InVain > 0 && m.Empty:
		found = append(found, finding("issuer-messages-empty").describe(
			"The %s from %s match no tokens: %s.", kind, i.Name, m.Reason))
	case m.InVain > 0 && m.Proven:
		found = append(found, finding("issuer-messages-refused").describe(
			"Recent %s from %s were all rejected (%d in a row). The last reason: %s.",
			kind, i.Name, m.InVain, m.Reason))
	case m.InVain > 0:
		found = append(found, finding("issuer-messages-unsigned").describe(
			"Recent %s that claim to come from %s were all rejected (%d in a row). The last reason: %s.",
			kind, i.Name, m.InVain, m.Reason))
	}
	if m.Stopped != "" {
		found = append(found, finding("issuer-events-stopped").describe(
			"%s reports that its security event stream is %s.", i.Name, m.Stopped))
	}
	return found
}

func (i Issuer) keys(uptime time.Duration) (found []Problem) {
	switch {
	case i.Fetched && i.Keys == 0 && uptime > settled:
		found = append(found, finding("issuer-keys-missing").describe(
			"The keys of %s are unavailable.", i.Name))
	case i.Fetched && i.Keys > 0 && i.KeysAge > keysOld:
		found = append(found, finding("issuer-keys-old").describe(
			"The keys of %s could not be fetched for %s.", i.Name, telemetry.FormatDuration(i.KeysAge)))
	}
	if i.KeysSkipped > 0 {
		found = append(found, finding("issuer-keys-skipped").describe(
			"%s publishes unusable keys: %d. The problem with the first: %s.",
			i.Name, i.KeysSkipped, i.SkippedReason))
	}
	return found
}

// issuerMismatch reports that another program has changed the recorded name or claims of one of this node's issuers.
func issuerMismatch(v View) []Problem {
	if v.IssuerMismatch == nil {
		return nil
	}
	changed := finding("issuer-setting-changed")
	return []Problem{changed.describe("This node would not start again, because %v.", v.IssuerMismatch)}
}
