package recordfmt

// These are the issuer names of the records that Rescind stores for its own purposes. They keep those records apart
// from the revocations of every real issuer. They are part of the stored format.
const (
	AccountEventsIssuer   = "urn:rescind:account-events"   // the order of a provider's events about an account
	ClientAssertionIssuer = "urn:rescind:client-assertion" // the uses of OAuth client assertions
	IdempotencyKeyIssuer  = "urn:rescind:idempotency-key"  // the requests that have consumed a one-time token
	RetiredKeyIssuer      = "urn:rescind:retired-key"      // the signing keys that have been replaced
	EventStreamIssuer     = "urn:rescind:ssf-stream"       // the settings of Shared Signals streams
	OneTimeStoreIssuer    = "rescind.invalid/one-time"     // facts about the store of strict one-time tokens
)

// InternalIssuers returns all of those names. Records under any other name count as revocations, so a new name must be
// listed here.
func InternalIssuers() []string {
	return []string{
		AccountEventsIssuer, ClientAssertionIssuer, IdempotencyKeyIssuer, RetiredKeyIssuer, EventStreamIssuer,
		OneTimeStoreIssuer,
	}
}

// GuardIssuer is the issuer name of the revocations that a guard stores if it has only a secret.
const GuardIssuer = "app"
