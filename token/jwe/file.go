package jwe

import (
	"bytes"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"

	"rescind/internal/base/userfile"
	"rescind/internal/protocol/keys"
	"rescind/token/internal/strict"
	"rescind/token/jwks"
)

// Load reads a file of keys, for token.TrustedIssuer or issuer.Config. The file needs the same restrictive permissions
// as for signing.Load. Errors never quote its content. The file has one of two forms:
//
//   - A JWK Set of private keys. Each has an alg and, beside the members of RFC 7517, an enc; see [Key]. A key whose
//     key_ops lack encrypt is DecryptOnly.
//   - One key for dir and A256GCM on each line, as 32 bytes in base64 or hex. Its kid is derived from the key. The word
//     decrypt-only may follow the key.
func Load(path string) ([]Key, error) {
	raw, err := userfile.ReadPrivate(path, jwks.MaxBytes)
	if err != nil {
		return nil, fmt.Errorf("token: decryption keys: %w", userfile.Redact(err)) // path may be the key itself
	}
	raw = bytes.TrimSpace(raw)
	if !bytes.HasPrefix(raw, []byte("{")) {
		keys, err := parseLines(string(raw))
		if err != nil {
			return nil, fmt.Errorf("token: decryption keys: %s: %w", path, err)
		}
		return keys, nil
	}
	entries, err := jwks.Split(raw)
	if err != nil || len(entries) == 0 || len(entries) > jwks.MaxKeys {
		return nil, fmt.Errorf("token: decryption keys: %s is not a JWK Set of 1 to %d keys", path, jwks.MaxKeys)
	}
	keys := make([]Key, len(entries))
	for i, entry := range entries {
		if keys[i], err = parseKey(entry); err != nil {
			return nil, fmt.Errorf("token: decryption keys: %s: key %d: %w", path, i+1, err)
		}
	}
	return keys, nil
}

var errLine = errors.New("it is neither a JWK Set nor 32 bytes in base64 or hex; " +
	"create a key with 'openssl rand -base64 32'")

func parseLines(text string) (keys []Key, err error) {
	for line := range strings.Lines(text) {
		if line = userfile.Value(line); line == "" {
			continue
		}
		k, err := parseLine(line)
		if err != nil {
			return nil, fmt.Errorf("key %d: %w", len(keys)+1, err)
		}
		keys = append(keys, k)
	}
	if len(keys) == 0 || len(keys) > jwks.MaxKeys {
		return nil, fmt.Errorf("it must hold 1 to %d keys", jwks.MaxKeys)
	}
	return keys, nil
}

func parseLine(line string) (Key, error) {
	k := Key{Algorithm: algDir, Encryption: "A256GCM"}
	line, k.DecryptOnly = strings.CutSuffix(line, "decrypt-only")
	for _, encoding := range []string{"hex", "base64"} {
		secret, err := keys.DecodeHMACSecret([]byte(strings.TrimSpace(line)), encoding)
		if err != nil || len(secret) != encryptions[k.Encryption].key {
			continue
		}
		name, err := hkdf.Key(sha256.New, secret, nil, "rescind jwe kid", 6)
		if err != nil {
			return k, err
		}
		k.KeyID, k.Key = strict.Base64.EncodeToString(name), secret
		return k, k.validate()
	}
	return k, errLine
}

func parseKey(raw jsontext.Value) (Key, error) {
	var m struct {
		jwks.JWK
		Encryption string `json:"enc"`
	}
	if err := json.Unmarshal(raw, &m); err != nil {
		return Key{}, errors.New("it is not a JWK with an enc")
	}
	if err := checkDecrypts(m.JWK); err != nil {
		return Key{}, err
	}
	k := Key{KeyID: m.KeyID, Algorithm: m.Algorithm, Encryption: m.Encryption}
	k.DecryptOnly = len(m.Operations) > 0 && !slices.Contains(m.Operations, "encrypt")
	if m.Type == jwks.TypeSymmetric {
		secret, ok := strict.DecodeSegment(m.K)
		if !ok {
			return k, errors.New("its k is not canonical base64url")
		}
		k.Key = secret
		return k, k.validate()
	}
	key, err := m.Private()
	if err != nil {
		return k, err
	}
	k.Key = key
	return k, k.validate()
}

// checkDecrypts refuses a key whose use or key_ops do not allow decryption (RFC 7517 sections 4.2 and 4.3).
func checkDecrypts(m jwks.JWK) error {
	decrypts := func(op string) bool {
		return slices.Contains([]string{"decrypt", "unwrapKey", "deriveKey", "deriveBits"}, op)
	}
	switch {
	case m.Use != "" && m.Use != jwks.UseEncryption:
		return errors.New("its use is not enc")
	case len(m.Operations) > 0 && !slices.ContainsFunc(m.Operations, decrypts):
		return errors.New("its key_ops lack decrypt, unwrapKey, deriveKey and deriveBits")
	}
	return nil
}
