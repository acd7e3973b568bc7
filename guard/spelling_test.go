package guard_test

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"rescind"
	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

var rawURL = base64.RawURLEncoding

// format issues tokens, and has the parser of an application that accepts several spellings of them.
type format struct {
	issue   func(payload []byte) string
	accepts func(raw string) (payload []byte, err error)
	respell func(raw string) []string // returns further spellings that only this format has
}

func signedFormat(key jose.SigningKey, public any) format {
	signer := must(jose.NewSigner(key, (&jose.SignerOptions{}).WithHeader("kid", "k12")))
	return format{
		issue: func(payload []byte) string { return must(must(signer.Sign(payload)).CompactSerialize()) },
		accepts: func(raw string) ([]byte, error) {
			//lint:ignore SA1019 Applications call this function, which accepts the most spellings.
			parsed, err := jose.ParseSigned(raw, []jose.SignatureAlgorithm{key.Algorithm})
			if err != nil {
				return nil, err
			}
			return parsed.Verify(public)
		},
		respell: func(raw string) []string {
			parts := strings.Split(raw, ".")
			signature := must(rawURL.DecodeString(parts[2]))
			s := new(big.Int).SetBytes(signature[len(signature)-32:])
			s.Sub(elliptic.P256().Params().N, s).Abs(s).FillBytes(signature[len(signature)-32:])
			return []string{
				parts[0] + "." + parts[1] + "." + rawURL.EncodeToString(signature),
				fmt.Sprintf(` {"protected":%q,"payload":%q,"signature":%q}`, parts[0], parts[1], parts[2]),
			}
		},
	}
}

func encryptedFormat(alg jose.KeyAlgorithm) format {
	key := bytes.Repeat([]byte{1}, 32)
	encrypter := must(jose.NewEncrypter(jose.A256GCM, jose.Recipient{Algorithm: alg, Key: key}, nil))
	return format{
		issue: func(payload []byte) string { return must(must(encrypter.Encrypt(payload)).CompactSerialize()) },
		accepts: func(raw string) ([]byte, error) {
			//lint:ignore SA1019 Applications call this function, which accepts the most spellings.
			parsed, err := jose.ParseEncrypted(raw, []jose.KeyAlgorithm{alg}, []jose.ContentEncryption{jose.A256GCM})
			if err != nil {
				return nil, err
			}
			return parsed.Decrypt(key)
		},
		respell: func(raw string) []string {
			p := strings.Split(raw, ".")
			ciphertext, tag := must(rawURL.DecodeString(p[3])), must(rawURL.DecodeString(p[4]))
			return []string{
				strings.Join([]string{p[0], "AAAA", p[2], p[3], p[4]}, "."),
				strings.Join([]string{p[0], p[1], p[2], rawURL.EncodeToString(ciphertext[:1]),
					rawURL.EncodeToString(append(ciphertext[1:], tag...))}, "."),
				fmt.Sprintf(`{"protected":%q,"encrypted_key":%q,"iv":%q,"ciphertext":%q,"tag":%q}`, p[0], p[1], p[2], p[3], p[4]),
			}
		},
	}
}

// linkFormat is a payload and its MAC, each in the given encoding.
func linkFormat(encode func([]byte) string, decode func(string) ([]byte, error)) format {
	mac := func(payload []byte) []byte { return new(sha256.Sum256(append(bytes.Clone(secret), payload...)))[:] }
	return format{
		issue: func(payload []byte) string { return encode(payload) + ":" + encode(mac(payload)) },
		accepts: func(raw string) ([]byte, error) {
			first, second, _ := strings.Cut(raw, ":")
			payload, err := decode(first)
			if sum, malformed := decode(second); err != nil || malformed != nil || !bytes.Equal(sum, mac(payload)) {
				return nil, errors.New("forged")
			}
			return payload, nil
		},
		respell: func(raw string) []string { return []string{strings.ToUpper(raw)} },
	}
}

// lenientJWT stands for the parsers that take padding, both alphabets and further parts.
func lenientJWT(f format) format {
	accepts := f.accepts
	f.accepts = func(raw string) ([]byte, error) {
		parts := strings.Split(strings.NewReplacer("=", "", "+", "-", "/", "_").Replace(raw), ".")
		return accepts(strings.Join(parts[:min(3, len(parts))], "."))
	}
	f.respell = func(raw string) []string {
		return []string{strings.NewReplacer("-", "+", "_", "/").Replace(raw), raw + ".", raw + ".a.b"}
	}
	return f
}

// spellings returns the changed forms of raw that the format's parser accepts.
func (f format) spellings(raw string) (accepted []string) {
	all := f.respell(raw)
	for i := range len(raw) + 1 {
		endsPart := i == len(raw) || strings.ContainsRune(".:=", rune(raw[i]))
		if endsPart || i%29 == 0 {
			for _, insert := range []string{"\n", "\r\n", " ", "\u00a0", "=", "=="} {
				all = append(all, raw[:i]+insert+raw[i:])
			}
		}
		if endsPart && i > 0 {
			for _, last := range "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_" {
				all = append(all, raw[:i-1]+string(last)+raw[i:])
			}
		}
	}
	for _, spelling := range all {
		if _, err := f.accepts(spelling); err == nil && spelling != raw {
			accepted = append(accepted, spelling)
		}
	}
	return accepted
}

