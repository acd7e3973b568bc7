package jwks

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"unicode"

	"rescind/internal/protocol/keys"
)

// minDistinctBytes distinguishes "aaaa..." and "secretsecret..." from random secrets. The chance that 32 random bytes,
// even written in hexadecimal, have fewer distinct values is below one in a million.
const minDistinctBytes = 8

// minShortSecret is the minimum length of a secret in bytes, even with allow-short-secret.
const minShortSecret = 16

// CheckSecret returns an error if an HMAC secret is too short for the strongest allowed algorithm, is easy to
// guess, or is really a public key. Such a secret would let anyone sign tokens.
func CheckSecret(secret []byte, allowed map[string]*Algorithm) error {
	need := 0
	for _, a := range allowed {
		need = max(need, a.secret)
	}
	switch {
	case keys.IsPublished(secret):
		return keys.ErrPublished
	case len(secret) < need:
		return fmt.Errorf("the HMAC secret has %d bytes; the allowed algorithms need at least %d random ones, "+
			"or %d with allow-short-secret", len(secret), need, minShortSecret)
	case looksPublic(secret):
		return errPublicKey
	case !LooksRandom(secret):
		return errors.New("the HMAC secret repeats a few characters; use random bytes")
	}
	return nil
}

var errPublicKey = errors.New(
	"the HMAC secret is a key or certificate; anybody who knows the public key could sign tokens")

// checkShortSecret is CheckSecret for a secret that may be shorter than its algorithm needs. A short secret must not
// look as if a person had typed it.
func checkShortSecret(secret []byte) error {
	if len(secret) >= Algorithms["HS256"].secret {
		return CheckSecret(secret, nil)
	}
	switch {
	case keys.IsPublished(secret):
		return keys.ErrPublished
	case len(secret) < minShortSecret:
		return fmt.Errorf("the HMAC secret has %d bytes; even allow-short-secret needs at least %d random ones",
			len(secret), minShortSecret)
	case looksPublic(secret):
		return errPublicKey
	case looksTyped(secret):
		return errors.New("the HMAC secret is short and easy to guess; use random bytes")
	}
	return nil
}

// looksTyped reports whether a short secret contains a common word, or is mostly repetitions and runs such as 1234.
func looksTyped(secret []byte) bool {
	lower := bytes.ToLower(secret)
	for _, word := range []string{"secret", "password", "passphrase", "changeme", "change-me", "change_me", "qwerty"} {
		if bytes.Contains(lower, []byte(word)) {
			return true
		}
	}
	predictable := 0
	for i := 1; i < len(secret); i++ {
		step := int(secret[i]) - int(secret[i-1])
		if step >= -1 && step <= 1 || bytes.Contains(secret[:i], secret[i-1:i+1]) {
			predictable++
		}
	}
	repeats := bytes.Contains(secret[1:], secret[:len(secret)/2])
	return repeats || predictable >= len(secret)*3/4
}

// looksPublic reports whether secret is a PEM block, a JWK or JWK Set, an SSH
// key, or a DER key or certificate, bare or in base64.
func looksPublic(secret []byte) bool {
	s := bytes.TrimFunc(secret, unicode.IsSpace)
	switch {
	case bytes.Contains(s, []byte("-----BEGIN")), bytes.HasPrefix(s, []byte("ssh-")),
		bytes.HasPrefix(s, []byte("ecdsa-sha2-")):
		return true
	case bytes.HasPrefix(s, []byte("{")) && jsontext.Value(s).IsValid():
		return true
	}
	if isDER(secret) {
		return true
	}
	der, err := base64.StdEncoding.DecodeString(string(s))
	return err == nil && isDER(der)
}

func isDER(b []byte) bool {
	_, pkix := x509.ParsePKIXPublicKey(b)
	_, pkcs1 := x509.ParsePKCS1PublicKey(b)
	_, cert := x509.ParseCertificate(b)
	return pkix == nil || pkcs1 == nil || cert == nil
}

// LooksRandom reports whether secret has at least 8 distinct byte values.
func LooksRandom(secret []byte) bool {
	var seen [256]bool
	n := 0
	for _, c := range secret {
		if !seen[c] {
			seen[c] = true
			n++
		}
	}
	return n >= minDistinctBytes
}

// TrimNewline removes the line break that editors and echo add at the end of a file, provided that the rest is
// printable ASCII. It returns binary data unchanged.
func TrimNewline(b []byte) []byte {
	t := bytes.TrimSuffix(bytes.TrimSuffix(b, []byte("\n")), []byte("\r"))
	for _, c := range t {
		if c < ' ' || c > '~' {
			return b
		}
	}
	return t
}
