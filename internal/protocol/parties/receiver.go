package parties

import "rescind/internal/base/secret"

// Receiver configures a system that is notified of revocations, by push or by poll.
type Receiver struct {
	secret.Redacted[*Receiver] `yaml:"-"`

	// Name identifies the receiver in logs and metrics, and names its stream and its queue. It has 1 to 64 letters,
	// digits, - and _. Renaming a receiver loses its queued events.
	Name string `yaml:"name"`

	// Audience is the aud of the receiver's events. It is required.
	Audience string `yaml:"audience"`

	// Push is the URL to which events are pushed (RFC 8935). It must use https, or http on loopback. Empty means
	// that the receiver polls (RFC 8936).
	Push string `yaml:"push"`

	// TokenFile names a file with the bearer token for Push. The code that sets Token reads the file.
	TokenFile string `yaml:"token-file"`

	// Token returns the bearer token for Push; it is called for each event. nil
	// sends none.
	Token func() (string, error) `yaml:"-"`

	// SHA256 is the digest, in 64 hexadecimal digits, of the bearer token with which the receiver polls and manages
	// its stream. A receiver that polls needs either SHA256 or Client.
	SHA256 string `yaml:"sha256"`

	// Client and ClientIssuer let the receiver authenticate with access tokens that have this client_id and iss.
	// The scope ssf.manage allows everything, ssf.read allows reading, and ssf.manage.poll allows polling.
	Client       string `yaml:"client"`
	ClientIssuer string `yaml:"client-issuer"`

	// CreatesStream withholds events until the receiver has created its stream. Otherwise the stream exists from
	// the start.
	CreatesStream bool `yaml:"creates-stream"`

	// Suspensions adds the RISC events account-disabled, for a suspension without an end, and account-enabled, for a
	// reinstatement. The receiver cannot opt out of them by changing its stream.
	Suspensions bool `yaml:"suspensions"`

	// Issuer is the iss of the events that the receiver itself transmits. Revocations that those events caused are
	// not sent back to it. Empty means that it transmits none.
	Issuer string `yaml:"issuer"`

	// Issuers restricts the events to the sessions and subjects of these issuers. Empty means all issuers.
	Issuers []string `yaml:"issuers"`
}
