package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// startOtherSite serves an empty page at 127.0.0.1, which is another site than the application's localhost.
func startOtherSite(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "<!doctype html><title>front end</title>")
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// post sends a form with the cookies, as a page that traces its calls. It returns 0 if the browser blocks the call.
func (b tab) post(url, form string) int {
	b.t.Helper()
	script := fmt.Sprintf(`fetch(%q, {method: "POST", credentials: "include", body: new URLSearchParams(%q),
		headers: {baggage: "a=1"}}).then((answer) => answer.status, () => 0)`, url, form)
	return ask(b, chromedp.Evaluate[int](script, chromedp.EvalAwaitPromise))
}

func TestAFrontEndOnAnotherSiteInChromium(t *testing.T) {
	const login = "user=ada&password=" + password
	frontEnd, stranger := startOtherSite(t), startOtherSite(t)
	site := startApp(t, frontEnd)
	b := newProfile(t, "a browser")
	expect := func(want int, path, form string) {
		t.Helper()
		if got := b.post(site.url+path, form); got != want {
			t.Fatalf("POST %s gets %d, want %d", path, got, want)
		}
	}

	b.open(frontEnd)
	expect(http.StatusOK, "/login", login)
	expect(http.StatusOK, "/auth/refresh", "")
	b.open(frontEnd + "/another-page")
	expect(http.StatusOK, "/auth/refresh", "")
	expect(http.StatusOK, "/auth/logout", "")
	expect(http.StatusUnauthorized, "/auth/refresh", "")

	b.open(stranger)
	expect(0, "/login", login)
	ask(b, chromedp.Evaluate[string](fmt.Sprintf(`document.body.innerHTML = '<form method="post" action="%s/login">`+
		`<input name="user" value="ada"><input name="password" value="%s"><button>go</button></form>'`,
		site.url, password)))
	if got := b.submit("button"); got != http.StatusForbidden {
		t.Errorf("a stranger's form gets %d from the login", got)
	}

	// The application's own page keeps working.
	b.open(site.url + "/ready")
	expect(http.StatusOK, "/login", login)
	expect(http.StatusOK, "/auth/refresh", "")
}

func TestAWildcardAmongTheFrontEndsFailsTheStart(t *testing.T) {
	_, err := frontEnds{"https://*.example.com"}.protection()
	if err == nil || !strings.Contains(err.Error(), "takes no wildcard") {
		t.Errorf("got %v", err)
	}
}
