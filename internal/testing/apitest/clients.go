package apitest

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"rescind/internal/server/httpapi"
)

// Digest returns the SHA-256 digest of s in hexadecimal, as the settings hold a token.
func Digest(s string) string {
	d := sha256.Sum256([]byte(s))
	return hex.EncodeToString(d[:])
}

// The secrets of the clients that WithClients adds.
const (
	AppSecret   = "s3cret of the app: 100%"
	GuestSecret = "secret-of-the-resource-server"
)

// SecretHash returns a cheap bcrypt hash of a client's secret.
func SecretHash(t testing.TB, secret string) string {
	t.Helper()
	b, err := bcrypt.GenerateFromPassword([]byte(secret), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// WithClients adds a confidential client, a public one, and a resource server.
func WithClients(t testing.TB) func(*httpapi.Config) {
	return func(c *httpapi.Config) {
		c.Clients = []httpapi.Client{
			{ID: "app", SecretHash: SecretHash(t, AppSecret)},
			{ID: "mobile"},
			{ID: "https://rs.example/a b", SecretHash: SecretHash(t, GuestSecret), Introspect: true},
		}
	}
}

// BasicAuth returns the credentials as RFC 6749 section 2.3.1 writes them.
func BasicAuth(id, secret string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(url.QueryEscape(id)+":"+url.QueryEscape(secret)))
}

// FormAs sends a form with this Authorization header.
func (r *Rig) FormAs(target, authorization string, pairs ...string) *httptest.ResponseRecorder {
	r.T.Helper()
	form := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		form.Add(pairs[i], pairs[i+1])
	}
	req := httptest.NewRequest("POST", target, strings.NewReader(form.Encode()))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if authorization != "" {
		req.Header.Set("Authorization", authorization)
	}
	return r.Send(req)
}
