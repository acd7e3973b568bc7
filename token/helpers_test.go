package token

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"testing"
	"time"

	"go.uber.org/goleak"

	"rescind/token/internal/tokentest"
	"rescind/token/jwks"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	testIssuer   = tokentest.Issuer
	testAudience = tokentest.Audience
	testSecret   = "k3Q9zT7vW1xY5bN8mR2pL6dF4hJ0sGcU+eA/iOo=" // of no other use
)

// What the tests of this package share with those below it.
type (
	node    = tokentest.Node
	doubter = tokentest.Doubter
)

var (
	epoch      = tokentest.Epoch
	atEpoch    = tokentest.AtEpoch
	newNode    = tokentest.NewNode
	lend       = tokentest.Lend
	advance    = tokentest.Advance
	testECKey  = tokentest.ECKey
	testRSAKey = tokentest.RSAKey
	jwk        = tokentest.JWK
	jwksOf     = tokentest.JWKS
	sign       = tokentest.Sign
	wantError  = tokentest.WantError
)

func b64(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

// signHS returns a token of exactly these header and payload bytes, signed with
// testSecret.
func signHS(header, payload string) string {
	input := b64([]byte(header)) + "." + b64([]byte(payload))
	sig, err := jwks.Algorithms["HS256"].Method.Sign(input, []byte(testSecret))
	if err != nil {
		panic(err)
	}
	return input + "." + b64(sig)
}

const hsHeader = `{"alg":"HS256"}`

// payload returns claims that every test verifier accepts, with more members
// appended, e.g. `"jti":"a"`.
func payload(more string) string {
	if more != "" {
		more = "," + more
	}
	return fmt.Sprintf(`{"iss":%q,"aud":%q,"sub":"alice","iat":%d,"exp":%d%s}`,
		testIssuer, testAudience, epoch.Unix(), epoch.Add(time.Hour).Unix(), more)
}

func hsIssuer() TrustedIssuer {
	return TrustedIssuer{
		Issuer: testIssuer, Audience: []string{testAudience},
		Algorithms: []string{"HS256"}, HS256Secret: []byte(testSecret),
	}
}

func jwksIssuer(jwks []byte, algs ...string) TrustedIssuer {
	return TrustedIssuer{Issuer: testIssuer, Audience: []string{testAudience}, Algorithms: algs, JWKS: jwks}
}

// newVerifier returns a verifier at epoch that trusts issuers; change may alter
// its configuration.
func newVerifier(t testing.TB, n *node, change func(*VerifierConfig), issuers ...TrustedIssuer) *Verifier {
	t.Helper()
	if n == nil {
		n = newNode(atEpoch)
	}
	issuers = relaxed(t, issuers)
	c := VerifierConfig{Issuers: issuers, Checker: n, Now: atEpoch, Logger: slog.New(slog.NewTextHandler(io.Discard, nil))}
	if change != nil {
		change(&c)
	}
	v, err := NewVerifier(context.Background(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(v.Close)
	return v
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
