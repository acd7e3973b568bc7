package provider

// what an event ends.
type what uint8

const (
	endsNothing what = iota
	endsSession      // the session, if the subject names one; else everything of the subject
	endsSubject      // everything of the subject; a single token, if it names one
	endsRenamed      // everything of the subject, where its email address is its sub
	endsStream       // or begins: the transmitter says whether it goes on sending events
)

// eventType says what is done about events of one type, or why nothing is.
type eventType struct {
	ends what
	why  string
}

const (
	caep        = "https://schemas.openid.net/secevent/caep/event-type/"
	risc        = "https://schemas.openid.net/secevent/risc/event-type/"
	stream      = "https://schemas.openid.net/secevent/ssf/event-type/"
	oauthEvents = "https://schemas.openid.net/secevent/oauth/event-type/" // Google's Cross-Account Protection
)

// eventTypes are all that CAEP 1.0, RISC 1.0 and SSF 1.0 define, and those of Google. Each has
// a row in docs/reference/security-events.md.
var eventTypes = map[string]eventType{
	caep + "session-revoked":          {ends: endsSession},
	caep + "credential-change":        {ends: endsSubject},
	caep + "token-claims-change":      {why: "the token stays its holder's; the next one has the new claims"},
	caep + "assurance-level-change":   {why: "a route that needs a level requires acr of the token"},
	caep + "device-compliance-change": {why: "no token names the device"},
	caep + "session-established":      {why: "it tells of a beginning"},
	caep + "session-presented":        {why: "it tells of a use"},
	caep + "risk-level-change":        {why: "the provider ends sessions that it no longer trusts by session-revoked"},

	risc + "account-disabled":                   {ends: endsSubject},
	risc + "account-purged":                     {ends: endsSubject},
	risc + "account-credential-change-required": {ends: endsSubject},
	risc + "credential-compromise":              {ends: endsSubject},
	risc + "sessions-revoked":                   {ends: endsSubject},
	risc + "account-enabled":                    {why: "logging in again brings tokens that are not revoked"},
	risc + "identifier-changed":                 {ends: endsRenamed, why: "tokens name the account by sub, which stays"},
	risc + "identifier-recycled":                {ends: endsRenamed, why: "tokens name the account by sub, which stays"},
	risc + "opt-in":                             {why: "it tells whether events about the account will follow"},
	risc + "opt-out-initiated":                  {why: "it tells whether events about the account will follow"},
	risc + "opt-out-cancelled":                  {why: "it tells whether events about the account will follow"},
	risc + "opt-out-effective":                  {why: "it tells whether events about the account will follow"},
	risc + "recovery-activated":                 {why: "the account is still its owner's"},
	risc + "recovery-information-changed":       {why: "the account is still its owner's"},

	stream + "verification":   {why: "it tests the stream"},
	stream + "stream-updated": {ends: endsStream},

	oauthEvents + "tokens-revoked": {ends: endsSubject},
	oauthEvents + "token-revoked":  {why: "it names a refresh token by a digest that access tokens don't have"},
}

// EventTypes returns the types of events that are known, and whether each may end something.
func EventTypes() map[string]bool {
	all := make(map[string]bool, len(eventTypes))
	for name, t := range eventTypes {
		all[name] = t.ends != endsNothing
	}
	return all
}
