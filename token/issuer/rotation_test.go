package issuer

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/token"
	"rescind/token/internal/tokentest"
	"rescind/token/signing"
)

// kms is a signer that gives away no private key.
type kms struct{ crypto.Signer }

func TestKeysInAKMS(t *testing.T) {
	old := kms{must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))}
	next := kms{must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))}
	keys := must(signing.New(signing.External{Signer: old, KeyID: "old"}))
	w := newWorld(t, func(c *Config) { c.Keys = keys })
	pair := must(w.issuer.Login(t.Context(), "alice", LoginOptions{}))
	first := must(w.issuer.Refresh(t.Context(), pair.RefreshToken))
	if err := keys.SetKeys(signing.External{Signer: old, KeyID: "old"},
		signing.External{Signer: next, From: w.now.Add(time.Millisecond)}); err != nil {
		t.Fatal(err)
	}
	w.now = w.now.Add(time.Second)
	again := must(w.issuer.Refresh(t.Context(), pair.RefreshToken)) // a retry, by the key of the first answer
	a, b := must(
		w.issuer.verifier.VerifyIgnoringRevocation(first.AccessToken, token.Inspection{}),
	), must(
		w.issuer.verifier.VerifyIgnoringRevocation(again.AccessToken, token.Inspection{}),
	)
	if a.Token.ID != b.Token.ID || a.Token.KeyID != "old" || b.Token.KeyID != "old" || first == again {
		t.Errorf("%+v and %+v", a.Token, b.Token)
	}
	ed := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	for _, signer := range []crypto.Signer{kms{tokentest.RSAKey()}, kms{ed}} {
		if err := keys.SetKeys(signing.External{Signer: signer}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.verifier.Verify(w.login(t, LoginOptions{}).AccessToken); err != nil {
			t.Errorf("signed by a %T: %v", signer.Public(), err)
		}
	}
	if err := keys.Save(filepath.Join(t.TempDir(), "keys")); err == nil {
		t.Error("saved a key that is not here")
	}
	for name, err := range map[string]error{
		"no keys":    keys.SetKeys(),
		"no signer":  keys.SetKeys(signing.External{}),
		"P-384":      keys.SetKeys(signing.External{Signer: must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader))}),
		"same twice": keys.SetKeys(signing.External{Signer: old}, signing.External{Signer: old}),
	} {
		if err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

// broken is a KMS that answers with what is not a signature.
type broken struct {
	crypto.Signer
	answer []byte
}

func (b broken) Sign(io.Reader, []byte, crypto.SignerOpts) ([]byte, error) {
	if b.answer == nil {
		return nil, errors.New("KMS out of reach")
	}
	return b.answer, nil
}

func TestBrokenKMSFailsALogin(t *testing.T) {
	for _, answer := range [][]byte{
		nil, {}, []byte("garbage"), {0x30, 6, 2, 1, 0, 2, 1, 0}, {0x30, 6, 2, 1, 0xff, 2, 1, 1},
	} {
		keys := must(signing.New(signing.External{Signer: broken{testECKey(), answer}}))
		w := newWorld(t, func(c *Config) { c.Keys = keys })
		if pair, err := w.issuer.Login(t.Context(), "alice", LoginOptions{}); err == nil {
			t.Errorf("%x: %v", answer, pair)
		}
	}
}

// served serves a JWK Set without a network.
type served func() ([]byte, error)

func (s served) RoundTrip(*http.Request) (*http.Response, error) {
	b, err := s()
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(b))}, err
}

