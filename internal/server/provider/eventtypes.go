package provider

import "rescind/internal/logout"

// eventEffect says which tokens an event revokes.
type eventEffect uint8

const (
	endsNothing eventEffect = iota
	endsSession             // the session, if the subject names one; else everything of the subject
	endsSubject             // everything of the subject; a single token, if it names one
	endsRenamed             // all tokens of the subject, if its email address is its sub
	endsStream              // no token; the transmitter reports that it stops or resumes its stream
)

// eventType says what the node does about events of one type.
type eventType struct {
	ends eventEffect

	// accountAction suspends or reinstates the subject if the issuer has Settings.EventsSuspend. It is nil if the event
	// does neither.
	accountAction *logout.Action

	// whyIgnored is the reason that the node reports when it ignores the event. A type that acts only under a certain
	// setting has one too, for the case that the setting is off.
	whyIgnored string
}

const (
	caep        = "https://schemas.openid.net/secevent/caep/event-type/"
	risc        = "https://schemas.openid.net/secevent/risc/event-type/"
	stream      = "https://schemas.openid.net/secevent/ssf/event-type/"
	oauthEvents = "https://schemas.openid.net/secevent/oauth/event-type/" // Google's Cross-Account Protection
)

// Several event types share these reasons for being ignored.
const (
	subIsUnchanged   = "tokens identify the account by sub, which does not change"
	onlyAboutOptOut  = "the event only reports whether more events about the account will follow"
	ownerIsUnchanged = "the account still belongs to its owner"
)

// eventTypes holds all types that CAEP 1.0, RISC 1.0 and SSF 1.0 define, and those of Google. Each has a row in
// docs/server/security-events.md.
var eventTypes = map[string]eventType{
	// The node always acts on these events.
	caep + "session-revoked":                    {ends: endsSession},
	caep + "credential-change":                  {ends: endsSubject},
	risc + "account-disabled":                   {ends: endsSubject, accountAction: new(logout.Suspend)},
	risc + "account-purged":                     {ends: endsSubject},
	risc + "account-credential-change-required": {ends: endsSubject},
	risc + "credential-compromise":              {ends: endsSubject},
	risc + "sessions-revoked":                   {ends: endsSubject},
	oauthEvents + "tokens-revoked":              {ends: endsSubject},
	stream + "stream-updated":                   {ends: endsStream},

	// The node acts on this event only if the issuer has Settings.EventsSuspend.
	risc + "account-enabled": {
		accountAction: new(logout.Reinstate),
		whyIgnored:    "the issuer does not have events-suspend, and a new login yields tokens that are not revoked",
	},

	// The node acts on these events only if a subject's email address is its sub.
	risc + "identifier-changed":  {ends: endsRenamed, whyIgnored: subIsUnchanged},
	risc + "identifier-recycled": {ends: endsRenamed, whyIgnored: subIsUnchanged},

	// The node always ignores the remaining events.
	caep + "token-claims-change": {
		whyIgnored: "the token still belongs to its holder, and the next token has the new claims",
	},
	caep + "risk-level-change": {
		whyIgnored: "the provider sends session-revoked for sessions that it stops trusting",
	},
	caep + "assurance-level-change":   {whyIgnored: "routes that need an assurance level can require the acr claim"},
	caep + "device-compliance-change": {whyIgnored: "tokens do not identify the device"},
	caep + "session-established":      {whyIgnored: "the event reports the start of a session"},
	caep + "session-presented":        {whyIgnored: "the event reports the use of a session"},

	risc + "opt-in":                       {whyIgnored: onlyAboutOptOut},
	risc + "opt-out-initiated":            {whyIgnored: onlyAboutOptOut},
	risc + "opt-out-cancelled":            {whyIgnored: onlyAboutOptOut},
	risc + "opt-out-effective":            {whyIgnored: onlyAboutOptOut},
	risc + "recovery-activated":           {whyIgnored: ownerIsUnchanged},
	risc + "recovery-information-changed": {whyIgnored: ownerIsUnchanged},

	stream + "verification": {whyIgnored: "the event only tests the stream"},
	oauthEvents + "token-revoked": {
		whyIgnored: "the event identifies a refresh token by a digest that access tokens do not carry",
	},
}

// EventTypes returns the known event types, and for each whether it can cause a revocation.
func EventTypes() map[string]bool {
	all := make(map[string]bool, len(eventTypes))
	for name, t := range eventTypes {
		all[name] = t.ends != endsNothing
	}
	return all
}
