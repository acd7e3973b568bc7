package provider

import "rescind/internal/logout"

// The type what lists the things that an event can end.
type what uint8

const (
	endsNothing what = iota
	endsSession      // the session, if the subject names one; else everything of the subject
	endsSubject      // everything of the subject; a single token, if it names one
	endsRenamed      // all tokens of the subject, if its email address is its sub
	endsStream       // no token; the transmitter reports that it stops or resumes its stream
)

// eventType says what the node does about events of one type, or why it ignores them.
type eventType struct {
	ends what
	why  string

	// decides is the event's further action if Settings.EventsSuspend is set. The value logout.Revoke means that the
	// event has no further action.
	decides logout.Action
}

const (
	caep        = "https://schemas.openid.net/secevent/caep/event-type/"
	risc        = "https://schemas.openid.net/secevent/risc/event-type/"
	stream      = "https://schemas.openid.net/secevent/ssf/event-type/"
	oauthEvents = "https://schemas.openid.net/secevent/oauth/event-type/" // Google's Cross-Account Protection
)

// eventTypes are all that CAEP 1.0, RISC 1.0 and SSF 1.0 define, and those of Google. Each has
// a row in docs/server/security-events.md.
var eventTypes = map[string]eventType{
	caep + "session-revoked":   {ends: endsSession},
	caep + "credential-change": {ends: endsSubject},
	caep + "token-claims-change": {why: "the token still belongs to its holder, and the next token has " +
		"the new claims"},
	caep + "assurance-level-change":   {why: "routes that need an assurance level can require the acr claim"},
	caep + "device-compliance-change": {why: "tokens do not identify the device"},
	caep + "session-established":      {why: "the event reports the start of a session"},
	caep + "session-presented":        {why: "the event reports the use of a session"},
	caep + "risk-level-change":        {why: "the provider sends session-revoked for sessions that it stops trusting"},

	risc + "account-disabled":                   {ends: endsSubject, decides: logout.Suspend},
	risc + "account-purged":                     {ends: endsSubject},
	risc + "account-credential-change-required": {ends: endsSubject},
	risc + "credential-compromise":              {ends: endsSubject},
	risc + "sessions-revoked":                   {ends: endsSubject},
	risc + "account-enabled": {decides: logout.Reinstate, why: "the issuer does not have events-suspend, " +
		"and a new login yields tokens that are not revoked"},
	risc + "identifier-changed": {ends: endsRenamed, why: "tokens identify the account by sub, which " +
		"does not change"},
	risc + "identifier-recycled": {ends: endsRenamed, why: "tokens identify the account by sub, which " +
		"does not change"},
	risc + "opt-in": {why: "the event only reports whether more events about the " +
		"account will follow"},
	risc + "opt-out-initiated": {why: "the event only reports whether more events about the " +
		"account will follow"},
	risc + "opt-out-cancelled": {why: "the event only reports whether more events about the " +
		"account will follow"},
	risc + "opt-out-effective": {why: "the event only reports whether more events about the " +
		"account will follow"},
	risc + "recovery-activated":           {why: "the account still belongs to its owner"},
	risc + "recovery-information-changed": {why: "the account still belongs to its owner"},

	stream + "verification":   {why: "the event only tests the stream"},
	stream + "stream-updated": {ends: endsStream},

	oauthEvents + "tokens-revoked": {ends: endsSubject},
	oauthEvents + "token-revoked": {why: "the event identifies a refresh token by a digest that access tokens " +
		"do not carry"},
}

// EventTypes returns the known event types, and for each whether it can cause a revocation.
func EventTypes() map[string]bool {
	all := make(map[string]bool, len(eventTypes))
	for name, t := range eventTypes {
		all[name] = t.ends != endsNothing
	}
	return all
}