// TestRotationUnderLoadLogsNobodyOut lets clients refresh and use their tokens,
// on the issuer's node and on one that fetches the keys, through two days with a
// new key every three hours and the old ones dropped.
func TestRotationUnderLoadLogsNobodyOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sessionLifetime = 5 * time.Hour
		rotation := signing.Rotation{Every: 3 * time.Hour, Ahead: 15 * time.Minute, Keep: sessionLifetime}
		keys := must(signing.Generate())
		n := newNode(time.Now)
		issuer := must(New(Config{
			Issuer: testIssuer, Audience: []string{testAudience}, Keys: keys, Checker: n, Revoker: n,
			SessionLifetime: sessionLifetime,
		}))
		local := must(
			token.NewVerifier(t.Context(), token.VerifierConfig{Issuers: []token.TrustedIssuer{issuer.Trust()}, Checker: n}),
		)
		remote := must(token.NewVerifier(t.Context(), token.VerifierConfig{
			Issuers: []token.TrustedIssuer{
				{
					Issuer:     testIssuer,
					Audience:   []string{testAudience},
					Algorithms: []string{"ES256"},
					JWKSURL:    "https://issuer.example/jwks.json",
					AuthTime:   true,
				},
			},
			Checker: n, HTTPClient: &http.Client{Transport: served(keys.JWKS)},
		}))
		defer local.Close()
		defer remote.Close()
		advance(time.Second) // the keys are there
		end := time.Now().Add(48 * time.Hour)
		var wg sync.WaitGroup
		wg.Go(func() {
			for time.Now().Before(end) {
				if _, err := keys.RotateDue(time.Now(), rotation); err != nil {
					t.Error(err)
				}
				advance(time.Minute)
			}
		})
		used := make(chan string, 1<<16)
		for c := range 8 {
			idle := time.Duration(0)
			if c == 0 {
				idle = 4 * time.Hour // its refresh token outlives the key that signed it
			}
			wg.Go(func() { runClient(t, issuer, []*token.Verifier{local, remote}, end, idle, used) })
		}
		wg.Wait()
		close(used)
		kids := make(map[string]bool)
		for kid := range used {
			kids[kid] = true
		}
		if len(kids) < 15 || len(keys.Keys(time.Now())) > 4 {
			t.Errorf("%d keys were used, %d are left: the test has not rotated", len(kids), len(keys.Keys(time.Now())))
		}
		if s := issuer.Stats(); s.Reused != 0 {
			t.Errorf("%+v", s)
		}
	})
}

// runClient logs in anew at the hard end of each session only.
func runClient(
	t *testing.T,
	issuer *Issuer,
	verifiers []*token.Verifier,
	end time.Time,
	idle time.Duration,
	used chan<- string,
) {
	for time.Now().Before(end) {
		pair, err := issuer.Login(t.Context(), "alice", LoginOptions{})
		if err != nil {
			t.Errorf("login: %v", err)
			return
		}
		for hard := time.Now().Add(5*time.Hour - 20*time.Minute); time.Now().Before(hard); {
			for range 3 {
				for i, v := range verifiers {
					got, err := v.Verify(pair.AccessToken)
					if err != nil {
						t.Errorf("logged out at verifier %d: %v", i, err)
						return
					}
					used <- got.Token.KeyID
				}
				advance(4 * time.Minute)
			}
			if advance(idle); !time.Now().Before(hard) {
				break
			}
			if pair, err = issuer.Refresh(t.Context(), pair.RefreshToken); err != nil {
				t.Errorf("logged out: %v", err)
				return
			}
		}
	}
}

// Every node that has the revocation refuses the tokens of a leaked key, even if it still trusts the key. It accepts
// the tokens of the next key.
func TestRevokedKeyIsRefusedEverywhere(t *testing.T) {
	w := newWorld(t, nil)
	before := w.login(t, LoginOptions{})
	if _, err := w.verifier.Verify(before.AccessToken); err != nil {
		t.Fatal(err)
	}
	leaked := w.config.Keys.Signer(rescind.MillisOf(w.now)).ID()
	if err := errorOf(w.issuer.RevokeKey(t.Context(), leaked, 0)); err != nil {
		t.Fatal(err)
	}
	_, err := w.verifier.Verify(before.AccessToken)
	wantError(t, err, token.ErrRevoked)
	_, err = w.issuer.Refresh(t.Context(), before.RefreshToken)
	wantError(t, err, token.ErrRevoked)

	must(w.config.Keys.RotateNow(w.now, signing.Rotation{}))
	if _, err := w.verifier.Verify(w.login(t, LoginOptions{}).AccessToken); err != nil {
		t.Errorf("by the next key: %v", err)
	}
}

// TestARevokedSigningKeyUsesNothingUp: a node that has not read the next key yet answers
// nobody with dead tokens, ends nobody's sessions for them, and is asked again later.
func TestARevokedSigningKeyUsesNothingUp(t *testing.T) {
	w := newWorld(t, nil)
	p, other := w.login(t, LoginOptions{}), w.login(t, LoginOptions{})
	w.now = w.now.Add(time.Second)
	leaked := must(w.config.Keys.RotateNow(w.now, signing.Rotation{}))
	if err := errorOf(w.issuer.RevokeKey(t.Context(), leaked, 0)); err != nil {
		t.Fatal(err)
	}
	_, refresh := w.issuer.Refresh(t.Context(), p.RefreshToken)
	_, others := pairOf(w.issuer.LogoutOthers(t.Context(), p.RefreshToken, RefreshOptions{}, 0))
	_, login := w.issuer.Login(t.Context(), "alice", LoginOptions{Only: OnePerSubject})
	_, link := w.issuer.OneTime(t.Context(), "alice", OneTimeOptions{})
	for name, err := range map[string]error{
		"refresh": refresh, "log out others": others, "login": login, "one-time": link,
	} {
		if !errors.Is(err, token.ErrNotReady) || token.Status(err) != http.StatusServiceUnavailable {
			t.Errorf("%s: %v", name, err)
		}
	}
	w.now = w.now.Add(time.Minute)
	if err := w.config.Keys.Drop(leaked, w.now); err != nil {
		t.Fatal(err)
	}
	w.wantEnded(t, false, w.refresh(t, p), other)
}

