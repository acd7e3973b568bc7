package provider_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/oauth"
	"rescind/internal/server/provider"
	"rescind/internal/testing/apitest"
	"rescind/token"
	"rescind/token/signing"
)

// keyServer is a provider that publishes one key, without a network.
type keyServer struct {
	t    *testing.T
	keys atomic.Pointer[signing.KeySet]
}

func (s *keyServer) RoundTrip(*http.Request) (*http.Response, error) {
	body, err := s.keys.Load().JWKS()
	answer := httptest.NewRecorder()
	answer.Write(body)
	return answer.Result(), err
}

func (s *keyServer) rotate() {
	keys, err := signing.Generate()
	if err != nil {
		s.t.Fatal(err)
	}
	s.keys.Store(keys)
}

func (s *keyServer) sign(typ string, claims any) string {
	raw, err := s.keys.Load().Signer(rescind.Ever).Sign(typ, claims)
	if err != nil {
		s.t.Fatal(err)
	}
	return raw
}

// remoteRig returns a node that has fetched the first key of a provider. It must run in a synctest bubble.
func remoteRig(t *testing.T) (*apitest.Rig, *keyServer) {
	server := &keyServer{t: t}
	server.rotate()
	r := apitest.New(t, func(c *httpapi.Config) {
		issuer := token.TrustedIssuer{
			Issuer: apitest.Issuer, Audience: []string{"api"}, Algorithms: []string{"ES256"}, JWKSURL: apitest.Issuer,
		}
		verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{
			Issuers:    []token.TrustedIssuer{issuer},
			Checker:    c.Node,
			HTTPClient: &http.Client{Transport: server},
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(verifier.Close)

		c.Verifier = verifier
		c.Providers = map[string]provider.Settings{
			apitest.Issuer: {EventAudience: []string{apitest.EventAudience}, LogoutAudience: []string{apitest.RelyingParty}},
		}
	})
	synctest.Wait()
	return r, server
}

func TestMessagesWaitForANewKey(t *testing.T) {
	for name, newRequest := range map[string]func(*keyServer) *http.Request{
		"back-channel logout": func(s *keyServer) *http.Request {
			form := "logout_token=" + s.sign(token.TypeLogout, apitest.LogoutClaims())
			return apitest.NewRequest(s.t, "POST", "/v1/backchannel-logout", form, "application/x-www-form-urlencoded")
		},
		"pushed event": func(s *keyServer) *http.Request {
			event := s.sign(token.TypeEvent, apitest.Event(apitest.AccountDisabled, apitest.BySub))
			return apitest.NewRequest(s.t, "POST", "/v1/security-events", event, "application/secevent+jwt")
		},
		"global revocation": func(s *keyServer) *http.Request {
			endpoint := "https://api.example" + oauth.GlobalRevocationPath
			claims := apitest.LogoutClaims("sub", apitest.RelyingParty, "aud", endpoint, "events", nil)
			request := apitest.NewRequest(s.t, "POST", oauth.GlobalRevocationPath, aliceByIssuer, "application/json")
			request.Header.Set("Authorization", "Bearer "+s.sign(revocationType, claims))
			return request
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, server := remoteRig(t)

				// A check has just caused a fetch, so the next one is as far away as it can be.
				server.rotate()
				r.WantCheck(server.sign(token.TypeAccess, apitest.Claims("iat", time.Now().Unix())), 503)
				synctest.Wait()

				server.rotate()
				alice := server.sign(token.TypeAccess, apitest.Claims())
				hangsUp, cancel := context.WithTimeout(t.Context(), 2*time.Second)
				defer cancel()
				if answer := r.Send(newRequest(server).WithContext(hangsUp)); answer.Code >= 300 {
					t.Errorf("the message gets %d %s", answer.Code, answer.Body)
				}

				r.WantCheck(alice, http.StatusUnauthorized)
				r.WantCheck(server.sign(token.TypeAccess, apitest.Claims("sub", "bob", "sid", "his")), http.StatusOK)
			})
		})
	}
}

func TestTheWaitForAKeyEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := remoteRig(t)
		forger := &keyServer{t: t}
		forger.rotate()
		forged := forger.sign(token.TypeLogout, apitest.LogoutClaims("iat", time.Now().Add(time.Minute).Unix()))
		if status := r.Logout(forged); status != http.StatusServiceUnavailable {
			t.Errorf("a logout token whose key never appears gets %d", status)
		}
	})
}
