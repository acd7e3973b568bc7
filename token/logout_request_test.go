package token_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"rescind"
	"rescind/token"
)

// readLogout reads r as a logout with the cookie name, and clears what it has read.
func readLogout(r *http.Request, name string) ([]string, *http.Response, error) {
	w := httptest.NewRecorder()
	if r.Header.Get("Origin") == "https://partner.example" {
		w.Header().Set("Access-Control-Allow-Origin", "https://partner.example")
	}
	l, err := token.Places{token.Bearer, token.FromHeader("X-Token"), token.FromCookie(name)}.ReadLogoutFrom(w, r, nil)
	l.ClearCookies(w)
	return l.Tokens, w.Result(), err
}

func TestLogoutEmptiesACookieJar(t *testing.T) {
	const target = "https://api.shop.example/auth/logout"
	for name, c := range map[string]struct{ cookies, tokens []string }{
		"one":           {[]string{"jwt=a; Path=/"}, []string{"a"}},
		"for a domain":  {[]string{"jwt=a; Path=/; Domain=shop.example"}, []string{"a"}},
		"repeated":      {[]string{"jwt=a; Path=/", "jwt=b; Path=/auth; Domain=shop.example"}, []string{"a", "b"}},
		"split":         {[]string{"jwt.1=b; Path=/", "jwt.0=a; Path=/", "jwt.2=; Path=/"}, []string{"ab"}},
		"both":          {[]string{"jwt=c; Path=/", "jwt.0=a; Path=/", "jwt.1=b; Path=/"}, []string{"ab", "c"}},
		"a stray chunk": {[]string{"jwt.0=a; Path=/", "jwt.1=b; Path=/", "jwt.3=z; Path=/"}, []string{"ab"}},
		"split twice": {
			[]string{"jwt.0=a; Path=/", "jwt.1=b; Path=/", "jwt.2=c; Path=/", "jwt.0=x; Path=/auth", "jwt.1=y; Path=/auth"},
			[]string{"abc", "xy"},
		},
	} {
		jar, _ := cookiejar.New(nil)
		r := httptest.NewRequest("POST", target, nil)
		jar.SetCookies(r.URL, (&http.Response{Header: http.Header{"Set-Cookie": append(c.cookies, "theme=dark")}}).Cookies())
		for _, cookie := range jar.Cookies(r.URL) {
			r.AddCookie(cookie)
		}
		tokens, answer, err := readLogout(r, "jwt")
		if err != nil || slices.ContainsFunc(c.tokens, func(raw string) bool { return !slices.Contains(tokens, raw) }) {
			t.Errorf("%s: read %q, %v; want %q among them", name, tokens, err, c.tokens)
		}
		jar.SetCookies(r.URL, answer.Cookies())
		if left := jar.Cookies(r.URL); len(left) != 1 || left[0].Name != "theme" {
			t.Errorf("%s: the jar holds %v", name, left)
		}
	}
}

func TestClearingHasTheAttributesThatBrowsersDemand(t *testing.T) {
	const deleted = "Expires=Thu, 01 Jan 1970 00:00:00 GMT; Max-Age=0; HttpOnly"
	for _, c := range []struct {
		name, target string
		want         []string
	}{
		{"jwt", "http://127.0.0.1:8000/a/b", []string{"jwt=; Path=/; " + deleted}},
		{"jwt", "https://localhost/", []string{"jwt=; Path=/; " + deleted + "; Secure"}},
		{"__Host-jwt", "http://api.shop.example/", []string{"__Host-jwt=; Path=/; " + deleted + "; Secure"}},
		{"__secure-jwt", "http://shop.example/", []string{
			"__secure-jwt=; Path=/; " + deleted + "; Secure",
			"__secure-jwt=; Path=/; Domain=shop.example; " + deleted + "; Secure",
		}},
	} {
		r := httptest.NewRequest("POST", c.target, nil)
		r.Header.Set("Cookie", c.name+"=a")
		var want []string
		for _, plain := range c.want {
			want = append(want, plain, strings.TrimSuffix(plain, "; Secure")+"; Secure; SameSite=None; Partitioned")
		}
		if _, answer, _ := readLogout(r, c.name); !slices.Equal(answer.Header["Set-Cookie"], want) {
			t.Errorf("%s at %s: got %q", c.name, c.target, answer.Header["Set-Cookie"])
		}
	}
}

func TestClearingFitsAProxysBuffer(t *testing.T) {
	r := httptest.NewRequest("POST", "https://a.b.c.d.e.f.g.example/"+strings.Repeat("path/", 50), nil)
	for i := range 22 {
		r.Header.Add("Cookie", fmt.Sprintf("jwt.%d=a", i/2))
	}
	_, answer, err := readLogout(r, "jwt")
	var written strings.Builder
	answer.Header.Write(&written)
	if err != nil || written.Len() > 3<<10 || !strings.Contains(written.String(), "jwt.10=; Path=/; Expires") {
		t.Errorf("%v, and %d bytes of headers", err, written.Len())
	}
}

