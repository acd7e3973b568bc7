package token

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func savedAs(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "saved")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// inUTF16 returns ASCII text as Windows PowerShell saves it.
func inUTF16(text string) string {
	return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
}

// Taking these bytes for the secret would refuse every token of an issuer that signs with the text.
func TestSecretFileInUTF16NeedsAMark(t *testing.T) {
	issuer := hsIssuer()
	issuer.HS256Secret, issuer.HS256SecretFile = nil, savedAs(t, inUTF16("0123456789abcdef9f8e7d6c5b4a3210")[2:])
	config := VerifierConfig{Issuers: []TrustedIssuer{issuer}, DangerouslyIgnoreRevocations: true}
	_, err := NewVerifier(t.Context(), config)
	if err == nil || !strings.Contains(err.Error(), "UTF-16 without a byte-order mark") {
		t.Errorf("got %v, want the cause", err)
	}
}

func TestSecretFilesAsPeopleSaveThem(t *testing.T) {
	const secret, short = "0123456789abcdef9f8e7d6c5b4a3210fedcba98", "0123456789abcdef9f8e7d6c5b4a321"
	unmarked := inUTF16(secret)[2:]
	const random = "\x9f\x03" + secret + "\n"
	for name, c := range map[string]struct {
		saved, encoding, warning string
		accepted                 []string
		refused                  string
	}{
		"plain":        {saved: secret + "\n", accepted: []string{secret}, refused: secret + "\n"},
		"a mark":       {saved: "\uFEFF" + secret, warning: "byte-order", accepted: []string{secret, "\uFEFF" + secret}},
		"two newlines": {saved: secret + "\n\n", warning: "line break", accepted: []string{secret, secret + "\n\n"}},
		"quotes":       {saved: `"` + secret + "\"\r\n", warning: "quotes", accepted: []string{secret, `"` + secret + `"`}},
		"UTF-16":       {saved: inUTF16(secret), warning: "UTF-16", accepted: []string{secret, inUTF16(secret)}},
		"big-endian":   {saved: "\xfe\xff\x00" + unmarked + "\n", warning: "UTF-16", accepted: []string{secret}},
		"a zero byte":  {saved: "\x00" + secret, accepted: []string{"\x00" + secret}, refused: secret},
		"binary":       {saved: random, accepted: []string{random}, refused: strings.TrimSpace(random)},
		"base64":       {saved: inUTF16(b64([]byte(secret))), encoding: "base64", accepted: []string{secret}},
		"an env file": {
			saved: "JWT_SECRET=" + secret + "\n", warning: "env file", accepted: []string{"JWT_SECRET=" + secret},
			refused: secret,
		},
		"export":          {saved: "# app\nexport x='" + secret + "'", warning: "env file", refused: secret},
		"properties":      {saved: "jwt.secret = " + secret, warning: "env file", refused: secret},
		"padding":         {saved: strings.ToUpper("x"+secret) + "==\n"},
		"a random equals": {saved: "a8x=" + secret, accepted: []string{"a8x=" + secret}, refused: secret},
		"too short without its quotes": {
			saved: "'" + short + "'", warning: "has 31 bytes", accepted: []string{"'" + short + "'"}, refused: short,
		},
	} {
		t.Run(name, func(t *testing.T) {
			issuer := hsIssuer()
			issuer.HS256Secret, issuer.HS256SecretFile, issuer.HS256SecretEncoding = nil, savedAs(t, c.saved), c.encoding
			var log strings.Builder
			v := newVerifier(t, nil, func(c *VerifierConfig) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) }, issuer)
			for _, key := range c.accepted {
				if _, err := v.Verify(sign(t, "HS256", []byte(key), hsHeader, payload(""))); err != nil {
					t.Errorf("signed with %q: %v", key, err)
				}
			}
			_, err := v.Verify(sign(t, "HS256", []byte(c.refused), hsHeader, payload("")))
			wantError(t, err, ErrSignature)
			logged := log.String()
			if strings.Contains(logged, "HMAC") != (c.warning != "") || !strings.Contains(logged, c.warning) {
				t.Errorf("want the warning %q, got %q", c.warning, logged)
			}
			if strings.Contains(logged, short) {
				t.Error("the log has the secret")
			}
		})
	}
}

func TestKeyFilesAsPeopleSaveThem(t *testing.T) {
	const twoKeys = `-----BEGIN PUBLIC KEY-----
MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEaxfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiY
wpZP40Li/hp/m47n60p8D54WK84zV2sxXs7LtkBoN79R9Q==
-----END PUBLIC KEY-----
-----BEGIN PUBLIC KEY-----
MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEfPJ7GI0DT36KUjgDBLUaw8CJaeJ38hs1pgtI/Edm
mXgHd1UQ247QQCk9msafdDDbun2t5jzpgimeBLedInhz0Q==
-----END PUBLIC KEY-----
`
	const withEncryptionKey = `{"keys": [{"kty": "EC", "crv": "P-256", "kid": "k0", "use": "sig",
"x": "axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY", "y": "T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"},
{"kty": "EC", "crv": "P-256", "kid": "k1", "use": "enc",
"x": "fPJ7GI0DT36KUjgDBLUaw8CJaeJ38hs1pgtI_EdmmXg", "y": "B3dVENuO0EApPZrGn3Qw27p9reY86YIpngS3nSJ4c9E"}]}`
	const oneKey = `{"kty": "EC", "crv": "P-256",
"x": "axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY", "y": "T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"}
`
	for text, want := range map[string]int{twoKeys: 2, withEncryptionKey: 1, oneKey: 1} {
		for _, saved := range []string{text, "\uFEFF" + text, inUTF16(text), strings.ReplaceAll(text, "\n", "\r\n ")} {
			set, err := TrustedIssuer{JWKSFile: savedAs(t, saved)}.loadKeys(nil, slog.New(slog.DiscardHandler))
			if err != nil || len(set.Keys) != want {
				t.Errorf("%.30q: want %d keys, got %v, %v", saved, want, set, err)
			}
		}
	}
}

func TestRefusedKeyFilesNameTheCause(t *testing.T) {
	for want, issuer := range map[string]TrustedIssuer{
		"base64 -d":   {JWKSFile: savedAs(t, b64([]byte("-----BEGIN PUBLIC KEY-----\n")))},
		"private key": {JWKSFile: savedAs(t, `{"kty": "EC", "d": "AA"}`)},
		"symmetric":   {JWKSFile: savedAs(t, `{"kty": "oct", "k": "AA"}`)},
		"env file":    {HS256SecretFile: savedAs(t, "JWT_SECRET=00ff"), HS256SecretEncoding: "hex"},
	} {
		_, err := issuer.loadKeys(nil, slog.New(slog.DiscardHandler))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestAFileWithARepeatedPatternServesOnlyARotation(t *testing.T) {
	weak, good := savedAs(t, "12345678901234567890123456789012\n"), savedAs(t, testSecret)
	start := func(main string, more ...string) error {
		issuer := hsIssuer()
		issuer.HS256Secret, issuer.HS256SecretFile, issuer.HS256MoreSecretFiles = nil, main, more
		v, err := NewVerifier(t.Context(), VerifierConfig{Issuers: []TrustedIssuer{issuer}, Checker: newNode(atEpoch)})
		if err == nil {
			v.Close()
		}
		return err
	}

	if err := start(weak, good); err == nil || !strings.Contains(err.Error(), "hs256-more-secret-files") {
		t.Errorf("as the main secret, the pattern gets %v, want the cure", err)
	}
	if err := start(good, weak); err != nil {
		t.Errorf("as a further secret, the pattern gets %v", err)
	}
}
