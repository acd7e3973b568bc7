package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp"
)

const (
	laptopAgent = "Mozilla/5.0 (X11; Linux x86_64) Laptop"
	phoneAgent  = `Phone <img src=x onerror="document.title='injected'"> &amp; <b>bold</b>`
)

// TestPageInChromium uses two profiles, and two tabs in the first. Each step continues where the last one has ended.
func TestPageInChromium(t *testing.T) {
	laptop := newProfile(t, laptopAgent)
	secondTab := laptop.newTab()
	phone := newProfile(t, phoneAgent)
	site := startApp(t)

	t.Log("a wrong password is refused")
	laptop.open(site.url)
	laptop.submitLogin("ada", "wrong")
	laptop.awaitText("The user or the password is wrong.")
	laptop.picture("login")

	t.Log("a second tab shares the session, whose refresh token no script can read")
	laptop.logIn("ada")
	secondTab.open(site.url)
	secondTab.awaitDevices(1)
	if cookies := ask(laptop, chromedp.Evaluate[string]("document.cookie")); cookies != "" {
		t.Error("a script can read a cookie")
	}

	t.Log("the name of a device stays text")
	phone.open(site.url)
	phone.logIn("ada")
	laptop.click("#update")
	laptop.awaitDevices(2)
	laptop.awaitText(phoneAgent)
	laptop.picture("devices")

	t.Log("both tabs can refresh at once")
	refreshTogether(laptop, secondTab)

	t.Log("another site changes nothing")
	visitOtherSite(laptop.newTab(), site)
	secondTab.open(site.url)
	secondTab.awaitText("Logged in as ada")
	secondTab.awaitDevices(2)

	t.Log("the laptop signs out the phone")
	laptop.click(".sign-out")
	laptop.awaitDevices(1)
	phone.click("#update")
	phone.awaitLoginForm()

	t.Log("a new role applies to the next request")
	phone.logIn("bob")
	phone.awaitText("with the role reader")
	for _, role := range []string{"admin", "editor"} {
		laptop.chooseRole(role)
		phone.click("#update")
		phone.awaitText("with the role " + role)
	}

	t.Log("a logout ends both tabs")
	phone.click("#logout")
	phone.awaitLoginForm()
	laptop.click("#logout")
	laptop.awaitLoginForm()
	secondTab.click("#update")
	secondTab.awaitLoginForm()

	t.Log("the phone signs out all other devices")
	laptop.logIn("ada")
	third := site.logIn("ada")
	phone.logIn("ada")
	phone.awaitDevices(3)
	phone.click("#logout-others")
	phone.awaitDevices(1)
	site.want(http.StatusUnauthorized, "GET /me", third, nil)

	t.Log("a stale tab does not act for the user of a later login")
	secondTab.logIn("bob")
	laptop.click("#update")
	laptop.awaitText("Logged in as bob")
	bobsOther := site.logIn("bob")
	secondTab.click("#update")
	secondTab.awaitDevices(2)
	laptop.click("#logout")
	laptop.logIn("ada")
	secondTab.click("#logout-others")
	secondTab.awaitText("Another tab has logged in meanwhile")
	site.want(http.StatusOK, "GET /me", bobsOther, nil)
	phone.click("#update")
	phone.awaitDevices(2)
}

// refreshTogether starts three new clients in each tab, as when a browser restores its windows. Each must refresh.
func refreshTogether(tabs ...tab) {
	const start = `void (window.requests = Promise.all([1, 2, 3].map(async (copy) => {
		const client = await import("/static/client.js?" + copy);
		await client.request("GET", "/me");
	})))`
	for _, b := range tabs {
		ask(b, chromedp.Evaluate[chromedp.Void](start))
	}
	for _, b := range tabs {
		ask(b, chromedp.Evaluate[chromedp.Void]("window.requests", chromedp.EvalAwaitPromise))
	}
}

// visitOtherSite submits forms from 127.0.0.1, which is another site than the application's localhost.
func visitOtherSite(b tab, target site) {
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `<!doctype html><form method="post" action="%s%s">
			<input name="user" value="bob"><input name="password" value="%s"><button>Win a prize</button></form>`,
			target.url, r.URL.EscapedPath(), password)
	}))
	defer other.Close()

	statuses := map[string]int64{
		"/login":                  http.StatusForbidden,
		"/auth/refresh":           http.StatusForbidden,
		"/auth/logout":            http.StatusForbidden,
		"/auth/logout-everywhere": http.StatusForbidden,
		"/auth/logout-others":     http.StatusUnauthorized, // It needs the access token, which no form can send.
	}
	for path, want := range statuses {
		b.open(other.URL + path)
		if got := b.submit("button"); got != want {
			b.t.Errorf("the form for %s gets %d, want %d", path, got, want)
		}
	}
}

func (b tab) submitLogin(user, password string) {
	b.t.Helper()
	b.awaitLoginForm()
	b.fill("[name=user]", user)
	b.fill("[name=password]", password)
	b.click("#login button")
}

func (b tab) logIn(user string) {
	b.t.Helper()
	b.submitLogin(user, password)
	b.awaitText("Logged in as " + user)
}

func (b tab) awaitLoginForm() {
	b.t.Helper()
	b.awaitText("Password")
}

func (b tab) awaitDevices(count int) {
	b.t.Helper()
	b.await(`document.querySelectorAll("#devices li").length === %d`, count)
}

// chooseRole changes the role of the only other user, and waits until the page has drawn that user again.
func (b tab) chooseRole(role string) {
	b.t.Helper()
	ask(b, chromedp.Evaluate[chromedp.Void](`void (window.chosen = document.querySelector("select"))`))
	b.fill("select", role)
	b.await("!window.chosen.isConnected")
}
