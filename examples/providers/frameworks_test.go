package providers_test

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

// A library is a JWT library behind a script in testdata. The script signs with $JWT_SECRET. It reads requests from
// stdin, one JSON object on each line, and answers each with {"access", "refresh"}. A request with "refresh" refreshes
// that token. Any other request logs "user" in, and adds the claim sid if "sid" is not empty.
type library struct {
	preset string
	probe  []string // a command that succeeds if the library is installed
	script []string
}

const python = "/usr/bin/python3" // where Debian's packages are

var libraries = []library{
	{"simplejwt", pythonHas("rest_framework_simplejwt"), []string{python, "-B", "testdata/mint_simplejwt.py"}},
	{"flask-jwt-extended", pythonHas("flask_jwt_extended"), []string{python, "-B", "testdata/mint_flask.py"}},
	{"fastapi", pythonHas("jwt"), []string{python, "-B", "testdata/mint_fastapi.py"}},
	{"devise-jwt", []string{"ruby", "-rjwt", "-e", ""}, []string{"ruby", "testdata/mint_devise.rb"}},
	{"jsonwebtoken", nodeHasJSONWebToken, []string{"node", "testdata/mint_jsonwebtoken.js"}},
	{"nestjs", nodeHasJSONWebToken, []string{"node", "testdata/mint_jsonwebtoken.js", "nestjs"}},
	{"laravel", phpHasTymon, []string{"php", "testdata/mint_laravel.php"}},
}

var (
	nodeHasJSONWebToken = []string{"node", "-e", "require('jsonwebtoken')"}
	phpHasTymon         = []string{
		"php", "-r", `require getenv('PHP_AUTOLOAD'); exit(class_exists('Tymon\JWTAuth\JWT') ? 0 : 1);`,
	}
)

func pythonHas(module string) []string {
	return []string{python, "-c", fmt.Sprintf("import importlib.util as u; exit(not u.find_spec(%q))", module)}
}

// pair is what a login returns. Refresh is empty if the library cannot refresh, and equals Access if the library
// refreshes the access token itself.
type pair struct{ Access, Refresh string }

// application is a running library and the node that trusts it.
type application struct {
	t        *testing.T
	node     string
	requests *json.Encoder
	answers  *json.Decoder
}

// startLibrary returns an application without a node, and the file with its secret.
func startLibrary(t *testing.T, l library) (*application, string) {
	t.Helper()
	if exec.Command(l.probe[0], l.probe[1:]...).Run() != nil {
		t.Skipf("the library of %s is not installed; see the part frameworks of .ci/nightly", l.preset)
	}
	secret := rand.Text() + rand.Text()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), l.script[0], l.script[1:]...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "JWT_SECRET="+secret), &stderr
	a := &application{
		t: t, requests: json.NewEncoder(must(cmd.StdinPipe())), answers: json.NewDecoder(must(cmd.StdoutPipe())),
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if cmd.Wait(); t.Failed() {
			t.Logf("the script's errors:\n%s", &stderr)
		}
	})
	return a, file(t, "%s\n", secret)
}

// trust starts a node with these entries of tokens.issuers.
func (a *application) trust(entries string) {
	at := unused(1)[0]
	serve(a.t, at, "tokens: {issuers: %q}", file(a.t, "%s", entries))
	a.node = at.String()
}

func (a *application) ask(user int, sid, refresh string) (p pair) {
	a.t.Helper()
	if err := a.requests.Encode(map[string]any{"user": user, "sid": sid, "refresh": refresh}); err != nil {
		a.t.Fatal(err)
	}
	if err := a.answers.Decode(&p); err != nil {
		a.t.Fatalf("the script did not answer: %v", err)
	}
	return p
}

func (a *application) login(user int, sid string) pair { return a.ask(user, sid, "") }
func (a *application) refresh(p pair) pair             { return a.ask(0, "", p.Refresh) }

func (a *application) check(query, token string) int {
	return call("GET", a.node+"/v1/check"+query, "Bearer "+token, "").status
}

// want checks the access token as an API does, and the refresh token as the application's refresh route does.
func (a *application) want(status int, what string, p pair) {
	a.t.Helper()
	if got := a.check("", p.Access); p.Access != "" && got != status {
		a.t.Errorf("%s: the access token gets %d; want %d", what, got, status)
	}
	if got := a.check("?require_type=refresh", p.Refresh); p.Refresh != "" && got != status {
		a.t.Errorf("%s: the refresh token gets %d; want %d", what, got, status)
	}
}

