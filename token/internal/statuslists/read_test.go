package statuslists

import (
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/token/internal/jws"
	"rescind/token/internal/tokentest"
	"rescind/token/jwks"
)

const (
	listAt = "https://issuer.example/statuslists/1"
	leeway = 5 * time.Second
)

// signedBy returns Lists that are never started, and accept the lists that key has signed.
func signedBy(t testing.TB, issuer string, key *jwks.Key) *Lists {
	lists, err := New(Config{Leeway: leeway, Now: tokentest.AtEpoch, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(lists.Halt)

	lists.SetSigner(Signer{Issuer: issuer, Verify: func(c jws.Compact, h jws.Header) error {
		if c.Signer(jwks.Algorithms[h.Alg], []*jwks.Key{key}) == nil {
			return problem.ErrSignature
		}
		return nil
	}})
	return lists
}

// TestStatusListOfTheDraft verifies the draft's own Status List Token, with its
// own key, and refers to entries of it.
func TestStatusListOfTheDraft(t *testing.T) {
	key := jwks.JWK{
		Type: "EC", Curve: "P-256", KeyID: "12", Algorithm: "ES256", Use: "sig",
		X: "I3HWm_0Ds1dPMI-IWmf4mBmH-YaeAVbPVu7vB27CxXo", Y: "6N_d5Elj9bs1htgV3okJKIdbHEpkgTmAluYKJemzn1M",
	}
	keys, err := jwks.Parse(tokentest.JWKS(key))
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile("../../../internal/tokens/statuslist/testdata/jwt")
	if err != nil {
		t.Fatal(err)
	}

	const uri = "https://example.com/statuslists/1"
	raw := strings.TrimSpace(string(text))
	lists := signedBy(t, "https://example.com", keys.Keys[0])
	held, err := lists.read(raw, uri, rescind.MillisOf(time.Unix(1686920170, 0)))
	if err != nil {
		t.Fatal(err)
	}
	if held.due != maxTTL || held.issued != 1686920170_000 {
		t.Errorf("due after %v, issued at %v", held.due, held.issued)
	}
	revoked := rescind.ErrRevoked
	for i, want := range []error{
		revoked, nil, nil, revoked, revoked, revoked, nil, revoked, revoked, revoked, nil, nil,
		nil, revoked, nil, revoked, problem.ErrStatus,
	} {
		tokentest.WantError(t, held.check(uint64(i)), want)
	}
	if _, err := lists.read(raw, uri, rescind.MillisOf(time.Unix(2291720170, 0).Add(time.Minute))); err == nil {
		t.Error("it is accepted after its exp")
	}
	if _, err := lists.read(raw[:len(raw)-2]+"_g", uri, rescind.MillisOf(tokentest.Epoch)); err != nil &&
		!errors.Is(err, problem.ErrSignature) {
		t.Error(err)
	}
}

func TestListWithADistantExpiryIsFetchedAfterItsTTL(t *testing.T) {
	now := rescind.MillisOf(tokentest.Epoch)
	for years := 1; years < 8000; years += 13 {
		c := listClaims{iat: now, exp: rescind.MillisOf(tokentest.Epoch.AddDate(years, 0, 0))}
		if due := c.schedule(nil, now).due; due != defaultTTL {
			t.Fatalf("a list that expires in %d years is due after %v", years, due)
		}
	}
}

func FuzzStatusListToken(f *testing.F) {
	secret := []byte("a secret of no other use")
	lists := signedBy(f, tokentest.Issuer, &jwks.Key{Public: secret})
	now := rescind.MillisOf(tokentest.Epoch)
	f.Add(`{"sub":"` + listAt + `","iat":1700000000,"exp":1900000000,"ttl":60,"status_list":{"bits":1,` +
		`"lst":"eNrbuRgAAhcBXQ","aggregation_uri":"https://a.example"}}`)
	f.Add(`{"sub":"` + listAt + `","iat":1700000000.5,"status_list":{"bits":2,"lst":"eNo76fITAAPfAgc"}}`)
	f.Add(`{"ttl":-1}`)
	f.Fuzz(func(t *testing.T, payload string) {
		raw := tokentest.Sign(t, "HS256", secret, `{"alg":"HS256","typ":"statuslist+jwt"}`, payload)
		held, err := lists.read(raw, listAt, now)
		if err != nil {
			return
		}
		if held.list.Size() > maxListBytes || held.due < minTTL || held.due > maxTTL ||
			held.until > now.Add(maxAge) || held.issued == 0 || held.issued > now.Add(leeway) {
			t.Fatalf("%+v of %d bytes", held, held.list.Size())
		}
		if held.check(uint64(held.list.Len())) == nil {
			t.Fatal("an index out of range is accepted")
		}
	})
}
