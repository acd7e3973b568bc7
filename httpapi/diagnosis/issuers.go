package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rescind/internal/telemetry"
)

// Issuer is the state of an identity provider whose tokens are accepted.
type Issuer struct {
	Name        string
	AnyAudience bool // this node accepts tokens that the issuer made for other services

	Undated  bool   // see token.IssuerStatus
	Misdated string // see token.IssuerStatus

	Fetched       bool // the issuer's keys are fetched from a URL
	Keys          int  // the number of usable keys
	KeysAge       time.Duration
	KeysSkipped   int // the number of published keys that are unusable
	SkippedReason string

	Logouts, Events Messages // the issuer's logout tokens and security events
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
		found = append(found, i.dates(!v.ListStart.IsZero())...)
		found = append(found, i.messages("logouts", i.Logouts)...)
		found = append(found, i.messages("security events", i.Events)...)
		if i.AnyAudience {
			found = append(found, Problem{"issuer-any-audience", Notice,
				fmt.Sprintf("Tokens from %s are accepted for any audience.", i.Name),
				"A token that was issued for another service also works here, and so does an ID token that is not " +
					"marked as one.",
				"In the issuer's entry in tokens.issuers, set audience to the aud value of the tokens for " +
					"your services. In Go, set guard.Config.Issuer.Audience."})
		}
	}
	if more := len(found) - maxOfIssuers; more > 0 {
		slices.SortStableFunc(found, func(a, b Problem) int { return cmp.Compare(b.Severity, a.Severity) })
		found = found[:maxOfIssuers]
		found[maxOfIssuers-1].What += fmt.Sprintf(" There are %d more findings about issuers.", more)
	}
	return found
}

// dates reports tokens whose time of issue is unknown or wrong, which "log out everywhere" and a list's start time
// depend on.
func (i Issuer) dates(listHasStart bool) (found []Problem) {
	if i.Undated {
		p := Problem{"issuer-tokens-undated", Notice,
			fmt.Sprintf("Tokens from %s have no iat.", i.Name),
			"Logging a user out everywhere also rejects the user's later logins, until the revocation expires.",
			"Have the issuer add iat, or set issued-at-claim in its entry in tokens.issuers. For access tokens, " +
				"access-lifetime works too."}
		if listHasStart {
			p.Severity = Warning
			p.Meaning = "Such tokens get 401 until the list is older than the maximum token lifetime. " + p.Meaning
		}
		found = append(found, p)
	}
	if i.Misdated != "" {
		found = append(found, Problem{"issuer-tokens-misdated", Warning,
			fmt.Sprintf("By the setting %s, a token from %s was issued in the future.", i.Misdated, i.Name),
			"Such a token is rejected at first. Later it looks new, so an earlier logout of its user misses it.",
			"Run rescind check --explain on a new token, and correct " + i.Misdated + " in tokens.issuers."})
	}
	return found
}

// messages checks the providers' logout messages. Providers seldom look at the answers.
func (i Issuer) messages(kind string, m Messages) (found []Problem) {
	switch {
	case m.InVain > 0 && m.Empty:
		found = append(found, Problem{"issuer-messages-empty", Warning,
			fmt.Sprintf("The %s from %s match no tokens: %s.", kind, i.Name, m.Reason),
			"Users who log out at the issuer stay logged in here.",
			"Configure the issuer to put the claim in its access tokens, or set session-claim or subject-claim in " +
				"tokens.issuers, or set logout-ends to subject."})
	case m.InVain > 0 && m.Proven:
		found = append(found, Problem{"issuer-messages-refused", Warning,
			fmt.Sprintf("Recent %s from %s were all rejected (%d in a row). The last reason: %s.",
				kind, i.Name, m.InVain, m.Reason),
			"Users who log out at the issuer stay logged in here.",
			"Compare the issuer's entry in tokens.issuers with what the issuer sends, especially logout-audience and " +
				"events-audience."})
	case m.InVain > 0:
		found = append(found, Problem{"issuer-messages-unsigned", Notice,
			fmt.Sprintf("Recent %s that claim to come from %s were all rejected (%d in a row). The last reason: %s.",
				kind, i.Name, m.InVain, m.Reason),
			"Either somebody is forging logouts, or the issuer signs them with a key or algorithm that this node " +
				"does not accept.",
			"Compare the algorithms and keys in the issuer's entry in tokens.issuers with how the issuer signs " +
				"these messages."})
	}
	if m.Stopped != "" {
		found = append(found, Problem{"issuer-events-stopped", Warning,
			fmt.Sprintf("%s reports that its security event stream is %s.", i.Name, m.Stopped),
			"Sessions ended at the issuer stay valid here until their tokens expire.",
			"Enable the stream at the issuer."})
	}
	return found
}

func (i Issuer) keys(uptime time.Duration) (found []Problem) {
	const look = "Check that this node can reach the issuer's JWKS URL. The log has the error."
	switch {
	case i.Fetched && i.Keys == 0 && uptime > settled:
		found = append(found, Problem{"issuer-keys-missing", Critical, fmt.Sprintf(
			"The keys of %s are unavailable.", i.Name),
			"All of the issuer's tokens get 503.", look})
	case i.Fetched && i.Keys > 0 && i.KeysAge > keysOld:
		found = append(found, Problem{"issuer-keys-old", Warning,
			fmt.Sprintf("The keys of %s could not be fetched for %s.", i.Name, telemetry.FormatDuration(i.KeysAge)),
			"The node is using the last keys that it fetched. Tokens signed with a newer key get 503.", look})
	}
	if i.KeysSkipped > 0 {
		found = append(found, Problem{"issuer-keys-skipped", Warning,
			fmt.Sprintf("%s publishes unusable keys: %d. The problem with the first: %s.",
				i.Name, i.KeysSkipped, i.SkippedReason),
			"Tokens signed with those keys are rejected. The other keys work.",
			"At the issuer, remove those keys or replace them with strong keys that each have a unique kid."})
	}
	return found
}
