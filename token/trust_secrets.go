package token

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"rescind/internal/base/userfile"
	"rescind/internal/protocol/keys"
	"rescind/token/jwks"
)

// secretKeys collects the HMAC keys of one issuer.
type secretKeys struct {
	issuer  TrustedIssuer
	allowed map[string]*jwks.Algorithm

	keys  [][]byte  // the decoded secrets; they share no memory with the caller
	set   *jwks.Set // built from keys
	short bool      // set exists only because of AllowShortSecret
}

// extraTextAdvice returns advice if a file with a secret seems to hold other text too, and otherwise "".
func extraTextAdvice(content []byte) string {
	switch {
	case userfile.HasAssignment(content):
		return "the file seems to have a line of an env file (NAME=value); save only the value in it"
	case userfile.HasComment(content):
		return "the file seems to have a comment; save only the secret in it"
	}
	return ""
}

// meantSecret returns the clean form of a secret file's content, without accidents such as a byte-order mark, quotes or
// a final line break. The text is decoded before that line break is removed, because the break has two bytes in UTF-16.
func meantSecret(content []byte) []byte {
	if clean := userfile.Secret(content); !bytes.Equal(clean, content) {
		return clean
	}
	return jwks.TrimNewline(content)
}

// loadSecrets returns the set of the issuer's HMAC secrets.
//
// A file may hold more than its author meant, such as a byte-order mark or quotes. The application may sign with
// those bytes or without them, so both forms are accepted if each is a good secret by itself. Whoever knows one form
// knows the other, so the second form lets nobody else sign.
//
// That does not hold for NAME=value. The supposed name may be the random part of a secret, so the value alone is not
// accepted.
func (c TrustedIssuer) loadSecrets(allowed map[string]*jwks.Algorithm, log *slog.Logger) (*jwks.Set, error) {
	s := secretKeys{issuer: c, allowed: allowed}
	if len(c.OtherSecrets)+len(c.RefreshSecrets) > 0 {
		s.allowed = map[string]*jwks.Algorithm{"HS256": jwks.Algorithms["HS256"]}
	}
	for _, secret := range c.RefreshSecrets { // These come first; see signsRefreshTokens.
		if err := s.add(secret); err != nil {
			return nil, fmt.Errorf("RefreshSecrets: %w", err)
		}
	}

	var ambiguous [][]byte
	for _, path := range slices.Concat([]string{c.HS256SecretFile}, c.HS256MoreSecretFiles) {
		if path == "" {
			continue
		}
		content, isAmbiguous, err := s.addFile(path, log)
		if err != nil {
			return nil, err
		}
		if isAmbiguous {
			ambiguous = append(ambiguous, content)
		}
	}

	for i, secret := range slices.Concat([][]byte{c.HS256Secret}, c.HS256MoreSecrets) {
		if secret == nil {
			continue
		}
		if err := s.add(secret); err != nil {
			return nil, err
		}
		if isMain := i == 0; isMain && keys.RepeatsPattern(s.last()) {
			return nil, keys.ErrPattern
		}
	}

	for _, content := range ambiguous { // These come last, so that they never take the place of another secret.
		s.addCleanForm(content, log)
	}
	if s.short {
		log.Warn("an HMAC secret is shorter than its algorithm needs, and easier to guess; rotate to a longer "+
			"secret by using hs256-more-secret-files, then remove allow-short-secret", "issuer", c.Issuer)
	}

	for _, secret := range c.OtherSecrets {
		if err := s.addOtherSecret(secret, log); err != nil {
			return nil, fmt.Errorf("OtherSecrets: %w", err)
		}
	}
	if s.hasPattern() { // A further secret is not refused, or nobody could rotate away from it.
		log.Warn("one of the further HMAC secrets repeats a short pattern, so anybody may guess it and sign tokens; "+
			"remove it as soon as its tokens have expired", "issuer", c.Issuer)
	}
	return s.set, nil
}

