package server

// This file has what an operator does by mistake or by habit: a token in the wrong field, Back, a typed address, and
// the keyboard.

import (
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"rescind/internal/server/dashboard"
)

// lacks asserts that neither the page nor its fields have a text.
func (b *browser) lacks(text string) {
	b.t.Helper()
	if strings.Contains(ask(b, chromedp.OuterHTML(chromedp.CSS("html"))), text) {
		b.t.Errorf("the page has %q:\n%s", text, b.text("main"))
	}
}

// carryOut submits the revocation form, and confirms its summary.
func (b *browser) carryOut(choice, id string) {
	b.t.Helper()
	b.open("/dashboard/revoke")
	b.review(choice, id)
	b.submit("button.danger")
}

// check submits one of the two forms that look something up.
func (b *browser) check(path, field, value string) {
	b.t.Helper()
	b.open(path)
	b.fill(field, value)
	b.submit("main form button")
}

func TestATokenInTheWrongFieldInABrowser(t *testing.T) {
	b, dev := signInAtDev(t, "--nodes", "2")
	raw := strings.TrimSpace(logInAtDev(t, b, "eve"))
	claims := strings.Split(raw, ".")[1][:40]
	b.carryOut("suspend", "eve")

	for _, pasted := range []string{raw, "Authorization: Bearer " + raw, raw[:strings.LastIndex(raw, ".")-9]} {
		b.check("/dashboard/user", "#sub", pasted)
		b.shows("[role=alert]", `that is a token and not a user; paste it into "Check a token"`)
		b.lacks("Not suspended")
		b.lacks(claims)
	}
	b.picture("user-token")

	for _, choice := range []string{"suspend", "reinstate", "sub"} {
		b.open("/dashboard/revoke")
		b.review(choice, raw)
		b.shows("[role=alert]", "that is a token and not an identifier")
		b.lacks(claims)

		b.fill("#reason", "stolen: "+raw)
		b.review(choice, "eve")
		b.shows("[role=alert]", "has changed nothing: the reason contains a token")
		b.holds("#id", "eve")
		b.lacks(claims)
	}
	b.picture("form-token-as-reason")
	if strings.Contains(dev.Log(), claims) {
		t.Error("the log has the token")
	}
}

func TestBackAndTypedAddressesInABrowser(t *testing.T) {
	b, _ := signInAtDev(t, "--nodes", "2")
	for path, field := range map[string]string{"/dashboard/check": "#token", "/dashboard/user": "#sub"} {
		b.check(path, field, "ada")
		b.submit("nav a")
		b.back()
		b.reads("main form button", "Check")
	}

	for path, heading := range map[string]string{
		"/dashboard": "Overview", "/dashboard/": "Overview", "/dashboard/sign-in": "Overview",
		"/dashboard/sign-out": "Overview", "/dashboard/revoke/": "Revoke",
		dashboard.PlaygroundPath + "/": "Playground", dashboard.PlaygroundPath + "/login": "Playground",
	} {
		b.open(path)
		b.reads("h1", heading)
	}

	b.open("/")
	b.submit("header form button")
	for _, path := range []string{"/dashboard", "/dashboard/sign-in"} {
		b.check(path, "#token", "not-the-admin-token-at-all")
		b.reads(".failure", "not an admin token")
		b.submit("nav a")
		b.back()
		b.reads("h1", "Sign in")
	}
}