// TestARetryOutlivesTheKeyOfTheFirstAnswer: the answer is lost, its key is revoked as leaked, and
// the client, whose token another key has signed, gets its successor by the next one.
func TestARetryOutlivesTheKeyOfTheFirstAnswer(t *testing.T) {
	w := newWorld(t, nil)
	p := w.login(t, LoginOptions{})
	w.now = w.now.Add(time.Minute)
	leaked := must(w.config.Keys.RotateNow(w.now, signing.Rotation{}))
	w.refresh(t, p)
	w.now = w.now.Add(time.Minute)
	wantError(t, errorOf(w.issuer.RevokeKey(t.Context(), leaked, 0)), nil)
	must(w.config.Keys.RotateNow(w.now, signing.Rotation{}))
	next := w.refresh(t, p)
	w.wantEnded(t, false, next, w.refresh(t, next))
}

// A retired key signs no valid token, even if no key has been rotated since and the file is unchanged.
func TestARetiredKeyEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, func(c *Config) { c.Now = time.Now })
		w.verifier = newVerifier(t, w.node, func(c *token.VerifierConfig) { c.Now = time.Now }, w.issuer.Trust())
		keys := w.config.Keys
		stolen := keys.Signer(rescind.MillisOf(w.now))
		forge := func(issued time.Time) error {
			claims := map[string]any{
				"iss": testIssuer, "aud": testAudience, "sub": "alice", "jti": rand.Text(),
				"iat": issued.Unix(), "auth_time": issued.Unix(), "exp": time.Now().Add(time.Hour).Unix(),
			}
			_, err := w.verifier.Verify(must(stolen.Sign(token.TypeAccess, claims)))
			return err
		}
		retired := time.Now()
		must(keys.RotateNow(retired, signing.Rotation{Keep: time.Hour}))
		advance(30 * time.Minute)
		wantError(t, forge(retired), nil) // as good as any: that is what revoking the kid is for
		wantError(t, forge(time.Now()), token.ErrUnknownKey)
		advance(30*time.Minute + rescind.RetentionMargin)
		wantError(t, forge(retired), token.ErrUnknownKey)
		if jwks := must(keys.JWKS()); bytes.Contains(jwks, []byte(stolen.ID())) {
			t.Error("it is still published")
		}
		if _, err := w.verifier.Verify(w.login(t, LoginOptions{}).AccessToken); err != nil {
			t.Errorf("by the next key: %v", err)
		}
	})
}

// TestTheNextKeyIsReadHereLater: a node that has read the file first signs by the next key, and
// another says of the token that it can't know yet, until it has read the file, too.
func TestTheNextKeyIsReadHereLater(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys.json")
	if err := must(signing.Generate()).Save(path); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		n, keys := newNode(time.Now), must(signing.Load(path))
		here := must(New(Config{Issuer: testIssuer, Keys: keys, Checker: n, Revoker: n}))
		v := newVerifier(t, n, func(c *token.VerifierConfig) { c.Now = time.Now }, here.Trust())
		ctx, stop := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() { _ = keys.Follow(ctx, path, signing.Rotation{}, slog.New(slog.DiscardHandler)) })
		synctest.Wait()
		advance(time.Second)
		err := signing.UpdateFile(path, func(f *signing.KeySet) error {
			_, err := f.RotateNow(time.Now(), signing.Rotation{})
			return err
		})
		wantError(t, err, nil)
		there := must(New(Config{Issuer: testIssuer, Keys: must(signing.Load(path)), Checker: n, Revoker: n}))
		p := must(there.Login(t.Context(), "alice", LoginOptions{}))
		_, err = v.Verify(p.AccessToken)
		wantError(t, err, token.ErrNotReady)
		advance(2 * time.Second)
		synctest.Wait()
		_, err = v.Verify(p.AccessToken)
		wantError(t, err, nil)
		unknown := must(must(signing.Generate()).Signer(0).Sign(token.TypeAccess, map[string]any{
			"iss": testIssuer, "sub": "alice", "iat": time.Now().Add(-rescind.MaxClockSkew - 3*time.Second).Unix(),
			"exp": time.Now().Add(time.Hour).Unix(),
		}))
		_, err = v.Verify(unknown)
		wantError(t, err, token.ErrUnknownKey)
		if errors.Is(err, token.ErrNotReady) {
			t.Error("a key that is in no file is waited for")
		}
		stop()
		wg.Wait()
	})
}