// addFile adds the secret in a file: its exact bytes without a final line break or, if those are refused, its clean
// form (see meantSecret). isAmbiguous reports that the exact bytes were added, and that the clean form differs.
func (s *secretKeys) addFile(path string, log *slog.Logger) (content []byte, isAmbiguous bool, err error) {
	content, err = userfile.Read(path, jwks.MaxBytes)
	if err != nil {
		return nil, false, fmt.Errorf("hs256-secret-file: use the path of a file that can be read: %w",
			userfile.Redact(err))
	}
	if err := userfile.CheckSecret(content); err != nil {
		return nil, false, fmt.Errorf("hs256-secret-file: %w, or in base64 with hs256-secret-encoding if the "+
			"issuer signs with exactly these bytes", err)
	}

	stored, meant := jwks.TrimNewline(content), meantSecret(content)
	if s.add(stored) == nil {
		meantKey, _ := s.decode(meant)
		isAmbiguous = !bytes.Equal(meantKey, s.last())
	} else {
		err = s.add(meant)
	}

	switch advice := extraTextAdvice(stored); {
	case err != nil && advice != "":
		return nil, false, fmt.Errorf("%w; %s", err, advice)
	case err != nil:
		return nil, false, err
	case path == s.issuer.HS256SecretFile && keys.RepeatsPattern(s.last()):
		return nil, false, keys.ErrPattern
	case advice != "":
		log.Warn("an HMAC secret file is used whole, so tokens signed with only a part of it are refused; "+advice,
			"issuer", s.issuer.Issuer)
	}
	return content, isAmbiguous, nil
}

// addCleanForm adds the clean form of an ambiguous file's content if that is a good secret, and logs a warning.
func (s *secretKeys) addCleanForm(content []byte, log *slog.Logger) {
	outcome := "tokens are accepted whether they are signed with the file's exact bytes or with the clean secret; " +
		"save the file as the issuer uses it"
	if err := s.add(meantSecret(content)); err != nil {
		outcome = "only the file's exact bytes verify tokens, because the clean secret is refused: " + err.Error()
	}
	accident := userfile.Accident(string(jwks.TrimNewline(content)))
	log.Warn("an HMAC secret file has "+accident+"; "+outcome, "issuer", s.issuer.Issuer)
}

// addOtherSecret adds one of OtherSecrets, which may have any length. Call it after the last call of add, which
// rebuilds s.set from s.keys and would drop this secret.
func (s *secretKeys) addOtherSecret(secret []byte, log *slog.Logger) error {
	key, err := s.decode(secret)
	if err = cmp.Or(err, jwks.CheckSecret(key, nil)); err != nil {
		return err
	}
	if len(key) < sha256.Size {
		log.Warn("one of OtherSecrets is shorter than 32 bytes, and easier to guess; remove it as soon as its "+
			"tokens have expired", "issuer", s.issuer.Issuer)
	}
	s.set.Keys = append(s.set.Keys, &jwks.Key{Type: jwks.TypeSymmetric, Public: key})
	return nil
}

// last returns the key that was added last.
func (s *secretKeys) last() []byte { return s.keys[len(s.keys)-1] }

// hasPattern reports whether one of the secrets repeats a short pattern.
func (s *secretKeys) hasPattern() bool {
	return slices.ContainsFunc(s.set.Keys, func(key *jwks.Key) bool {
		secret, _ := key.Public.([]byte)
		return keys.RepeatsPattern(secret)
	})
}

func (c TrustedIssuer) hasSecretFiles() bool {
	return c.HS256SecretFile != "" || len(c.HS256MoreSecretFiles) > 0
}

var errSecretCutOff = errors.New("hs256-secret-file: the new secret is only the beginning of the one in effect, so " +
	"the file seems half written; write it again, or restart to use that secret")

// isCutOff reports whether next has a new secret that is a prefix of a secret in old, which may be nil. That suggests a
// half-written file. A secret has no format, so nothing else would show that the file is incomplete.
func isCutOff(next, old *jwks.Set) bool {
	if old == nil {
		return false
	}
	for _, key := range next.Keys {
		secret, _ := key.Public.([]byte)
		isKnown, isBeginning := false, false
		for _, oldKey := range old.Keys {
			oldSecret, _ := oldKey.Public.([]byte)
			isKnown = isKnown || bytes.Equal(oldSecret, secret)
			isBeginning = isBeginning || bytes.HasPrefix(oldSecret, secret)
		}
		if isBeginning && !isKnown {
			return true
		}
	}
	return false
}

// signsRefreshTokens reports whether key is one of the issuer's RefreshSecrets. Those are tried first, so a secret that
// is also listed elsewhere still signs no access token.
func (t *trusted) signsRefreshTokens(key *jwks.Key) bool {
	return t.refreshKeys > 0 && slices.Contains(t.keys().Keys[:t.refreshKeys], key)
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
	if keys.IsPublished(userfile.Secret(stored)) {
		return nil, keys.ErrPublished
	}
	key, err := keys.DecodeHMACSecret(stored, s.issuer.HS256SecretEncoding)
	if err != nil {
		return nil, fmt.Errorf("hs256-secret-encoding: %w", err)
	}
	return key, nil
}
