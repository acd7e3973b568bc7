package keys

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"rescind/internal/base/secret"
)

// maxSecrets limits the secrets of a Ring, because undecryptable data costs one attempt with each.
const maxSecrets = 64

// Ring holds all the secrets that a cluster has had. The first secret keys the digests for as long as the data exists,
// because no node has the identifiers to compute them again. All keys that authenticate or encrypt are derived from the
// current secret.
//
// A change takes three steps: add a secret, use it, retire the one before. Nodes that are one
// step apart work together.
type Ring struct {
	secret.Redacted[*Ring]

	Secrets [][]byte // oldest first; one or two of them are not retired
	Retired int      // how many of the first are retired
	Current int      // the index of the one that encrypts; at least Retired
}

// RingOf returns the ring whose Text is key. Any other key is the only secret of its ring. An empty key stands for the
// result of Secret.
func RingOf(key []byte) Ring {
	if r, err := ParseRing(key); err == nil {
		return r
	}
	return Ring{Secrets: [][]byte{Secret(key)}}
}

// FromFile returns the key in a file cluster.key, for RingOf: 32 bytes until it is first changed, and
// the text of a ring from then on. Errors repeat nothing of the content.
func FromFile(content []byte) ([]byte, error) {
	if secret, ok := Decode(string(content)); ok {
		return secret, nil
	}
	if _, err := ParseRing(content); err != nil {
		return nil, fmt.Errorf("it must be 32 bytes in base64, as created by `rescind keys generate`, or a key file "+
			"written by `rescind keys cluster` (%w)", err)
	}
	return content, nil
}

// ParseRing reads what Text wrote. Errors repeat nothing of it.
func ParseRing(text []byte) (Ring, error) {
	var r Ring
	var states []string
	for i, line := range strings.Split(string(text), "\n") {
		state, encoded, _ := strings.Cut(strings.TrimSpace(line), " ")
		if state == "" || state[0] == '#' {
			continue
		}
		secret, ok := Decode(encoded)
		switch {
		case !ok:
			return Ring{}, fmt.Errorf("line %d is not a state and a key", i+1)
		case holds(r.Secrets, secret):
			return Ring{}, fmt.Errorf("line %d repeats a key", i+1)
		case len(states) == maxSecrets:
			return Ring{}, fmt.Errorf("there are more than %d keys", maxSecrets)
		case state == "retired" && r.Retired == len(states):
			r.Retired++
		}
		r.Secrets, states = append(r.Secrets, secret), append(states, state)
	}
	switch strings.Join(states[r.Retired:], " ") {
	case "current", "current accepted", "accepted current":
		r.Current = slices.Index(states, "current")
		return r, nil
	}
	return Ring{}, errors.New("retired keys must come first, then one current key and at most one accepted")
}

// Text returns the ring as the file cluster.key holds it.
func (r Ring) Text() []byte {
	text := []byte("# The keys of a Rescind cluster, oldest first. Keep every line: stored revocations need them.\n")
	for i, secret := range r.Secrets {
		state := "accepted"
		if i < r.Retired {
			state = "retired"
		} else if i == r.Current {
			state = "current"
		}
		text = fmt.Appendf(text, "%s %s\n", state, base64.StdEncoding.EncodeToString(secret))
	}
	return text
}

// Accepted returns the secrets that are not retired, the current one first.
func (r Ring) Accepted() [][]byte {
	return slices.Concat(r.Secrets[r.Current:], r.Secrets[r.Retired:r.Current])
}

// IsRetired reports whether secret is among the retired ones.
func (r Ring) IsRetired(secret []byte) bool { return holds(r.Secrets[:r.Retired], secret) }

func holds(secrets [][]byte, secret []byte) bool {
	return slices.ContainsFunc(secrets, func(s []byte) bool { return bytes.Equal(s, secret) })
}

// Due returns the name of the next step: "add" unless a change is under way, then "use" or "retire".
func (r Ring) Due() string {
	switch {
	case r.Current < len(r.Secrets)-1:
		return "use"
	case r.Current > r.Retired:
		return "retire"
	}
	return "add"
}

// Taken returns the name of the last step, or "" if the key has never been changed.
func (r Ring) Taken() string {
	if len(r.Secrets) == 1 {
		return ""
	}
	return map[string]string{"use": "add", "retire": "use", "add": "retire"}[r.Due()]
}

// Step returns the ring after the step that is due. It fails only if the ring cannot hold another secret.
func (r Ring) Step() (Ring, error) {
	switch due := r.Due(); {
	case due == "use":
		r.Current++
	case due == "retire":
		r.Retired++
	case len(r.Secrets) == maxSecrets:
		return r, fmt.Errorf("a cluster can have at most %d keys over its lifetime; rotate transport keys "+
			"instead", maxSecrets)
	default:
		secret := make([]byte, 32)
		rand.Read(secret) // never fails
		r.Secrets = append(slices.Clip(r.Secrets), secret)
	}
	return r, nil
}
