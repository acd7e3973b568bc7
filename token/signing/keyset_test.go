package signing

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
	"rescind/token/jwks"
)

func TestKeysSurviveAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	keys := must(Generate())
	for range 2 { // the second replaces the first
		if err := rotate(keys, 1); err != nil {
			t.Fatal(err)
		}
		if err := keys.Save(path); err != nil {
			t.Fatal(err)
		}
	}
	fixtures.WantMode(t, path, 0o600)
	if entries := must(os.ReadDir(filepath.Dir(path))); len(entries) != 1 {
		t.Errorf("files left behind: %v", entries)
	}
	loaded, err := Load(path)
	if err != nil {
		t.Fatal(err)
	}
	if len(loaded.pairs) != 2 || loaded.current().kid != keys.current().kid ||
		fmt.Sprint(must(loaded.current().jwk(true))) != fmt.Sprint(must(keys.current().jwk(true))) {
		t.Error("other keys than were saved")
	}
	if a, b := must(keys.JWKS()), must(loaded.JWKS()); string(a) != string(b) {
		t.Errorf("published %s; want %s", b, a)
	}
}

func TestPublishedKeysArePublic(t *testing.T) {
	keys := must(Generate())
	published := must(keys.JWKS())
	if strings.Contains(string(published), `"d"`) {
		t.Fatal("a private key is published")
	}
	set, err := jwks.Parse(published)
	if err != nil {
		t.Fatal(err)
	}
	found, err := set.Find(keys.current().kid, "ES256", jwks.Algorithms["ES256"])
	if err != nil || found[0].Algorithm != "ES256" {
		t.Errorf("published %s", published)
	}
}

// A key that is loaded again must keep its name without storing it.
func TestThumbprintIsTheKeyID(t *testing.T) {
	keys := []*Key{must(generateKey(RS256, 0)), must(generateKey(EdDSA, 0))}
	for scalar := range byte(255) { // Some of these have a coordinate that starts with a zero byte.
		private := must(ecdsa.ParseRawPrivateKey(elliptic.P256(), append(make([]byte, 31), scalar+1)))
		keys = append(keys, must(newKey(private)))
	}
	for _, k := range keys {
		members := map[string]string{ // RFC 7638 section 3.2
			RS256: fmt.Sprintf(`{"e":%q,"kty":"RSA","n":%q}`, k.form.E, k.form.N),
			EdDSA: fmt.Sprintf(`{"crv":"Ed25519","kty":"OKP","x":%q}`, k.form.X),
			ES256: fmt.Sprintf(`{"crv":"P-256","kty":"EC","x":%q,"y":%q}`, k.form.X, k.form.Y),
		}[k.algorithm]
		sum := sha256.Sum256([]byte(members))
		if want := base64.RawURLEncoding.EncodeToString(sum[:]); k.kid != want {
			t.Errorf("the kid of %s is %s, want %s", members, k.kid, want)
		}
	}
}

func TestKeyFilesThatAreRefused(t *testing.T) {
	private := func(change func(*jwks.JWK)) []byte { return jwksOf(jwk(testECKey(), "k", change)) }
	other := jwk(must(Generate()).current().private(), "k", nil)
	p384 := jwksOf(jwk(must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader)), "k", nil))
	for name, c := range map[string]struct {
		content []byte
		mode    os.FileMode
		want    string
	}{
		"readable by all": {private(nil), 0o644, "mode"},
		"public key":      {jwksOf(jwk(&testECKey().PublicKey, "k", nil)), 0o600, "not a private key"},
		"P-384":           {p384, 0o600, "not a key for ES256"},
		"other algorithm": {private(func(m *jwks.JWK) { m.Algorithm = "ES384" }), 0o600, "its alg"},
		"empty":           {[]byte(`{"keys":[]}`), 0o600, "0 keys"},
		"garbage":         {[]byte(`{`), 0o600, "not a JWK Set"},
		"halves differ":   {private(func(m *jwks.JWK) { m.X, m.Y = other.X, other.Y }), 0o600, "does not belong"},
		"d out of range":  {private(func(m *jwks.JWK) { m.D = strings.Repeat("_", 43) }), 0o600, "does not belong"},
		"same kid twice":  {jwksOf(jwk(testECKey(), "k", nil), other), 0o600, "same kid"},
		"kid too long":    {private(func(m *jwks.JWK) { m.KeyID = strings.Repeat("k", 129) }), 0o600, "kid"},
		"too large":       {make([]byte, jwks.MaxBytes+1), 0o600, "larger"},
	} {
		t.Run(name, func(t *testing.T) {
			if c.mode != 0o600 {
				fixtures.NeedFileModes(t)
			}
			path := filepath.Join(t.TempDir(), "keys.json")
			if err := os.WriteFile(path, c.content, c.mode); err != nil {
				t.Fatal(err)
			}
			_, err := Load(path)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("error %v does not mention %q", err, c.want)
			}
		})
	}
	if _, err := Load(filepath.Join(t.TempDir(), "none")); err == nil {
		t.Error("a missing file was loaded")
	}
	if err := must(Generate()).Save(filepath.Join(t.TempDir(), "no", "folder")); err == nil {
		t.Error("saved into a missing folder")
	}
}
