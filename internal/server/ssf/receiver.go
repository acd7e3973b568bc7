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

	"rescind/internal/protocol/parties"
)

// Receiver configures a system that is notified of revocations, by push or by poll.
type Receiver = parties.Receiver

var receiverNames = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// CheckReceivers returns an error if the list of receivers is invalid.
func CheckReceivers(list []Receiver) error {
	seen, tokens := map[string]bool{}, map[string]bool{}
	for i, r := range list {
		digest, err := hex.DecodeString(r.SHA256)
		hasSameClient := func(o Receiver) bool { return r.Client == o.Client && r.ClientIssuer == o.ClientIssuer }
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
		case r.Client != "" && slices.ContainsFunc(list[:i], hasSameClient):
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
	*Receiver // This pointer hides a key in the receiver's URL, because fmt follows only one level of pointers.

	digest    []byte // of its token; nil: none
	queue     *queue
	announced memory        // Only the goroutine of intake uses this field.
	polls     chan struct{} // a semaphore that limits the open polls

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
