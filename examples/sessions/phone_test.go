package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/oauth2"
)

// held is what an OAuth library holds after a refresh, or the code of its error.
type held struct {
	AccessToken  string `json:"access_token"`
	RefreshToken string `json:"refresh_token"`
	Error        string `json:"error"`
}

// library hands the answer to a login to an OAuth library, and returns a function that makes the library refresh.
type library func(t *testing.T, refreshURL string, login []byte) func() held

// The application has Config.Cookie for its page, and the libraries know only the body.
func TestOAuthLibrariesRotate(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]library{"oauth2": startOAuth2, "Authlib": startAuthlib} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			site := startApp(t)
			login := site.want(http.StatusOK, "POST /phone/login", "", url.Values{"user": {"bob"}, "password": {password}})
			var first held
			check(t, json.Unmarshal(login, &first))
			refresh := start(t, site.url+"/auth/refresh", login)

			second := site.awaitRotation(refresh, first)
			third := site.awaitRotation(refresh, second)

			t.Log("the first token now counts as stolen, and the library learns that its session has ended")
			site.want(http.StatusUnauthorized, "POST /auth/refresh", "", url.Values{"refresh_token": {first.RefreshToken}})
			site.want(http.StatusUnauthorized, "GET /me", third.AccessToken, nil)
			if got := refresh(); got.Error != "invalid_grant" {
				t.Errorf("the library reports the error %q", got.Error)
			}
		})
	}
}

// awaitRotation refreshes until the library holds another refresh token. Each access token on the way must pass.
//
// The refreshes are a second apart. Faster ones would be a page's burst, in which an old token is no sign of theft.
func (s site) awaitRotation(refresh func() held, before held) held {
	s.t.Helper()
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); <-time.After(time.Second) {
		got := refresh()
		s.want(http.StatusOK, "GET /me", got.AccessToken, nil)
		if got.RefreshToken != before.RefreshToken {
			return got
		}
	}
	s.t.Fatal("the library gets no other refresh token")
	return held{}
}

func startOAuth2(t *testing.T, refreshURL string, login []byte) func() held {
	config := oauth2.Config{ClientID: "phone", Endpoint: oauth2.Endpoint{TokenURL: refreshURL}}
	current := new(oauth2.Token)
	check(t, json.Unmarshal(login, current))

	return func() held {
		current.Expiry = time.Now() // The library refreshes by the clock.
		next, err := config.TokenSource(t.Context(), current).Token()
		if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
			return held{Error: refusal.ErrorCode}
		}
		check(t, err)
		current = next
		return held{AccessToken: next.AccessToken, RefreshToken: next.RefreshToken}
	}
}

func startAuthlib(t *testing.T, refreshURL string, login []byte) func() held {
	const python = "/usr/bin/python3" // This one finds Debian's packages.
	if exec.Command(python, "-c", "import authlib, requests").Run() != nil {
		t.Skip("Authlib is not installed (Debian: apt-get install python3-authlib python3-requests)")
	}
	cmd := exec.CommandContext(t.Context(), python, "testdata/phone.py", refreshURL)
	cmd.Env = []string{} // A proxy must not get the requests.
	cmd.Stderr = t.Output()
	input, err := cmd.StdinPipe()
	check(t, err)
	output, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() { cmd.Wait() })

	fmt.Fprintf(input, "%s\n", bytes.TrimSpace(login))
	answers := json.NewDecoder(output)
	return func() (got held) {
		fmt.Fprintln(input)
		check(t, answers.Decode(&got))
		return got
	}
}
