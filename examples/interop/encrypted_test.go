package interop_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/rescindtest"
	"rescind/token"
	"rescind/token/jwe"
	"rescind/token/jwks"
)

func orFatal[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func randomKey(n int) []byte {
	key := make([]byte, n)
	rand.Read(key)
	return key
}

type decryptionJWK struct {
	jwks.JWK
	Encryption string `json:"enc"`
}

// decryptionJWKs returns a key for every pair of alg and enc.
func decryptionJWKs(t *testing.T) (keys []decryptionJWK) {
	rsaKey := orFatal(rsa.GenerateKey(rand.Reader, 2048))(t)
	ecKey := orFatal(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))(t)
	for enc, size := range map[string]int{
		"A128GCM": 16, "A192GCM": 24, "A256GCM": 32, "A128CBC-HS256": 32, "A192CBC-HS384": 48, "A256CBC-HS512": 64,
	} {
		for alg, key := range map[string]any{
			"dir": randomKey(size), "A128KW": randomKey(16), "A192KW": randomKey(24), "A256KW": randomKey(32),
			"A128GCMKW": randomKey(16), "A192GCMKW": randomKey(24), "A256GCMKW": randomKey(32),
			"RSA-OAEP": rsaKey, "RSA-OAEP-256": rsaKey,
			"ECDH-ES": ecKey, "ECDH-ES+A128KW": ecKey, "ECDH-ES+A192KW": ecKey, "ECDH-ES+A256KW": ecKey,
		} {
			described := orFatal(jwks.Of(key, alg+" "+enc))(t)
			described.Algorithm = alg
			keys = append(keys, decryptionJWK{described, enc})
		}
	}
	return keys
}

// TestEncryptedByOtherLibraries: jose and jwcrypto encrypt tokens with every algorithm, and Rescind accepts and revokes
// them. Both libraries decrypt what Rescind encrypts.
func TestEncryptedByOtherLibraries(t *testing.T) {
	keys, secret, ownKey := decryptionJWKs(t), rand.Text()+rand.Text(), randomKey(32)
	file := filepath.Join(t.TempDir(), "keys.jwks")
	if err := os.WriteFile(file, orFatal(json.Marshal(map[string]any{"keys": keys}))(t), 0o600); err != nil {
		t.Fatal(err)
	}
	trust := token.TrustedIssuer{
		Issuer: "app", Algorithms: []string{"HS256"}, HS256Secret: []byte(secret),
		DecryptionKeys: orFatal(jwe.Load(file))(t), AllowUnsignedJWE: true,
	}
	own := orFatal(jwe.NewEncrypter([]jwe.Key{{KeyID: "k", Algorithm: "dir", Encryption: "A256GCM", Key: ownKey}}))(t)

	const python = "/usr/bin/python3"
	for name, c := range map[string]struct{ probe, run []string }{
		"jose":     {[]string{"node", "-e", "require('jose')"}, []string{"node", "testdata/encrypt.js"}},
		"jwcrypto": {[]string{python, "-c", "import jwcrypto"}, []string{python, "testdata/encrypt.py"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("NODE_PATH", "/usr/share/nodejs")
			if err := exec.Command(c.probe[0], c.probe[1:]...).Run(); err != nil {
				t.Skipf("%s is not installed: %v", name, err)
			}
			kit := rescindtest.New(t, trust)
			now := kit.Clock.Now()
			var stderr strings.Builder
			library := exec.Command(c.run[0], c.run[1:]...)
			library.Stderr = &stderr
			library.Stdin = bytes.NewReader(orFatal(json.Marshal(map[string]any{
				"keys": keys, "secret": secret, "own": own.Encrypt("a.signed.token"), "ownKey": ownKey,
				"claims": map[string]any{"iss": "app", "sub": "ada", "iat": now.Unix(), "exp": now.Add(time.Hour).Unix()},
			}))(t))
			out, err := library.Output()
			var answer struct {
				Tokens    []string
				Decrypted string
			}
			if err != nil || json.Unmarshal(out, &answer) != nil || len(answer.Tokens) <= len(keys) {
				t.Fatalf("%d tokens, error %v\n%s", len(answer.Tokens), err, &stderr)
			}
			if answer.Decrypted != "a.signed.token" {
				t.Errorf("Rescind's token is decrypted to %q", answer.Decrypted)
			}
			for _, raw := range answer.Tokens {
				verified, err := kit.Verifier.Verify(raw)
				if err != nil {
					t.Fatalf("%v: %+v", err, kit.Verifier.Report().Explain(raw).Diagnosis)
				}
				orFatal(kit.Node.Revoke(t.Context(), verified.This(), rescind.AckLocal))(t)
				if _, err := kit.Verifier.Verify(raw); !errors.Is(err, token.ErrRevoked) {
					t.Errorf("after its revocation: %v", err)
				}
			}
		})
	}
}
