package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rescind/internal/readable"
)

// Issuer is what is known of an identity provider whose tokens are accepted.
type Issuer struct {
	Name        string
	AnyAudience bool // tokens that it issued for other services are accepted here

	Fetched       bool // its keys come from a URL
	Keys          int  // at hand
	KeysAge       time.Duration
	KeysSkipped   int // that it publishes and that can't be used
	SkippedReason string

	Logouts, Events Messages // by which it tells that sessions have ended
}

// Messages is what became of those of one kind, of late.
type Messages struct {
	InVain uint64 // came to nothing, since one did not
	Reason string // of the last one
	Empty  bool   // that one was accepted, but no token names what it names
	Proven bool   // it was signed by the issuer; otherwise anybody may have sent it

	Stopped string // the issuer has said that it sends no more, and calls that so; "": it has not
}

const (
	// maxOfIssuers bounds the problems of issuers that are listed.
	maxOfIssuers = 32

	// keysOld is the age of a key set at which several fetches must have failed.
	keysOld = time.Hour
)

// issuers is about identity providers: their keys, and what is accepted of them.
func issuers(v View) (found []Problem) {
	for _, i := range v.Issuers {
		found = append(found, i.keys(v.Uptime)...)
		found = append(found, i.messages("logouts", i.Logouts)...)
		found = append(found, i.messages("security events", i.Events)...)
		if i.AnyAudience {
			found = append(found, Problem{"issuer-any-audience", Notice,
				fmt.Sprintf("Tokens of %s are accepted whoever they are meant for.", i.Name),
				"A token that a user gave to another service opens this one, too, " +
					"and so does an ID token that nothing marks as one.",
				"Set audience in its entry of tokens.issuers to what aud holds in the tokens for your services."})
		}
	}
	if more := len(found) - maxOfIssuers; more > 0 {
		slices.SortStableFunc(found, func(a, b Problem) int { return cmp.Compare(b.Severity, a.Severity) })
		found = found[:maxOfIssuers]
		found[maxOfIssuers-1].What += fmt.Sprintf(" There are %d more findings about issuers.", more)
	}
	return found
}

// messages is about those that end sessions. Providers seldom look at the answers.
func (i Issuer) messages(kind string, m Messages) (found []Problem) {
	switch {
	case m.InVain > 0 && m.Empty:
		found = append(found, Problem{"issuer-messages-empty", Warning,
			fmt.Sprintf("The %s of %s end nothing: %s.", kind, i.Name, m.Reason),
			"Who logs out there stays logged in here.",
			"Have the issuer put the claim into access tokens, " +
				"or name it by session-claim or subject-claim in tokens.issuers; or set logout-ends to subject."})
	case m.InVain > 0 && m.Proven:
		found = append(found, Problem{"issuer-messages-refused", Warning,
			fmt.Sprintf("All %s of %s are refused since one was applied, or since the start: %d; the last because %s.",
				kind, i.Name, m.InVain, m.Reason),
			"Who logs out there stays logged in here.",
			"Compare its entry in tokens.issuers with what it sends, above all the audience."})
	case m.InVain > 0:
		found = append(found, Problem{"issuer-messages-unsigned", Notice,
			fmt.Sprintf("All %s in the name of %s are refused since one was applied, or since the start: %d; "+
				"the last because %s.", kind, i.Name, m.InVain, m.Reason),
			"Somebody tries to log users out, or the issuer signs by a key or an algorithm that is not accepted here.",
			"Compare algorithms and keys in its entry of tokens.issuers with how it signs these messages."})
	}
	if m.Stopped != "" {
		found = append(found, Problem{"issuer-events-stopped", Warning,
			fmt.Sprintf("%s says that its stream of security events is %s.", i.Name, m.Stopped),
			"What ends there goes on here until tokens expire.", "Enable the stream at the issuer."})
	}
	return found
}

func (i Issuer) keys(uptime time.Duration) (found []Problem) {
	const look = "The log says what came. Check the URL from this node."
	switch {
	case i.Fetched && i.Keys == 0 && uptime > settled:
		found = append(found, Problem{"issuer-keys-missing", Critical, fmt.Sprintf("The keys of %s can't be had.", i.Name),
			"All its tokens are refused by 503.", look})
	case i.Fetched && i.Keys > 0 && i.KeysAge > keysOld:
		found = append(found, Problem{"issuer-keys-old", Warning,
			fmt.Sprintf("The keys of %s could not be fetched for %s.", i.Name, readable.Duration(i.KeysAge)),
			"The last ones are in use. Tokens by a newer key are refused by 503.", look})
	}
	if i.KeysSkipped > 0 {
		found = append(found, Problem{"issuer-keys-skipped", Warning,
			fmt.Sprintf("%s publishes keys that can't be used: %d; of the first, %s.", i.Name, i.KeysSkipped, i.SkippedReason),
			"Tokens that they signed are refused. The other keys are in use.",
			"Have the issuer withdraw them, or replace them by strong keys with a kid each."})
	}
	return found
}
