package apiclient_test

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/apitest"
)

// describe serves an API, and applies flags, each of the form "name=value".
func describe(t *testing.T, api http.Handler, flags ...string) apiclient.Description {
	d := apitest.Serve(t, api)
	fs := flag.NewFlagSet("", flag.ContinueOnError)
	d.Flags(fs)
	d.RefreshFlags(fs)
	for _, f := range append(flags, "api=http://replica1") {
		if err := fs.Parse([]string{"--" + f}); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

// formAPI changes its CSRF values at the login. It writes one line about each request to log.
func formAPI(log io.Writer) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(log, "%s <%s> %v %v\n", r.RequestURI, body, r.Header["Authorization"], r.Header["Cookie"])
		switch r.URL.Path {
		case "/form":
			apitest.SetCookies(w, "csrf=old", "visit=v")
			io.WriteString(w, `<!-- <input name=csrf value=no> --><INPUT value='a&amp;b' name=csrf>`)
		case "/login":
			apitest.SetCookies(w, "csrf=new%3D+")
			w.Header().Set("X-Scheme", "Bearer h")
			io.WriteString(w, `{"key":"t/+","id":9007199254740993,"a":{"b":"\"{token}&"}}`)
		case "/me":
			io.WriteString(w, `<meta name="csrf" content="fresh">`)
		}
	})
}

func TestPlaceholders(t *testing.T) {
	for want, flags := range map[string][]string{
		"/login <c=a%26b&d=old> [] [csrf=old; visit=v]": {"login=POST /login c={html:csrf}&d={cookie:csrf}"},
		"/login <p=${x}{token}$1>":                      {"login-body=p=${x}{token}${n}"},
		"/login <a=b> [] ":                              {"login-body=a=b", "header=Authorization: Token {token}"},
		`/login <{"query":"{login{token}}"}>`:           {`login-body={"query":"{login{token}}"}`},

		"/logout <c=fresh&d=new%3D%2B> [Bearer t/+]":   {"logout=POST /logout c={html:csrf}&d={cookie:csrf}"},
		"/logout/t%2F+?t=t%2F%2B <> [] ":               {"logout=POST /logout/{token}?t={token}"},
		`/logout <{"b":"\"{token}\u0026"}>`:            {`logout=POST /logout {"b":"{json:a.b}"}`},
		`/logout <{"id":9007199254740993,"n":1}>`:      {`logout=POST /logout {"id":{json:id},"n":{n}}`},
		`/logout <{"query":"{e(t:\"t/+\"){token}}"}>`:  {`logout=POST /logout {"query":"{e(t:\"{token}\"){token}}"}`},
		`/logout <{"query":"{end{ok}}"}> [Bearer t/+]`: {`logout=POST /logout {"query":"{end{ok}}"}`},

		"/logout <> [Token t/+]":        {"header=Authorization: Token {token}"},
		"/logout <> [Bearer h]":         {"header=Authorization: {header:x-scheme}"},
		"/logout <> [Bearer t/+]":       {"header=Authorization: Basic c"},
		"/logout <t=t%2F%2B> [Basic c]": {"header=Authorization: Basic c", "logout=POST /logout t={token}"},
		"/logout <r=v> [Basic c]":       {"header=Authorization: Basic c", "logout=POST /logout r={cookie:visit}"},

		"/me <> [Bearer t/+] [c=new%3D+]":   {"header=Cookie: c={cookie:csrf}"},
		"/me <> [] [csrf=new%3D+; visit=v]": {"token-from=cookie:visit"},
	} {
		t.Run(want, func(t *testing.T) {
			var log strings.Builder
			flags = append([]string{"before-login=GET /form", "token-from=json:key"}, flags...)
			client := apitest.Open(t, describe(t, formAPI(&log), flags...))

			at := client.Replicas[0]
			token, _, err := client.LogIn(t.Context(), at, 1)
			if err != nil {
				t.Fatal(err)
			}
			client.Ask(t.Context(), at, token)
			if _, err := client.LogOut(t.Context(), at, client.Logout, token); err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(log.String(), want) {
				t.Errorf("the requests are:\n%s", &log)
			}
		})
	}
}