func TestCrossSiteRequestNeitherLogsOutNorClears(t *testing.T) {
	for _, c := range []struct{ method, site, origin, want string }{
		{"POST", "", "", "bearer header cookie"},
		{"POST", "same-site", "https://www.shop.example", "bearer header cookie"},
		{"POST", "", "http://api.shop.example:3000", "bearer header cookie"},
		{"POST", "", "https://partner.example", "bearer header cookie"},
		{"POST", "cross-site", "https://partner.example", "bearer header"},
		{"POST", "cross-site", "https://other.example", "bearer"},
		{"GET", "cross-site", "", "bearer"},
		{"POST", "", "http://other.example", "bearer"},
		{"POST", "", "null", "bearer"},
	} {
		r := httptest.NewRequest(c.method, "http://api.shop.example/logout", nil)
		for name, value := range map[string]string{
			"Sec-Fetch-Site": c.site, "Origin": c.origin, "Sec-Fetch-Mode": "navigate",
			"Authorization": "Bearer bearer", "X-Token": "header", "Cookie": "jwt=cookie",
		} {
			if value != "" {
				r.Header.Set(name, value)
			}
		}
		tokens, answer, err := readLogout(r, "jwt")
		cleared := len(answer.Cookies()) > 0
		if err != nil || strings.Join(tokens, " ") != c.want || cleared != strings.HasSuffix(c.want, "cookie") {
			t.Errorf("%+v: read %q, %v, and cleared: %v", c, tokens, err, cleared)
		}
	}
}

// A caller may have its tokens from elsewhere, such as a queue, and then has no request.
func TestALogoutWithoutARequestClearsNothingAndKeepsItsError(t *testing.T) {
	l := token.LogoutRequest{Tokens: []string{"a"}}

	w := httptest.NewRecorder()
	l.ClearCookies(w)
	if len(w.Header()) != 0 {
		t.Errorf("the answer has the headers %v, want none", w.Header())
	}

	if got := l.Refusal(token.ErrMalformed); got != token.ErrMalformed {
		t.Errorf("the refusal is %v, want %v", got, token.ErrMalformed)
	}
}

func TestOnlyA401IsReplacedWhenACookieWasIgnored(t *testing.T) {
	r := httptest.NewRequest("POST", "https://api.shop.example/logout", nil)
	r.Header.Set("Sec-Fetch-Site", "cross-site")
	r.Header.Set("Authorization", "Bearer a")
	r.Header.Set("Cookie", "jwt=b")
	l, err := token.Places{token.Bearer, token.FromCookie("jwt")}.ReadLogoutFrom(httptest.NewRecorder(), r, nil)
	if err != nil {
		t.Fatal(err)
	}

	for failure, want := range map[error]int{
		token.ErrRevoked:       http.StatusForbidden,
		rescind.ErrUnavailable: http.StatusServiceUnavailable,
	} {
		if got := token.Status(l.Refusal(failure)); got != want {
			t.Errorf("a logout that failed with %q has the status %d, want %d", failure, got, want)
		}
	}
}

func FuzzPlaces(f *testing.F) {
	f.Add("jwt.0=a; jwt.0=b; jwt.2=c; jwt=\"d\"", "Bearer a", "shop.example:80", "/a/b")
	f.Add("jwt.00=a;jwt.=b;jwt", "a,b", "[::1]", ";\n")
	places := token.Places{token.Schemes{}.FromHeader("Authorization"), token.FromCookie("jwt")}
	f.Fuzz(func(t *testing.T, cookie, authorization, host, path string) {
		r := &http.Request{
			Host: host, URL: &url.URL{Path: path}, Header: http.Header{"Cookie": {cookie}, "Authorization": {authorization}},
		}
		found, err := places.Read(r)
		if refused := errors.Is(err, token.ErrNoToken) || errors.Is(err, token.ErrRequest); refused != (found.Token == "") {
			t.Fatalf("read %q, %v", found, err)
		}
		w := httptest.NewRecorder()
		l, _ := places.ReadLogoutFrom(w, r, nil)
		if len(l.Tokens) > 8 || err == nil && !slices.Equal(l.Tokens, found.All()) {
			t.Fatalf("a check reads %q, and a logout %q", found, l.Tokens)
		}
		l.ClearCookies(w)
		for _, cleared := range w.Result().Cookies() {
			if !strings.HasPrefix(cleared.Name, "jwt") || cleared.MaxAge >= 0 {
				t.Fatalf("the logout sets %v", cleared)
			}
		}
	})
}
