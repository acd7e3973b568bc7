package ssf

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sync"
)

// Receiver configures a system that is notified of revocations, by push or by poll.
type Receiver struct {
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

func (r Receiver) sameClient(o Receiver) bool {
	return r.Client == o.Client && r.ClientIssuer == o.ClientIssuer
}

var receiverNames = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// CheckReceivers returns an error if the list of receivers is invalid.
func CheckReceivers(list []Receiver) error {
	seen, tokens := map[string]bool{}, map[string]bool{}
	for i, r := range list {
		digest, err := hex.DecodeString(r.SHA256)
		switch {
		case !receiverNames.MatchString(r.Name) || seen[r.Name]:
			return fmt.Errorf("ssf: receiver %d is named %.80q; give each receiver a unique name of letters, "+
				"digits, - and _", i+1, r.Name)
		case r.Audience == "":
			return fmt.Errorf("ssf: receiver %s has no audience", r.Name)
		case (r.Push == "" || r.CreatesStream) && r.SHA256 == "" && r.Client == "":
			return fmt.Errorf("ssf: receiver %s polls or creates its stream, so it needs sha256 or client", r.Name)
		case (r.Client == "") != (r.ClientIssuer == ""):
			return fmt.Errorf("ssf: receiver %s must set both client and client-issuer, or neither", r.Name)
		case r.Client != "" && slices.ContainsFunc(list[:i], r.sameClient):
			return fmt.Errorf("ssf: receiver %s has the same client as another receiver; give each its own", r.Name)
		case r.SHA256 != "" && (err != nil || len(digest) != sha256.Size):
			return fmt.Errorf("ssf: the sha256 of receiver %s must have 64 hexadecimal digits; create one with "+
				"'rescind keys hash --for admin'", r.Name)
		case r.SHA256 != "" && tokens[string(digest)]:
			return fmt.Errorf("ssf: receiver %s has the same token as another receiver; give each its own", r.Name)
		case r.Push == "" && r.TokenFile != "":
			return fmt.Errorf("ssf: receiver %s polls, so token-file does not apply; remove it", r.Name)
		}
		if r.Push != "" {
			if err := checkURL(r.Push); err != nil {
				return fmt.Errorf("ssf: the push URL of receiver %s: %w", r.Name, err)
			}
		}
		seen[r.Name], tokens[string(digest)] = true, true
	}
	return nil
}

// outlet is a receiver together with its queue.
type outlet struct {
	Receiver
	digest    []byte // of its token; nil: none
	queue     *queue
	announced memory        // for the goroutine of intake alone
	polls     chan struct{} // holds one for each poll that is kept open

	changing sync.Mutex // held while its stream is changed at this node

	mu    sync.Mutex // guards stats
	stats ReceiverStats
}

// ReceiverStats holds the counters of one receiver.
type ReceiverStats struct {
	Name      string
	Delivered uint64            // events that the receiver accepted
	Refused   map[string]uint64 // events that the receiver refused, by RFC 8935 code or "other"
	Dropped   uint64            // events lost to a full queue or a failed disk write
	Expired   uint64            // events whose revocation expired before delivery
	Failed    uint64            // failed push attempts
	Queued    int               // events in the queue
	Bytes     int64             // the size of the queued events
}

func (o *outlet) count(change func(*ReceiverStats)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change(&o.stats)
}

// wants reports whether the receiver subscribes to this kind of revocation.
func (o *outlet) wants(issuer string, from Origin) bool {
	return (o.Issuer == "" || o.Issuer != from.Issuer) && (len(o.Issuers) == 0 || slices.Contains(o.Issuers, issuer))
}

// Stats returns a snapshot of each receiver's counters.
func (t *Transmitter) Stats() []ReceiverStats {
	all := make([]ReceiverStats, len(t.outlets))
	for i, o := range t.outlets {
		o.mu.Lock()
		all[i] = o.stats
		all[i].Refused = maps.Clone(o.stats.Refused)
		o.mu.Unlock()
		all[i].Queued, all[i].Bytes, _ = o.queue.size()
	}
	return all
}

// Who returns the name of the receiver that has the given bearer token. It compares the token with every receiver's, so
// its timing reveals nothing.
func (t *Transmitter) Who(raw string) (name string, ok bool) {
	digest := sha256.Sum256([]byte(raw))
	for _, o := range t.outlets {
		if subtle.ConstantTimeCompare(digest[:], o.digest) == 1 {
			name, ok = o.Name, true
		}
	}
	return name, ok
}

func (t *Transmitter) outlet(name string) *outlet {
	for _, o := range t.outlets {
		if o.Name == name {
			return o
		}
	}
	return nil
}
