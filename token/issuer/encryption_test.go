package issuer

import (
	"bytes"
	"crypto/rand"
	"errors"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/token"
	"rescind/token/jwe"
)

func encryptionKey(kid string) jwe.Key {
	secret := make([]byte, 32)
	rand.Read(secret)
	return jwe.Key{KeyID: kid, Algorithm: "dir", Encryption: "A256GCM", Key: secret}
}

func (w *world) setEncryptionKeys(t *testing.T, keys ...jwe.Key) {
	t.Helper()
	wantError(t, w.issuer.SetEncryptionKeys(keys), nil)
	wantError(t, w.verifier.SetIssuers([]token.TrustedIssuer{w.issuer.Trust()}), nil)
}

func TestEncryptedSession(t *testing.T) {
	w := newWorld(t, func(c *Config) { c.EncryptionKeys = []jwe.Key{encryptionKey("a")} })
	p := w.login(t, LoginOptions{})
	w.now = w.now.Add(time.Minute)
	next := w.refresh(t, p)
	w.retry(t, w.peer(t), p, next) // the very same bytes on another node

	nonces := map[string]bool{}
	for _, raw := range []string{p.AccessToken, p.RefreshToken, next.AccessToken, next.RefreshToken} {
		if !jwe.LooksEncrypted(raw) {
			t.Fatal("a token is not encrypted")
		}
		nonces[strings.Split(raw, ".")[2]] = true
	}
	if len(nonces) != 4 {
		t.Error("two tokens share a nonce")
	}
	_, err := w.verifier.Verify(next.RefreshToken)
	wantError(t, err, token.ErrType)
	verified, err := w.verifier.Verify(next.AccessToken)
	wantError(t, err, nil)
	w.node.MustRevoke(t, verified.Session())
	_, err = w.issuer.Refresh(t.Context(), next.RefreshToken)
	wantError(t, err, token.ErrRevoked)

	_, err = w.issuer.Login(t.Context(), "alice", LoginOptions{Claims: map[string]any{"x": strings.Repeat("x", 20_000)}})
	if invalid, ok := errors.AsType[*rescind.InvalidError](err); !ok || !strings.Contains(invalid.Problem, "encrypted") {
		t.Errorf("claims that fit only a signed token: %v", err)
	}
}

func TestEncryptionKeysChangeWithoutALogout(t *testing.T) {
	w := newWorld(t, nil)
	a, b := encryptionKey("a"), encryptionKey("b")
	staged := func(k jwe.Key) jwe.Key { k.DecryptOnly = true; return k }
	p := w.login(t, LoginOptions{})
	for step, c := range []struct {
		keys     []jwe.Key
		encrypts *jwe.Key
	}{
		{[]jwe.Key{staged(a)}, nil}, {[]jwe.Key{a}, &a}, {[]jwe.Key{staged(b), a}, &a}, {[]jwe.Key{b, a}, &b},
		{[]jwe.Key{b}, &b}, {[]jwe.Key{staged(b)}, nil}, {nil, nil},
	} {
		w.setEncryptionKeys(t, c.keys...)
		_, err := w.verifier.Verify(p.AccessToken)
		wantError(t, err, nil)
		p = w.refresh(t, p)
		if c.encrypts != nil {
			_, err = c.encrypts.Open(p.AccessToken)
		}
		if err != nil || jwe.LooksEncrypted(p.AccessToken) != (c.encrypts != nil) {
			t.Fatalf("step %d: the token is not encrypted as the keys say: %v", step, err)
		}
	}

	wrap, weak := a, a
	wrap.Algorithm, weak.Key = "A256KW", bytes.Repeat([]byte{1}, 32)
	for name, keys := range map[string][]jwe.Key{
		"twice": {a, a}, "no kid": {encryptionKey("")}, "key wrap": {wrap}, "weak": {weak},
	} {
		if w.issuer.SetEncryptionKeys(keys) == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}