func TestEverySpellingIsTheSameToken(t *testing.T) {
	t.Parallel()
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	hs256 := signedFormat(jose.SigningKey{Algorithm: jose.HS256, Key: secret}, secret)
	for name, f := range map[string]format{
		"HS256":         hs256,
		"ES256":         signedFormat(jose.SigningKey{Algorithm: jose.ES256, Key: key}, &key.PublicKey),
		"lenient":       lenientJWT(hs256),
		"direct JWE":    encryptedFormat(jose.DIRECT),
		"wrapped JWE":   encryptedFormat(jose.A256KW),
		"Base64":        linkFormat(rawURL.EncodeToString, rawURL.DecodeString),
		"padded Base64": linkFormat(base64.StdEncoding.EncodeToString, base64.StdEncoding.DecodeString),
		"hexadecimal":   linkFormat(hex.EncodeToString, hex.DecodeString),
	} {
		t.Run(name, func(t *testing.T) {
			withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) { trySpellings(t, g, f) })
		})
	}
}

func trySpellings(t *testing.T, g *guard.Guard, f format) {
	ctx, n := t.Context(), 1000
	issue := func(claim string) string {
		n++
		return f.issue(fmt.Appendf(nil, `{"signs":"???>>>~~~",%q:"%d"}`, claim, n))
	}
	for _, end := range []func(context.Context, guard.Claims) error{g.LogoutClaims, g.UseOnce} {
		for _, claim := range []string{"n", "nn", "jti", "sid"} {
			for _, byUsual := range []bool{true, false} {
				raw, other := issue(claim), issue(claim)
				spellings := f.spellings(raw)
				if len(spellings) == 0 {
					t.Fatalf("the parser accepts only one spelling of %s", raw)
				}
				if byUsual {
					wantErr(t, end(ctx, own(raw)), nil)
				} else {
					wantErr(t, end(ctx, own(spellings[len(spellings)-1])), nil)
				}
				for _, spelling := range append(spellings, raw) {
					c := own(spelling)
					if err := g.CheckClaims(ctx, c); strings.HasSuffix(spelling, "}") {
						for _, err := range []error{err, g.LogoutClaims(ctx, c), g.UseOnce(ctx, c)} {
							wantText(t, err, "Claims.Raw is JSON")
						}
					} else if !errors.Is(err, token.ErrRevoked) || g.UseOnce(ctx, c) == nil {
						t.Fatalf("%q has ended, but %q gives %v, or can be used", raw, spelling, err)
					}
				}
				wantErr(t, g.CheckClaims(ctx, own(other)), nil)
			}
		}
	}
}

func TestSpellingsOfAnEndedTokenAddNoRecords(t *testing.T) {
	withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, node *rescindtest.Node) {
		f := signedFormat(jose.SigningKey{Algorithm: jose.HS256, Key: secret}, secret)
		raw := f.issue([]byte(`{"n":1}`))
		wantErr(t, g.LogoutClaims(t.Context(), own(raw)), nil)
		for _, spelling := range f.spellings(raw) {
			parts := strings.Split(spelling, ".")
			if len(parts) != 3 || strings.HasPrefix(raw, parts[0]+"."+parts[1]+".") {
				continue
			}
			wantErr(t, g.LogoutClaims(t.Context(), own(spelling)), nil)
			written := rescind.Token{Issuer: guard.DefaultIssuer, ID: writtenID(parts[0] + "." + parts[1])}
			if node.Check(written) != rescind.Valid {
				t.Fatalf("%q has a record of its own", spelling)
			}
		}
	})
}

// Readers of the feed look a token up as it is written.
func TestLogoutIsAlsoStoredAsWritten(t *testing.T) {
	withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, node *rescindtest.Node) {
		for i, end := range []func(context.Context, guard.Claims) error{g.LogoutClaims, g.UseOnce} {
			raw := base64.StdEncoding.EncodeToString(fmt.Append(nil, "a link with padding, ", i))
			wantErr(t, end(t.Context(), own(raw)), nil)
			written := rescind.Token{Issuer: guard.DefaultIssuer, ID: writtenID(raw), IssuedAt: rescind.MillisOf(time.Now())}
			if verdict := node.Check(written); verdict != rescind.Revoked {
				t.Errorf("%s is %v as written", raw, verdict)
			}
		}
	})
}

func writtenID(text string) string {
	return rescind.DerivedIDPrefix + rawURL.EncodeToString(new(sha256.Sum256([]byte(text)))[:])
}

func TestSimilarOpaqueTokensStayApart(t *testing.T) {
	withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		for _, pattern := range []string{"Link-%d", "reset-token-for-the-user-%d", "opaque-%032x"} {
			for i := range 10 {
				wantErr(t, g.UseOnce(t.Context(), own(fmt.Sprintf(pattern, i))), nil)
			}
		}
	})
}
