package signing

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/token/jwks"
)

// defaultKeep is the default for Rotation.Keep. It equals the default maximum token lifetime.
const defaultKeep = 30 * 24 * time.Hour

// Rotation is the schedule for replacing the keys of a KeySet. Rotation logs nobody out, because a key that has
// stopped signing still verifies until all its tokens have expired.
type Rotation struct {
	// Every is how long a key signs before RotateDue replaces it. 0 means that only RotateNow replaces keys.
	Every time.Duration

	// Ahead is how long a new key is published before it starts signing. It should exceed the time for which
	// verifiers cache the key set; package token fetches it about every 10 minutes. With 0, the key signs
	// immediately, and verifiers learn of it from its first token.
	Ahead time.Duration

	// Keep is how long a key verifies after it has stopped signing: the longest
	// lifetime of any token of the issuer, refresh tokens included. 0 means
	// 30 days.
	Keep time.Duration

	// Algorithm is the algorithm of new keys, one of [Algorithms]. Empty means the algorithm of the latest key.
	Algorithm string
}

func (r Rotation) withDefaults() (Rotation, error) {
	if r.Keep == 0 {
		r.Keep = defaultKeep
	}
	if r.Every < 0 || r.Ahead < 0 || r.Keep < 0 || r.Every != 0 && r.Ahead >= r.Every {
		return r, fmt.Errorf("signing: Rotation: Every %v, Ahead %v, Keep %v; none may be negative, "+
			"and Ahead must be less than Every", r.Every, r.Ahead, r.Keep)
	}
	return r, nil
}

// RotateNow publishes a new key that starts signing r.Ahead after now, and returns its kid. It also drops keys
// whose tokens have all expired.
func (s *KeySet) RotateNow(now time.Time, r Rotation) (kid string, err error) {
	r, err = r.withDefaults()
	if err != nil {
		return "", err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.addLocked(rescind.MillisOf(now), rescind.MillisOf(now.Add(r.Ahead)), r)
}

// RotateDue adds or drops keys if the schedule r requires it at now, and reports whether it changed anything. Call
// it about once a minute, in one process only, and call Save after a change. For a set that was never rotated, the
// schedule starts now.
func (s *KeySet) RotateDue(now time.Time, r Rotation) (changed bool, err error) {
	r, err = r.withDefaults()
	if err != nil || r.Every == 0 {
		return false, err
	}
	at := rescind.MillisOf(now)
	s.mu.Lock()
	defer s.mu.Unlock()
	latest := s.pairs[0]
	if latest.from.Add(r.Every-r.Ahead) <= at {
		_, err := s.addLocked(at, max(latest.from.Add(r.Every), at.Add(r.Ahead)), r)
		return err == nil, err
	}
	live := unexpired(s.pairs, at)
	if len(live) == len(s.pairs) {
		return false, nil
	}
	return true, s.replaceLocked(live)
}

// addLocked adds a key that starts signing at from, and drops the keys that have expired by now.
func (s *KeySet) addLocked(now, from rescind.Millis, r Rotation) (kid string, err error) {
	k, err := generateKey(cmp.Or(r.Algorithm, s.pairs[0].algorithm), from)
	if err != nil {
		return "", err
	}
	pairs := bySigning(append([]*Key{k}, unexpired(s.pairs, now)...))
	for i, next := range pairs[:len(pairs)-1] {
		if old := *pairs[i+1]; old.until == 0 {
			// A node whose clock is behind signs with the old key for a little longer.
			old.until = next.from.Add(r.Keep).Add(rescind.RetentionMargin)
			pairs[i+1] = &old
		}
	}
	if len(pairs) > jwks.MaxKeys {
		return "", fmt.Errorf(
			"signing: more than %d keys are still needed; rotate less often, or shorten the tokens' lifetime",
			jwks.MaxKeys,
		)
	}
	return k.kid, s.replaceLocked(pairs)
}

// unexpired returns the keys whose tokens may still be valid.
func unexpired(pairs []*Key, now rescind.Millis) []*Key {
	return slices.DeleteFunc(slices.Clone(pairs), func(k *Key) bool { return k.until != 0 && k.until <= now })
}

// Drop removes a leaked key. Its tokens are rejected in this process immediately, and by other verifiers once they
// have fetched the key set. Revoke its kid as well (see Issuer.RevokeKey), so that all verifiers reject them
// immediately. If it was the signing key, a new key signs from now on. The error is token.ErrUnknownKey if no key
// has that kid.
func (s *KeySet) Drop(kid string, now time.Time) error {
	at := rescind.MillisOf(now)
	s.mu.Lock()
	defer s.mu.Unlock()
	left := slices.DeleteFunc(slices.Clone(s.pairs), func(k *Key) bool { return k.kid == kid })
	if len(left) == len(s.pairs) {
		return fmt.Errorf("signing: dropping a key: %w", problem.ErrUnknownKey)
	}
	// Another key may take over signing only if it is not retired.
	if !slices.ContainsFunc(
		left,
		func(k *Key) bool { return k.from <= at && (k.until == 0 || k == signerOf(s.pairs, at)) },
	) {
		k, err := generateKey(s.pairs[0].algorithm, at)
		if err != nil {
			return err
		}
		left = append(left, k)
	}
	return s.replaceLocked(left)
}

// State is a key's current role in its KeySet.
type State string

const (
	stateNext     State = "next"     // published, not signing yet
	stateSigns    State = "signs"    // signs and verifies
	stateVerifies State = "verifies" // only verifies the tokens that it signed earlier
)

// Info describes a key of a KeySet.
type Info struct {
	KeyID string
	State State
	From  time.Time // when the key starts signing; zero means from the beginning
	Until time.Time // when its last token expires; zero if it has no successor yet
}

// Keys describes each key's state at now, newest first.
func (s *KeySet) Keys(now time.Time) []Info {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := rescind.MillisOf(now)
	signs := signerOf(s.pairs, at)
	var all []Info
	for _, k := range s.pairs {
		info := Info{KeyID: k.kid, State: stateVerifies, From: instant(k.from), Until: instant(k.until)}
		switch {
		case k == signs:
			info.State = stateSigns
		case k.from > at:
			info.State = stateNext
		}
		all = append(all, info)
	}
	return all
}

func instant(m rescind.Millis) time.Time {
	if m == 0 {
		return time.Time{}
	}
	return m.Time()
}
