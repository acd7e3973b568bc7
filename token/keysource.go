package token

import (
	"bytes"
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"rescind/internal/userfile"
	"rescind/token/internal/fetch"
	"rescind/token/internal/hmacsecret"
	"rescind/token/jwks"
)

// KeySource describes the keys of one issuer that come from a URL, for metrics.
type KeySource struct {
	Issuer string
	URL    string // without what may be secret in it

	// Keys is how many keys are at hand; 0: none have been had yet.
	Keys int

	// Age is how long ago the fetch of the last good set began, which a source
	// that is down does not take away. It means nothing while Keys is 0.
	Age time.Duration

	Failures uint64 // fetches that failed or brought no good set, in all

	// Skipped is how many keys the issuer publishes that can't be used: weak, malformed,
	// or under the kid of another. Tokens that they signed are refused. Reason says what
	// is wrong with the first of them.
	Skipped int
	Reason  string
}

// KeySources describes where keys are fetched from, by issuer. Safe for
// concurrent use.
func (v *Verifier) KeySources() []KeySource {
	var all []KeySource
	for _, t := range v.trust.Load().issuers {
		if t.remote != nil {
			all = append(all, v.keySource(t))
		}
	}
	slices.SortFunc(all, func(a, b KeySource) int { return cmp.Compare(a.Issuer, b.Issuer) })
	return all
}

func (v *Verifier) keySource(t *trusted) KeySource {
	s := KeySource{Issuer: t.Issuer}
	set := t.keys()
	if set != nil {
		s.Keys = set.Len()
	}
	if t.remote == nil {
		return s
	}
	s.URL, s.Failures = fetch.Redact(t.remote.URL()), t.remote.Failed()
	if set != nil {
		s.Age, s.Skipped = v.config.Now().Sub(t.remote.AsOf()), len(set.Skipped)
	}
	if s.Skipped > 0 {
		s.Reason = set.Skipped[0].Reason
	}
	return s
}

// secretKeys collects the HMAC keys of one issuer.
type secretKeys struct {
	issuer  TrustedIssuer
	allowed map[string]*jwks.Algorithm

	keys  [][]byte  // decoded, in memory of their own
	set   *jwks.Set // of keys
	short bool      // set exists only because of AllowShortSecret
}

// loadSecrets returns the set of the issuer's HMAC secrets.
//
// A file may hold more than its author meant, such as a byte-order mark or quotes. The application may sign with
// those bytes or without them, so both forms are accepted if each is a good secret by itself. Whoever knows one form
// knows the other, so the second form lets nobody else sign.
func (c TrustedIssuer) loadSecrets(allowed map[string]*jwks.Algorithm, log *slog.Logger) (*jwks.Set, error) {
	s := secretKeys{issuer: c, allowed: allowed}
	var doubtful [][]byte
	for _, path := range slices.Concat([]string{c.HS256SecretFile}, c.HS256MoreSecretFiles) {
		if path == "" {
			continue
		}
		content, err := userfile.Read(path, jwks.MaxBytes)
		if err != nil {
			return nil, fmt.Errorf("hs256-secret-file: use the path of a file that can be read: %w", userfile.Redact(err))
		}
		stored := jwks.TrimNewline(content)
		if meant := userfile.Secret(stored); s.add(stored) != nil {
			err = s.add(meant)
		} else if key, _ := s.decode(meant); !bytes.Equal(key, s.keys[len(s.keys)-1]) {
			doubtful = append(doubtful, stored)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, secret := range slices.Concat([][]byte{c.HS256Secret}, c.HS256MoreSecrets) {
		if secret == nil {
			continue
		}
		if err := s.add(secret); err != nil {
			return nil, err
		}
	}
	for _, stored := range doubtful { // These come last, so that they never take the place of another secret.
		outcome := "tokens are accepted whether they are signed with the file's exact bytes or with the clean secret; " +
			"save the file as the issuer uses it"
		if err := s.add(userfile.Secret(stored)); err != nil {
			outcome = "only the file's exact bytes verify tokens, because the clean secret is refused: " + err.Error()
		}
		log.Warn("an HMAC secret file has "+userfile.Accident(string(stored))+"; "+outcome, "issuer", c.Issuer)
	}
	if s.short {
		log.Warn("an HMAC secret is shorter than its algorithm needs, and easier to guess; rotate to a longer "+
			"secret by using hs256-more-secret-files, then remove allow-short-secret", "issuer", c.Issuer)
	}
	return s.set, nil
}

// add adds the key that stored encodes. After an error, s is unchanged.
func (s *secretKeys) add(stored []byte) error {
	key, err := s.decode(stored)
	if err != nil {
		return err
	}
	keys := append(slices.Clone(s.keys), key)
	set, err := jwks.Secrets(keys, s.allowed)
	short := err != nil && s.issuer.AllowShortSecret
	if short {
		set, err = jwks.ShortSecrets(keys)
	}
	if err == nil {
		s.keys, s.set, s.short = keys, set, short
	}
	return err
}

func (s *secretKeys) decode(stored []byte) ([]byte, error) {
	// A published secret is recognizable only before it is decoded. Quotes or a byte-order mark do not make it secret.
	if hmacsecret.IsPublished(userfile.Secret(stored)) {
		return nil, hmacsecret.ErrPublished
	}
	key, err := hmacsecret.Decode(stored, s.issuer.HS256SecretEncoding)
	if err != nil {
		return nil, fmt.Errorf("hs256-secret-encoding: %w", err)
	}
	return key, nil
}
