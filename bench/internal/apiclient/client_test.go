package apiclient_test

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/apitest"
)

// The tests put this word wherever a user may put a secret.
const secret = "hunter2"

type change func(*apiclient.Description)

func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("the error is %v, want one with %q", err, want)
	}
	if strings.Contains(err.Error(), secret) || strings.Contains(err.Error(), "eyJ") {
		t.Errorf("the error has a secret: %v", err)
	}
}

func writeFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "input.txt")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// useRoutes does what both commands do before their load.
func useRoutes(t *testing.T, d apiclient.Description) error {
	client := apitest.Open(t, d)
	if err := client.Probe(t.Context()); err != nil {
		return err
	}
	_, _, err := client.TryLogout(t.Context(), client.Logout, 1)
	return err
}

func TestBadFlagsAreNamed(t *testing.T) {
	for want, change := range map[string]change{
		"give --api with a URL":         func(d *apiclient.Description) { d.URLs = " " },
		"--api: the scheme is missing":  func(d *apiclient.Description) { d.URLs = "http://replica1,replica2:80" },
		"--api: the scheme must be":     func(d *apiclient.Description) { d.URLs = "ftp://replica1" },
		"--api: the URL is not valid":   func(d *apiclient.Description) { d.URLs = "http://replica1:" + secret },
		"--api: the URL has a user":     func(d *apiclient.Description) { d.URLs = "http://a:" + secret + "@replica1" },
		"--api: the URL has a query":    func(d *apiclient.Description) { d.URLs = "http://replica1?key=" + secret },
		"names http://replica1 twice":   func(d *apiclient.Description) { d.URLs = "http://replica1,http://replica1/" },
		"--login: give a method":        func(d *apiclient.Description) { d.Login = "/login?password=" + secret },
		"--logout: after the method":    func(d *apiclient.Description) { d.Logout = "POST logout" },
		"--check goes to each URL":      func(d *apiclient.Description) { d.Check = "GET http://replica1/me" },
		"--header: write each header":   func(d *apiclient.Description) { d.Headers = []string{"Bearer " + secret} },
		"--token-from: give json:NAME":  func(d *apiclient.Description) { d.TokenFrom = "data.token" },
		"--token-to: give header:NAME":  func(d *apiclient.Description) { d.TokenTo = "json:token" },
		"--login-body begins like JSON": func(d *apiclient.Description) { d.LoginBody = `{"a":"` + secret + `",}` },
		"JSON needs double quotes":      func(d *apiclient.Description) { d.LoginBody = "{password:" + secret + "}" },
		"has several lines":             func(d *apiclient.Description) { d.LoginBody = "// test\n{\"a\":1}" },
		"--login-body: open":            func(d *apiclient.Description) { d.LoginBody = "@missing.json" },
		"--tokens-file: ":               func(d *apiclient.Description) { d.TokensFile = apitest.NewJWT() },
	} {
		t.Run(want, func(t *testing.T) {
			d := apitest.Serve(t, http.NotFoundHandler())
			change(&d)
			_, err := d.Open(t.Context())
			expectError(t, err, want)
		})
	}
}

// writing returns a handler that answers with a status and a body.
func writing(status int, body string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	})
}

