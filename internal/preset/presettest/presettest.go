// Package presettest mints tokens in the default shape of each preset's library.
package presettest

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// Sample is the shape of a library's tokens.
//
// The templates are JSON objects with these placeholders: $iss, $user (digits), $session, $jti (random for each
// token), $iat and $exp.
type Sample struct {
	Header string

	// Access is the template of an access token, which lives for Lifetime.
	Access   string
	Lifetime time.Duration

	// Refresh is the template of a refresh token with the same key, which lives for RefreshLifetime. It may be empty.
	Refresh         string
	RefreshLifetime time.Duration

	// Other is the template of another token with the same key that must open nothing. It may be empty.
	Other string

	// Backdated is how far iat lies before the true time of issue.
	Backdated time.Duration

	// SecretBytes is the length of the secret. Zero means that the library signs with RS256.
	SecretBytes int
	// Base64 means that the application's settings hold the secret in base64.
	Base64 bool
}

// Login says to whom and when a token is issued.
type Login struct {
	Issuer, User, Session string
	At                    time.Time
}

// Mint signs template for a login. The token expires lifetime after the login.
func (s Sample) Mint(t testing.TB, template string, l Login, lifetime time.Duration) string {
	t.Helper()
	claims := strings.NewReplacer(
		"$iss", l.Issuer, "$user", l.User, "$session", l.Session, "$jti", rand.Text(),
		"$iat", strconv.FormatInt(l.At.Add(-s.Backdated).Unix(), 10),
		"$exp", strconv.FormatInt(l.At.Add(lifetime).Unix(), 10),
	).Replace(template)
	encode := base64.RawURLEncoding.EncodeToString
	input := encode([]byte(s.Header)) + "." + encode([]byte(claims))
	var method jwt.SigningMethod = jwt.SigningMethodHS256
	var key any = s.secret()
	switch {
	case s.SecretBytes == 0:
		method, key = jwt.SigningMethodRS256, rsaKey(t)
	case strings.Contains(s.Header, "HS512"):
		method = jwt.SigningMethodHS512
	}
	signature, err := method.Sign(input, key)
	if err != nil {
		t.Fatal(err)
	}
	return input + "." + encode(signature)
}

// KeyFile writes the secret or the public key as an application keeps it, and returns the path.
func (s Sample) KeyFile(t testing.TB) string {
	t.Helper()
	content := s.secret()
	switch {
	case s.SecretBytes == 0:
		der, err := x509.MarshalPKIXPublicKey(&rsaKey(t).PublicKey)
		if err != nil {
			t.Fatal(err)
		}
		content = pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})
	case s.Base64:
		content = base64.StdEncoding.AppendEncode(nil, content)
	}
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func (s Sample) secret() []byte {
	return []byte("k7Qz2LwX9vRb4NcT1yHs6JdM8fPa3GuE5iVo0ZxBqKt7Wm2Ce9Yr4Ln1Sh6Dj8Fp"[:s.SecretBytes])
}

var generateRSAKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

func rsaKey(t testing.TB) *rsa.PrivateKey {
	t.Helper()
	key, err := generateRSAKey()
	if err != nil {
		t.Fatal(err)
	}
	return key
}
