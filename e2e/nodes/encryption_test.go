package nodes

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
	"rescind/token/jwe"
)

func newEncryptionKey() string {
	key := make([]byte, 32)
	rand.Read(key)
	return base64.StdEncoding.EncodeToString(key)
}

// TestServeEncrypts turns issuer.encryption-key-file on and changes its key while a session goes on.
func TestServeEncrypts(t *testing.T) {
	keys := t.TempDir()
	says(t, 0, "keys", "generate", "--dir", keys)
	settings := "admin: {token-file: DIR/admin}\nchecks: {token-schemes: [Bearer, JWT]}\n" +
		"issuer:\n  url: https://auth.example\n  keys-file: " + filepath.Join(keys, "issuer.jwks") + "\n"
	s := serveIn(t, settings)
	refresh := func(raw string) (next tokens) {
		t.Helper()
		resp, err := http.PostForm("http://"+s.addr+"/oauth2/token",
			url.Values{"grant_type": {"refresh_token"}, "refresh_token": {raw}})
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if err := json.NewDecoder(resp.Body).Decode(&next); err != nil {
			t.Fatal(err)
		}
		return next
	}
	var session tokens
	fixtures.Eventually(t, "a login", func() bool { return login(t, s.addr, adminToken, &session) })

	a, b := newEncryptionKey(), newEncryptionKey()
	for _, file := range []string{a + " decrypt-only\n", a + "\n", b + "\r\n" + a + "\r\n", b} {
		put(t, s.file("encryption"), file)
		s.change(settings + "  encryption-key-file: DIR/encryption\n")
		s.want(200, "a token from before the change", "GET", "/v1/check", session.Access, "")
		next := refresh(session.Refresh)
		if again := refresh(session.Refresh); again.Refresh != next.Refresh {
			t.Error("a retry gets another refresh token")
		}
		session = next
		want := !strings.Contains(file, "decrypt-only")
		if jwe.LooksEncrypted(session.Access) != want || jwe.LooksEncrypted(session.Refresh) != want {
			t.Fatalf("the tokens should be encrypted: %v", want)
		}
	}

	var once struct{ Token string }
	_, answer := s.ask("POST", "/v1/one-time-tokens", adminToken, `{"sub":"ada","purpose":"reset"}`)
	if err := json.Unmarshal([]byte(answer), &once); err != nil || !jwe.LooksEncrypted(once.Token) {
		t.Fatalf("no encrypted one-time token: %s", answer)
	}
	withScheme := func(method, path, raw, body string) int {
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+s.addr+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header = http.Header{"Authorization": {"JWT " + raw}, "Content-Type": {"application/json"}}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp.StatusCode
	}
	for _, want := range []int{200, 409} {
		got := withScheme("POST", "/v1/tokens/consume", once.Token, `{"mode":"available","purpose":"reset"}`)
		if got != want {
			t.Errorf("the one-time token gets %d, want %d", got, want)
		}
	}
	if got := withScheme("DELETE", "/v1/session", session.Access, ""); got != 200 {
		t.Errorf("the logout gets %d", got)
	}
	s.want(401, "after the logout", "GET", "/v1/check", session.Access, "")
	if refresh(session.Refresh).Access != "" {
		t.Error("the session is refreshed after the logout")
	}
}

// unsignedJWE saves key in file, and returns a token of Auth.js that is encrypted with that key.
func unsignedJWE(t *testing.T, file, key string) string {
	put(t, file, key)
	keys, err := jwe.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	encrypter, err := jwe.NewEncrypter(keys)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now().Unix()
	return encrypter.Encrypt(fmt.Sprintf(`{"sub":"ada","iat":%d,"exp":%d}`, now, now+3600))
}

// serveUnsignedJWE starts a node for the tokens of unsignedJWE, which are older than its list.
func serveUnsignedJWE(t *testing.T, file string) *served {
	return serveIn(t, "store: {empty-until: "+fixtures.EmptyUntilText()+"}\n"+
		"tokens: {issuers: [{issuer: app, allow-unsigned-jwe: true, decryption-keys-file: "+file+"}]}\n")
}

// TestServeUnsignedJWE: an entry for Auth.js has no signing key, and its tokens have no iss.
func TestServeUnsignedJWE(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keys")
	raw := unsignedJWE(t, file, newEncryptionKey())
	s := serveUnsignedJWE(t, file)
	s.want(200, "before the logout", "GET", "/v1/check", raw, "")
	s.want(200, "the logout", "DELETE", "/v1/session", raw, "")
	s.want(401, "after the logout", "GET", "/v1/check", raw, "")
}

// TestServeDropsADecryptionKey: the node notices the changed file by itself, and refuses a token that it has cached.
func TestServeDropsADecryptionKey(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keys")
	kept, dropped := newEncryptionKey(), newEncryptionKey()
	ofKept, ofDropped := unsignedJWE(t, file, kept), unsignedJWE(t, file, dropped)
	put(t, file, kept+"\n"+dropped)
	s := serveUnsignedJWE(t, file)
	s.want(200, "before its key is dropped", "GET", "/v1/check", ofDropped, "")
	put(t, file, kept)
	fixtures.Eventually(t, "the refusal of the cached token", func() bool {
		status, _ := s.ask("GET", "/v1/check", ofDropped, "")
		return status == 401
	})
	s.want(200, "a token of the other key", "GET", "/v1/check", ofKept, "")
}