func TestAnIncompatibleAPIIsExplained(t *testing.T) {
	toLoginPage := http.RedirectHandler("/sign-in?token="+secret, http.StatusFound)
	endless := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for _, err := w.Write(nil); err == nil; {
			_, err = w.Write(make([]byte, 64<<10))
		}
	})
	hanging := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	twoTokens := fmt.Sprintf(`{"a":%q,"b":[%q]}`, apitest.NewJWT(), apitest.NewJWT())

	for _, c := range []struct {
		route   string
		handler http.Handler
		want    string
	}{
		{"/login", writing(401, secret), "--login: POST http://replica1/login answers 401 Unauthorized: the login is"},
		{"/login", writing(400, secret), "the names of the fields in --login-body"},
		{"/login", writing(404, ""), "the route does not exist"},
		{"/login", writing(429, ""), "--login: POST http://replica1/login answers 429 Too Many Requests: a rate limit"},
		{"/login", writing(500, secret), "See its logs"},
		{"/login", writing(200, `{"error":"`+secret+`"}`), "it returns no token; the answer has no JWT"},
		{"/login", writing(200, twoTokens), "several tokens; choose one with --token-from: json:a, json:b.0"},
		{"/login", writing(200, apitest.NewJWT()), "it refuses the token from the body, sent in header:Authorization"},
		{"/login", toLoginPage, "the bench follows no redirect"},
		{"/login", endless, "larger than the limit of 1 MiB"},
		{"/me", writing(200, ""), "--check: GET http://replica1/me answers 200 OK: it accepts a request without any"},
		{"/me", endless, "it accepts a request without any token"},
		{"/me", writing(405, ""), "--check: GET http://replica1/me answers 405 Method Not Allowed: the route does not"},
		{"/me", writing(429, ""), "a rate limit"},
		{"/me", writing(503, ""), "the API is not ready"},
		{"/me", toLoginPage, "may lead to a login page"},
		{"/logout", hanging, "--logout: POST http://replica1/logout gets no answer: the request has timed out"},
		{"/logout", writing(404, ""), "--logout: POST http://replica1/logout answers 404"},
		{"/logout", writing(403, ""), "the logout is refused"},
		{"/logout", toLoginPage, "may lead to a login page"},
	} {
		t.Run(c.want, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				followed := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
					t.Error("the client has followed a redirect")
				})
				api := apitest.With(new(apitest.API).Replica(0), "/sign-in", followed)
				d := apitest.Serve(t, apitest.With(api, c.route, c.handler))
				d.LoginBody = "password=" + secret
				d.Check += "?key=" + secret
				expectError(t, useRoutes(t, d), c.want)
			})
		})
	}
}

func TestAMissingTokenMayGetAnotherStatusThan401(t *testing.T) {
	for _, status := range []int{400, 403, 422, 500} {
		synctest.Test(t, func(t *testing.T) {
			d := apitest.Serve(t, apitest.Answering(status))
			if err := apitest.Open(t, d).Probe(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestAWrongPasswordIsSentOnce(t *testing.T) {
	logins := 0
	login := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		logins++
		w.WriteHeader(http.StatusUnauthorized)
	})
	err := useRoutes(t, apitest.Serve(t, apitest.With(new(apitest.API).Replica(0), "/login", login)))
	if err == nil || logins != 1 {
		t.Errorf("after %d logins, the error is %v", logins, err)
	}
}

func TestTheClientWaitsForAnAPIThatStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := apitest.Serve(t, new(apitest.API).Replica(0))
		listens := time.Now().Add(30 * time.Second)
		dial := d.Dial
		d.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if time.Now().Before(listens) {
				addr = "closed"
			}
			return dial(ctx, network, addr)
		}

		impatient := d
		impatient.Patience = time.Second
		expectError(t, useRoutes(t, impatient), "connection refused. Check the URL in --api")
		if err := useRoutes(t, d); err != nil {
			t.Error(err)
		}
	})
}

// record returns a handler that describes each request in a line, and sets a cookie and a token.
func record(lines *[]string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		line := []string{r.Method, r.Host + r.RequestURI, strings.Join(r.Header.Values("X-Key"), "+")}
		line = append(line, r.Header.Get("Content-Type"), string(body), r.Header.Get("Cookie"))
		*lines = append(*lines, strings.Join(strings.Fields(strings.Join(line, " ")), " "))

		http.SetCookie(w, &http.Cookie{Name: "refresh", Value: "r", Path: "/v1/auth"})
		http.SetCookie(w, &http.Cookie{Name: "other", Value: "o", Path: "/v1/other"})
		io.WriteString(w, apitest.NewJWT())
	})
}

func TestRequestsFollowTheDescription(t *testing.T) {
	for name, c := range map[string]struct {
		login, body string
		want        []string
	}{
		"JSON from a file": {
			login: "post /auth/login?a=b", body: "@" + writeFile(t, "\uFEFF{\r\n \"n\": {n}\r\n}\r\n"),
			want: []string{
				`POST replica1/v1/auth/login?a=b k application/json { "n": 7 }`,
				"GET replica1/v1/me k",
				"DELETE replica1/v1/auth/session k refresh=r",
			},
		},
		"a form at another service": {
			login: "POST http://replica2/token", body: "name=test{n}",
			want: []string{
				"POST replica2/token k application/x-www-form-urlencoded name=test7",
				"GET replica1/v1/me k",
				"DELETE replica1/v1/auth/session k",
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			d := apitest.Serve(t, record(&got), record(&got))
			d.URLs = "http://replica1/v1/"
			d.Login = c.login
			d.LoginBody = c.body
			d.Logout = "DELETE /auth/session"
			d.Headers = []string{"X-Key: k", "x-key:k"}

			client := apitest.Open(t, d)
			at := client.Replicas[0]
			token, _, err := client.LogIn(t.Context(), at, 7)
			if err != nil {
				t.Fatal(err)
			}
			client.Ask(t.Context(), at, token)
			if _, err := client.LogOut(t.Context(), at, client.Logout, token); err != nil {
				t.Fatal(err)
			}
			if fmt.Sprint(got) != fmt.Sprint(c.want) {
				t.Errorf("the requests are\n%q, want\n%q", got, c.want)
			}
		})
	}
}