func (a *application) send(method, path, authorization, body string) {
	a.t.Helper()
	if got := call(method, a.node+path, authorization, body); got.status/100 != 2 || got.json["warnings"] != nil {
		a.t.Fatalf("%s %s: %d %v", method, path, got.status, got.json)
	}
}

// wantNextLogin checks that the user can log in again. The libraries write times in whole seconds, so a token from the
// second of the logout may be refused.
func (a *application) wantNextLogin(user int, sid string) {
	a.t.Helper()
	nextSecond := time.Now().Unix() + 1
	fixtures.Eventually(a.t, "the next second has begun", func() bool { return time.Now().Unix() >= nextSecond })
	a.want(http.StatusOK, "the next login", a.login(user, sid))
}

// TestFrameworks lets real libraries mint tokens, and logs those tokens out at a real node that has only a preset.
func TestFrameworks(t *testing.T) {
	for _, l := range libraries {
		t.Run(l.preset, func(t *testing.T) {
			t.Parallel()
			a, secretFile := startLibrary(t, l)
			a.trust(fmt.Sprintf("- {issuer: https://app.example.com, preset: %s, hs256-secret-file: %q}",
				l.preset, secretFile))
			bystander := a.login(1, "")
			a.want(http.StatusOK, "a login", bystander)
			if separate := bystander.Refresh != "" && bystander.Refresh != bystander.Access; separate {
				a.want(http.StatusUnauthorized, "swapped tokens", pair{Access: bystander.Refresh, Refresh: bystander.Access})
			}
			a.logOutOneToken(2)
			a.logOutDevice(3)
			a.logOutEverywhere(4)
			a.want(http.StatusOK, "another user", bystander)
		})
	}
}

// logOutOneToken revokes the default tokens one by one, as in RFC 7009.
func (a *application) logOutOneToken(user int) {
	p := a.login(user, "")
	a.want(http.StatusOK, "before the revocation", p)
	for _, token := range []string{p.Access, p.Refresh} {
		if token != "" {
			a.send("POST", "/oauth2/revoke", "", url.Values{"token": {token}}.Encode())
		}
	}
	a.want(http.StatusUnauthorized, "revoked tokens", p)
	a.wantNextLogin(user, "")
}

// logOutDevice logs out with the default token, and then with a token to which the application has added sid.
func (a *application) logOutDevice(user int) {
	plain, phone, laptop := a.login(user, ""), a.login(user, "phone"), a.login(user, "laptop")
	a.send("DELETE", "/v1/session", "Bearer "+plain.Access, url.Values{"refresh_token": {plain.Refresh}}.Encode())
	a.want(http.StatusUnauthorized, "tokens without sid that logged out", plain)

	a.want(http.StatusOK, "before the logout", phone)
	a.send("DELETE", "/v1/session", "Bearer "+phone.Access, "")
	a.want(http.StatusUnauthorized, "the device that logged out", phone)
	if phone.Refresh != "" {
		a.want(http.StatusUnauthorized, "a refresh that did not ask the node", a.refresh(phone))
	}
	a.want(http.StatusOK, "another device", laptop)
	a.want(http.StatusOK, "the next login", a.login(user, "phone again"))
}

// logOutEverywhere ends the default tokens of two logins, one of which has been refreshed.
func (a *application) logOutEverywhere(user int) {
	here, there := a.login(user, ""), a.login(user, "")
	if there.Refresh != "" {
		there = a.refresh(there)
	}
	a.want(http.StatusOK, "before the logout", there)
	a.send("DELETE", "/v1/sessions", "Bearer "+here.Access, "")
	a.want(http.StatusUnauthorized, "this device", here)
	a.want(http.StatusUnauthorized, "another device", there)
	a.wantNextLogin(user, "")
}

// TestFrameworksSuggested gives a real token to "rescind issuers suggest", and starts a node with the printed entry.
func TestFrameworksSuggested(t *testing.T) {
	for _, l := range libraries {
		t.Run(l.preset, func(t *testing.T) {
			t.Parallel()
			a, secretFile := startLibrary(t, l)
			suggest := exec.Command(program, "issuers", "suggest")
			suggest.Stdin = strings.NewReader(a.login(1, "").Access)
			entry, err := suggest.CombinedOutput()
			if err != nil {
				t.Fatalf("%v: %s", err, entry)
			}
			a.trust(strings.Replace(string(entry), "/etc/rescind/jwt.secret", secretFile, 1))
			a.logOutEverywhere(2)
		})
	}
}