func TestAPlaceholderWithoutAValueStopsTheRun(t *testing.T) {
	for flags, want := range map[string]string{
		"logout=POST /logout t={hunter2}":       "--logout: it has an unknown placeholder",
		"logout=POST /logout?t=${token}":        "unknown placeholder",
		"logout=POST /logout t={json:key":       "unknown placeholder",
		`logout=POST /logout {"t":"{{token}}"}`: "unknown placeholder",
		"header=Authorization: JWT {jsno:key}":  "--header: it has an unknown placeholder",
		"login-body=c={form:csrf}":              "--login-body: it has an unknown placeholder",
		"login-body=c={html:csrf}":              "give --before-login",
		"logout=POST /logout t={json:refresh}":  "The answer has cookie:csrf, json:a.b, json:id, json:key",
		"header=X-CSRF: {cookie:other}":         "no value for {cookie:other}",

		"before-login=GET /form|login-body=c={html:x}":     "The answer has cookie:csrf, cookie:visit, html:csrf",
		"login=POST /login a=hunter2|login-body=b=hunter2": "remove --login-body",
		`login=POST /login{"password":"hunter2"}`:          "a blank must separate it",
		"login=POST /login {password:hunter2}":             "JSON needs double quotes",
		`login=POST /login '{"password":"hunter2"}'`:       "quoted twice",
		`login=POST /login {\"password\":\"hunter2\"}`:     "quoted twice",
		`login=POST /login "password=hunter2"`:             "quoted twice",
		"login=POST /loginpassword=hunter2":                "no token",

		"header=A: {json:a}|tokens-file=" + writeFile(t, secret): "nothing gives a value for {json:a}",
	} {
		t.Run(want, func(t *testing.T) {
			d := describe(t, formAPI(io.Discard), strings.Split("token-from=json:key|"+flags, "|")...)
			client, err := d.Open(t.Context())
			if err == nil {
				defer client.Close()
				_, _, err = client.LogIn(t.Context(), client.Replicas[0], 1)
			}
			expectError(t, err, want)
		})
	}
}

func TestAcceptDecidesACheck(t *testing.T) {
	for _, c := range []struct {
		status            int
		body              string
		accepted, refused bool
	}{
		{200, "Hello, ada", true, false},
		{200, "null", false, true},
		{302, "ada", false, true},
		{400, "", false, true},
		{401, "ada", false, true},
		{404, "", false, false},
		{429, "", false, false},
		{500, "ada", false, false},
	} {
		client := apitest.Open(t, describe(t, writing(c.status, c.body), "accept=ada"))
		a := client.Ask(t.Context(), client.Replicas[0], apiclient.Token{})
		if a.Accepted() != c.accepted || a.Refused() != c.refused {
			t.Errorf("%d %q: accepted %t, refused %t", c.status, c.body, a.Accepted(), a.Refused())
		}
	}
}

func TestTheProbeFindsATextThatRefusalsHaveToo(t *testing.T) {
	introspection := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("token") == "" || r.Header.Get("X-Client") == "" {
			w.WriteHeader(http.StatusBadRequest)
		}
		io.WriteString(w, `{"active":false}`)
	})
	d := describe(t, introspection, "check=POST /me token={token}", "header=X-Client: {json:id}", "accept=active")
	expectError(t, apitest.Open(t, d).Probe(t.Context()), "--accept with a text that only a logged-in user gets")
}

func TestAMissingCSRFValueIsNotBlamedOnThePassword(t *testing.T) {
	for _, status := range []int{200, 302, 400, 403, 419, 422} {
		synctest.Test(t, func(t *testing.T) {
			login := writing(status, `<input name="_csrf" value="`+secret+`">`)
			err := useRoutes(t, describe(t, apitest.With(new(apitest.API).Replica(0), "/login", login)))
			expectError(t, err, "--before-login")
			expectError(t, err, "html:_csrf")
			if strings.Contains(err.Error(), "password") {
				t.Error(err)
			}
		})
	}
}

func TestRecordedFlagsHaveNoSecret(t *testing.T) {
	routes := []string{"POST /a p=hunter2", "POST /a?p=hunter2 b", "POST http://a/b\n{\n\"p\":\"hunter2?\"}", secret}
	flags := []string{"before-login", "login", "check", "logout", "logout-everywhere", "refresh", "accept"}
	for _, name := range flags {
		for _, route := range routes {
			if got := apiclient.Redact(name, route); strings.Contains(got, secret) {
				t.Errorf("--%s is recorded as %s", name, got)
			}
		}
	}
	if got := apiclient.Redact("refresh-header", "A: "+secret); got != "A: (hidden)" {
		t.Errorf("--refresh-header is recorded as %s", got)
	}
}

func TestEachPartOfALoginIsTriedWithoutTheOthers(t *testing.T) {
	var log strings.Builder
	d := describe(t, formAPI(&log), "token-from=cookie:csrf", "header=Authorization: Key {json:key}")
	client := apitest.Open(t, d)
	if _, err := client.Acquire(t.Context(), client.Replicas[0], 1); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"/me <> [Key t/+] []", "/me <> [] [csrf=new%3D+]", "/me <> [Bearer t/+] []"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("%s is missing from:\n%s", want, &log)
		}
	}
}
