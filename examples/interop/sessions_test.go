package interop_test

import (
	"errors"
	"net/http"
	"os"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/oauth2"
)

// golang.org/x/oauth2 refreshes its tokens at a node, retries if a response was lost, and gets an error once its
// session has ended.
func TestOAuth2Refreshes(t *testing.T) {
	s := newSite(t)
	shop := oauth2.Config{
		ClientID:     "shop",
		ClientSecret: secret,
		Endpoint:     oauth2.Endpoint{TokenURL: s.url + "/oauth2/token"},
	}
	next := func(refreshToken string) (*oauth2.Token, error) {
		return shop.TokenSource(t.Context(), &oauth2.Token{RefreshToken: refreshToken, Expiry: time.Unix(1, 0)}).Token()
	}
	first := s.login(t).RefreshToken
	second, err := next(first)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := next(first); err != nil || again.RefreshToken != second.RefreshToken {
		t.Errorf("a lost answer is not given again: %v", err)
	}
	if s.check(t, second.AccessToken) != http.StatusOK || second.Type() != "Bearer" ||
		time.Until(second.Expiry) < time.Minute {
		t.Errorf("type %s until %v", second.Type(), second.Expiry)
	}
	third, err := next(second.RefreshToken)
	if err != nil {
		t.Fatal(err)
	}
	for _, stolen := range []string{first, third.RefreshToken} { // the theft, and what it ends
		_, err := next(stolen)
		if refused, ok := errors.AsType[*oauth2.RetrieveError](
			err,
		); !ok || refused.ErrorCode != "invalid_grant" ||
			refused.ErrorDescription == "" {
			t.Errorf("a stolen token: %v", err)
		}
	}
	if s.check(t, third.AccessToken) != http.StatusUnauthorized {
		t.Error("the session of a stolen token goes on")
	}
	shop.ClientSecret = "wrong"
	_, err = next(s.login(t).RefreshToken)
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); !ok || refused.ErrorCode != "invalid_client" {
		t.Errorf("a wrong secret: %v", err)
	}
}

// TestSessionsInOtherLanguages: libraries that know the issuer's URL alone find its endpoints,
// verify its tokens by its keys, refresh and log out.
func TestSessionsInOtherLanguages(t *testing.T) {
	for name, c := range map[string]struct {
		program, file, probe string
		args                 []string
	}{
		"Authlib and PyJWT": {"/usr/bin/python3", "testdata/sessions.py", "import authlib, jwt, requests", []string{"-c"}},
		"jose of Node.js":   {"node", "testdata/sessions.js", "require('jose')", []string{"-e"}},
	} {
		t.Run(name, func(t *testing.T) {
			env := append(os.Environ(), "NODE_PATH=/usr/share/nodejs", "AUTHLIB_INSECURE_TRANSPORT=1")
			probe := exec.Command(c.program, append(c.args, c.probe)...)
			probe.Env = env
			if out, err := probe.CombinedOutput(); err != nil {
				t.Skipf("%s can't %s: %v\n%.200s", c.program, c.probe, err, out)
			}
			s := newSite(t)
			pair := s.login(t)
			client := exec.Command(c.program, c.file, s.url, "shop", secret, pair.AccessToken, pair.RefreshToken)
			client.Env = env
			if out, err := client.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			if s.check(t, pair.AccessToken) != http.StatusUnauthorized {
				t.Error("the session goes on after the logout")
			}
		})
	}
}