func TestABrowsersLoginAndLogoutMayRedirect(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /login", func(w http.ResponseWriter, r *http.Request) {
		http.SetCookie(w, &http.Cookie{Name: "session", Value: apitest.NewJWT(), Secure: true})
		http.Redirect(w, r, "/home", http.StatusSeeOther)
	})
	mux.HandleFunc("GET /me", func(w http.ResponseWriter, r *http.Request) {
		if _, err := r.Cookie("session"); err != nil {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	mux.HandleFunc("POST /logout", func(w http.ResponseWriter, r *http.Request) {
		http.SetCookie(w, &http.Cookie{Name: "session", MaxAge: -1})
		http.Redirect(w, r, "/login", http.StatusSeeOther)
	})
	if err := useRoutes(t, apitest.Serve(t, mux)); err != nil {
		t.Error(err)
	}
}

func TestANameStandsForItsAddresses(t *testing.T) {
	var got []string
	d := apitest.Serve(t, record(&got))
	d.URLs = "dns+http://api:8000"
	d.LookUp = func(context.Context, string, string) (ips []netip.Addr, err error) {
		for _, text := range []string{"192.0.2.2", "2001:db8::1", "::ffff:192.0.2.1"} {
			ips = append(ips, netip.MustParseAddr(text))
		}
		return ips, nil
	}
	dial := d.Dial
	d.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		got = append(got, addr)
		return dial(ctx, network, "replica1:80")
	}

	client := apitest.Open(t, d)
	for _, replica := range client.Replicas {
		client.Ask(t.Context(), replica, apiclient.Token{})
		got = append(got, replica.Name)
	}
	const want = "[192.0.2.1:8000 GET api:8000/me http://192.0.2.1:8000 " +
		"192.0.2.2:8000 GET api:8000/me http://192.0.2.2:8000]"
	if fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestTLS(t *testing.T) {
	server := httptest.NewTLSServer(new(apitest.API).Replica(0))
	defer server.Close()
	d := apiclient.Defaults()
	d.URLs = server.URL
	expectError(t, useRoutes(t, d), "--ca-file")

	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	d.CAFile = writeFile(t, string(certificate))
	if err := useRoutes(t, d); err != nil {
		t.Error(err)
	}

	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	d.URLs = strings.Replace(plain.URL, "http", "https", 1)
	expectError(t, useRoutes(t, d), "does not speak TLS")
}

func TestAHeaderThatOpensTheCheckIsNamed(t *testing.T) {
	for opener, want := range map[string]string{
		"Authorization": "--header 'Authorization' lets that request in",
		"X-Api-Key":     "--header 'X-Api-Key' lets that request in",
		"":              "cannot show a logout. Give a route that needs a login",
	} {
		t.Run(want, func(t *testing.T) {
			accepts := func(_ http.ResponseWriter, r *http.Request) bool {
				return opener == "" || r.Header.Get(opener) != ""
			}
			d := apitest.Serve(t, apitest.Routes(http.NotFound, http.NotFound, accepts))
			d.Headers = []string{"Origin: here", "Authorization: Basic " + secret, "X-Api-Key: " + secret}
			expectError(t, useRoutes(t, d), want)
		})
	}
}

func TestFlagsWithoutSecretsAreRecordedAsGiven(t *testing.T) {
	for flag, value := range map[string]string{
		"api": "http://replica1", "token-from": "json:token", "token-to": "cookie:jwt", "rate": "100",
	} {
		if got := apiclient.Redact(flag, value); got != value {
			t.Errorf("--%s is recorded as %q, want %q", flag, got, value)
		}
	}
}

func TestAFileFlagIsRecordedOnlyIfItNamesAFile(t *testing.T) {
	path := writeFile(t, "")
	for _, flag := range []string{"admin-token-file", "signing-key-file", "tokens-file", "ca-file"} {
		for value, want := range map[string]string{"": "", path: path, secret: "(hidden)"} {
			if got := apiclient.Redact(flag, value); got != want {
				t.Errorf("--%s %q is recorded as %q, want %q", flag, value, got, want)
			}
		}
	}
}