func TestDatesAndWordsInABrowser(t *testing.T) {
	b, _ := signInAtDev(t, "--nodes", "1")
	b.reads("#live-tiles", "Members reached")
	b.lacks("1 are")
	raw := logInAtDev(t, b, "eve")
	rejected := func(scope string) string {
		t.Helper()
		b.check("/dashboard/check", "#token", raw)
		const cell = `[...e.rows].find((row) => row.cells[0].innerText === "SCOPE").cells[4].innerText`
		return ask(b, withElement[string](".scroll table", strings.Replace(cell, "SCOPE", scope, 1)))
	}
	// lastTime returns the last time on a receipt.
	lastTime := func() string {
		result := b.text("[role=status] p")
		end := strings.LastIndex(result, " UTC")
		return result[end-len("2006-01-02 15:04:05") : end+len(" UTC")]
	}

	b.open("/dashboard/revoke")
	b.review("suspend", "eve")
	b.reads("form.danger", "at most 1830 days")
	b.submit("button.danger")
	if want, got := "all, until "+lastTime(), rejected("sub"); got != want {
		t.Errorf("of a banned user's tokens, the page rejects %q, want %q", got, want)
	}
	b.picture("check-banned")

	b.carryOut("reinstate", "eve")
	if want, got := "those issued up to "+lastTime(), rejected("sub"); got != want {
		t.Errorf("after the ban, the page rejects %q, want %q", got, want)
	}
	b.check("/dashboard/user", "#sub", "eve")
	b.shows("[role=status] h2", "No longer suspended")
	b.lacks("ogged out everywhere")
	b.picture("user-lifted")

	b.carryOut("client_id", "demo")
	if want, got := "all, until "+lastTime(), rejected("client_id"); got != want {
		t.Errorf("of a revoked client's tokens, the page rejects %q, want %q", got, want)
	}

	b.check("/dashboard/user", "#sub", " ")
	b.shows("[role=alert]", "The user was not looked up: enter a user.")

	other, _ := signInAtDev(t, "--nodes", "1")
	const hint = `another cluster's|no key that matches` // The second answer is for a token that is older than the keys.
	expectHint := func(selector string) {
		t.Helper()
		if got := b.text(selector); !regexp.MustCompile(hint).MatchString(got) {
			t.Errorf("another cluster's token gets %q", got)
		}
	}
	b.check("/dashboard/check", "#token", logInAtDev(t, other, "eve"))
	expectHint("[role=status]")
	b.picture("check-foreign")
	b.open("/dashboard/revoke")
	b.fill("#token", logInAtDev(t, other, "eve"))
	b.review("sid", "")
	expectHint("[role=alert]")
}

// press sends a key that leads to another page, and waits for the first live update of that page.
func (b *browser) press(key string) {
	b.t.Helper()
	ask(b, chromedp.Evaluate[bool](`window.isLeft = true`))
	ask(b, chromedp.KeyEvent(key))
	b.await("a live update", chromedp.Evaluate[bool](`!window.isLeft && window.isUpdated === true`))
}

func TestThePlaygroundByKeyboardInABrowser(t *testing.T) {
	b, _ := signInAtDev(t, "--nodes", "2")
	call(b, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
		Source: `addEventListener("DOMContentLoaded", () => source.addEventListener("fragment", () => isUpdated = true))`,
	})
	expectFocus := func(selector string) {
		t.Helper()
		if !ask(b, withElement[bool](selector, `e === document.activeElement`)) {
			t.Fatalf("the focus is not on %s, but on %s", selector,
				ask(b, chromedp.Evaluate[string](`document.activeElement.cloneNode().outerHTML`)))
		}
	}

	b.open(dashboard.PlaygroundPath)
	b.submit("#login-0 button")
	ask(b, chromedp.Focus(chromedp.CSS("#device1")))
	b.press(kb.Enter)
	expectFocus("#session-2")
	b.picture("playground-keyboard")
	ask(b, chromedp.KeyEvent(kb.Tab))
	b.press(kb.Enter)
	b.reads("#session-2 .over", "This device was logged out.")
	b.reads("#session-1 .answers", "node2 200")

	// Another tab changes the page. The focus stays on its button, and does not move to another session's.
	elsewhere := func(form string) {
		ask(b, chromedp.Evaluate[bool](`fetch("`+dashboard.PlaygroundPath+`/act",
			{method: "POST", body: new URLSearchParams("`+form+`")}), true`))
	}
	ask(b, chromedp.KeyEvent(kb.Tab+kb.Tab+kb.Tab))
	elsewhere("browser=0&session=1&do=refresh")
	b.reads("#session-1 h3", "refreshed: 1")
	expectFocus("#session-2 [value=refresh]")
	elsewhere("browser=1&session=2&do=forget")
	b.reads("#sessions-1", "None.")
	expectFocus("#sessions-1")
}
