package guard_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/rescindtest"
	"rescind/token"
)

// fileKey is the content of a key file, with a part of the key that no message may repeat.
type fileKey struct {
	content, part string
	method        jwt.SigningMethod
	private       any
}

func (k fileKey) sign() string {
	all := claims{"sub": "ada", "sid": "phone", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()}
	return must(jwt.NewWithClaims(k.method, all).SignedString(k.private))
}

func newFileKey(format string) fileKey {
	public, private, _ := ed25519.GenerateKey(nil)
	key := fileKey{method: jwt.SigningMethodEdDSA, private: private}
	switch format {
	case "key set":
		x := base64.RawURLEncoding.EncodeToString(public)
		key.content = fmt.Sprintf(`{"keys":[{"x":%q,"kty":"OKP","crv":"Ed25519"}]}`, x)
		key.part = x[:12]
	case "PEM":
		der := must(x509.MarshalPKIXPublicKey(public))
		key.content = string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))
		key.part = base64.StdEncoding.EncodeToString(der)[16:28]
	case "secret", "further secret":
		key.content = rand.Text() + rand.Text() + rand.Text()
		key.part = key.content[:12]
		key.method = jwt.SigningMethodHS256
		key.private = []byte(key.content)
	}
	return key
}

// mount publishes a key in dir as Kubernetes does, and gives every version the same time.
func mount(t *testing.T, dir, content string) {
	t.Helper()
	version := must(os.MkdirTemp(dir, "..version"))
	file := filepath.Join(version, "key")
	wantErr(t, os.WriteFile(file, []byte(content), 0o600), nil)
	wantErr(t, os.Chtimes(file, time.Unix(1, 0), time.Unix(1, 0)), nil)
	wantErr(t, os.Symlink(version, filepath.Join(dir, "..next")), nil)
	wantErr(t, os.Rename(filepath.Join(dir, "..next"), filepath.Join(dir, "..data")), nil)
}

// sharedLog is a log that the test reads while the guard's goroutine runs.
type sharedLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *sharedLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

// take returns what has been logged since the last call.
func (l *sharedLog) take() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.text.Reset()
	return l.text.String()
}

func TestKeyFilesAreReread(t *testing.T) {
	fixtures.NeedSymlinks(t)
	for _, format := range []string{"key set", "PEM", "secret", "further secret"} {
		t.Run(format, func(t *testing.T) {
			log, dir := new(sharedLog), t.TempDir()
			first, second := newFileKey(format), newFileKey(format)
			path := filepath.Join(dir, "key")
			mount(t, dir, first.content)
			wantErr(t, os.Symlink(filepath.Join("..data", "key"), path), nil)

			issuer := token.TrustedIssuer{Issuer: "app", AllowNoIss: true, Algorithms: []string{first.method.Alg()}}
			switch format {
			case "secret":
				issuer.HS256SecretFile = path
			case "further secret":
				issuer.HS256Secret = secret
				issuer.HS256MoreSecretFiles = []string{path}
			default:
				issuer.JWKSFile = path
			}

			synctest.Test(t, func(t *testing.T) {
				cfg := guard.Config{Issuer: issuer, Lifetime: lifetime, Logger: slog.New(slog.NewTextHandler(log, nil))}
				g := must(guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg))
				defer g.Close()
				wantKeys := func(after string, good, bad fileKey, warnings int) {
					t.Helper()
					synctest.Sleep(7 * time.Second)
					if _, err := g.Check(t.Context(), good.sign()); err != nil {
						t.Errorf("after %s: %v", after, err)
					}
					if _, err := g.Check(t.Context(), bad.sign()); token.Status(err) != 401 {
						t.Errorf("after %s, the other key gets %v", after, err)
					}
					text := log.take()
					repeatsKey := strings.Contains(text, first.part) || strings.Contains(text, second.part)
					if strings.Count(text, "previous keys stay in effect") != warnings || repeatsKey {
						t.Errorf("after %s, want %d warnings without a key: %s", after, warnings, text)
					}
				}

				wantKeys("the start", first, second, 0)
				mount(t, dir, second.content)
				wantKeys("a swap", second, first, 0)

				damages := map[string]string{
					"emptying": "", "blanking": "\n", "half a write": second.content[:len(second.content)/2],
				}
				if format == "PEM" {
					damages["a cut in the second BEGIN line"] = first.content + second.content[:8]
					damages["a cut in the second key"] = first.content + second.content[:50]
				}
				for damage, content := range damages {
					wantErr(t, os.WriteFile(path, []byte(content), 0o600), nil)
					wantKeys(damage, second, first, 1)
				}
				wantErr(t, os.Remove(path), nil)
				wantKeys("a removal", second, first, 1)

				wantErr(t, os.WriteFile(path, []byte(first.content), 0o600), nil)
				wantKeys("the repair", first, second, 0)
			})
		})
	}
}

func TestACommentInASecretFileIsReported(t *testing.T) {
	value := string(secret)
	for content, warns := range map[string]bool{
		"# production\n" + value + "\n":          true,
		"\uFEFF#production\r\n" + value + "\r\n": true,
		"// production\n" + value:                true,
		value + "\n# rotated in spring\n":        true,
		value + "  # production\n":               true,
		"#" + value + "\n":                       false,
		value + "\n" + value + "\n":              false, // openssl wraps a long secret.
	} {
		log, path := new(sharedLog), filepath.Join(t.TempDir(), "secret")
		wantErr(t, os.WriteFile(path, []byte(content), 0o600), nil)
		issuer := token.TrustedIssuer{Issuer: "app", Algorithms: []string{"HS256"}, HS256SecretFile: path}
		cfg := guard.Config{Issuer: issuer, Lifetime: lifetime, Logger: slog.New(slog.NewTextHandler(log, nil))}
		must(guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg)).Close()

		if text := log.take(); strings.Contains(text, "have a comment") != warns || strings.Contains(text, value) {
			t.Errorf("for %q, the log has: %s", content, text)
		}
	}
}
