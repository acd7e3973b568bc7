package server

// This file has the daily work of support staff. Its cases share one cluster and one browser.

import (
	"net/http"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/server/dashboard"
	"rescind/internal/testing/fixtures"
)

// supportDesk is a browser that is signed in at a 'rescind dev' with two nodes.
type supportDesk struct {
	*browser
	dev            *launch.Process
	dataDir, admin string
}

func TestSupportWorkInABrowser(t *testing.T) {
	dataDir := t.TempDir()
	b, dev := signInAtDev(t, "--nodes", "2", "--data", dataDir)
	admin := regexp.MustCompile(`admin token (\S+)`).FindStringSubmatch(dev.Log())[1]
	desk := supportDesk{browser: b, dev: dev, dataDir: dataDir, admin: admin}

	for _, c := range []struct {
		name string
		run  func()
	}{
		{name: "the chart counts what users did", run: desk.countDelays}, // This case needs a cluster without a past.
		{name: "a user who has only logged in", run: desk.banAfterLogin},
		{name: "receipts and events agree", run: desk.compareReceiptsWithEvents},
		{name: "the admin token as a reason", run: desk.pasteAdminToken},
		{name: "a token in the playground", run: desk.pasteIntoPlayground},
		{name: "a lookup is reloaded", run: desk.reloadLookup},
		{name: "a token is checked on a small phone", run: desk.checkOnSmallPhone},
		{name: "a receipt's time ends a ban", run: desk.pasteReceiptsTime},
		{name: "a sign-in keeps the page", run: desk.signInAtPage},
		{name: "the own signing key is revoked", run: desk.revokeSigningKey}, // This case stops logins for a while.
	} {
		t.Run(c.name, func(caseT *testing.T) {
			b.t = caseT
			defer func() { b.t = t }()
			c.run()
		})
	}
}

// logIn returns a new token of the user, which no node has checked.
func (d supportDesk) logIn(user string) string {
	return strings.TrimSpace(logInAtDev(d.t, d.browser, user))
}

// keepsNowhere asserts that a text is in neither the page, the browser's history or storage, nor the log.
func (d supportDesk) keepsNowhere(text string) {
	d.t.Helper()
	d.lacks(text)
	kept := ask(d.browser, chromedp.Evaluate[string](`JSON.stringify([sessionStorage, localStorage, history.state])`))
	for _, entry := range call(d.browser, page.GetNavigationHistory, cdp.Empty{}).Entries {
		kept += entry.URL + entry.Title
	}
	if strings.Contains(kept, text) {
		d.t.Errorf("the browser keeps %q: %s", text, kept)
	}

	_, afterGuide, _ := strings.Cut(d.dev.Log(), "admin token "+d.admin)
	if strings.Contains(afterGuide, text) {
		d.t.Errorf("the log has %q", text)
	}
}

// digestOfReceipt returns the digest that the receipt on the page names.
func (d supportDesk) digestOfReceipt() string { return d.text("[role=status] .note code") }

func (d supportDesk) countDelays() {
	logout := request{addr: strings.TrimPrefix(d.base, "http://"), route: "POST /logout", bearer: d.logIn("ada")}
	answer, err := client.Do(logout.build(d.t))
	if err != nil {
		d.t.Fatal(err)
	}
	answer.Body.Close()
	d.carryOut("suspend", "mallory")

	// The other node acknowledges records in their order, so it has acknowledged all once it confirms this last one.
	d.review("reinstate", "nobody")
	d.back()
	d.fill("#ack", "all")
	d.submit("main form button")
	d.submit("button.danger")

	d.open("/")
	d.reads("#live-distribution .legend", "since the start 2 acknowledgements")
	d.picture("support-delays")
}

func (d supportDesk) banAfterLogin() {
	d.open(dashboard.PlaygroundPath)
	d.submit("#login-0 button") // The node learns that users have plain names.
	d.logIn("eve@example.com")

	d.open("/dashboard/revoke")
	d.review("suspend", "eve@example.com")
	d.lacks("Warning")
	d.submit("button.danger")
	d.shows("[role=status] h2", "Suspended")
	d.lacks("Warning")

	d.review("suspend", "4711")
	d.reads("[role=alert]", "may be no user")
}

func (d supportDesk) compareReceiptsWithEvents() {
	d.carryOut("suspend", "trudy")
	d.reads("[role=status] .note", "The events list it too")
	banned := d.digestOfReceipt()

	d.carryOut("sub", "trudy")
	d.reads("[role=status] .note", "No event lists it")
	d.picture("support-logout-of-banned")
	d.carryOut("reinstate", "trent")
	d.reads("[role=status] .note", "No event lists it")
	neverBanned := d.digestOfReceipt()

	d.carryOut("reinstate", "trudy")
	d.reads("[role=status] .note", "The events list it too")
	d.open("/")
	d.reads("#live-events", "reinstated\tsub, accepted here "+banned)
	if events := d.text("#live-events"); strings.Count(events, banned) != 2 || strings.Contains(events, neverBanned) {
		d.t.Errorf("want a ban and its lift for %s, and nothing for %s:\n%s", banned, neverBanned, events)
	}
}

func (d supportDesk) pasteAdminToken() {
	for _, reason := range []string{d.admin, "spam, see" + d.admin + "."} {
		d.open("/dashboard/revoke")
		d.fill("#reason", reason)
		d.review("suspend", "bob")
		d.shows("[role=alert]", "has changed nothing: the reason contains an admin token")
		d.holds("#id", "bob")
		d.reload()
		d.keepsNowhere(d.admin)
	}
	d.picture("support-admin-token")

	d.check("/dashboard/user", "#sub", d.admin)
	d.shows("[role=alert]", "the user contains an admin token")
	d.reload()
	d.keepsNowhere(d.admin)
}

// paste puts text into a field as the clipboard does, so that the field's limits apply.
func (d supportDesk) paste(selector, text string) {
	d.t.Helper()
	ask(d.browser, withElement[chromedp.Void](selector, `(e.focus(), e.select())`))
	call(d.browser, input.InsertText, input.InsertTextParams{Text: text})
}

func (d supportDesk) pasteIntoPlayground() {
	for _, pasted := range []string{d.logIn("ada"), d.admin} {
		for _, field := range []string{"#user1", "#device1"} {
			d.open(dashboard.PlaygroundPath)
			d.paste(field, pasted)
			d.submit("#login-1 button")
			d.shows("#login-1 [role=alert]", "looked like a token")
			d.reads("#sessions-1", "None.")
			d.holds("#user1", "ada")
			d.keepsNowhere(pasted[:len(d.admin)])
		}
	}
	d.picture("support-playground-token")
}

func (d supportDesk) reloadLookup() {
	const user = "<b>zoë</b>"
	d.check("/dashboard/user", "#sub", user)
	for _, again := range []func(){d.reload, func() { d.submit("nav a"); d.back() }} {
		again()
		d.shows("[role=status] h2", "Not suspended")
		d.reads("[role=status]", user)
		d.holds("#sub", user)
	}

	address := ask(d.browser, chromedp.Evaluate[string](`location.pathname + location.search`))
	if strings.Contains(address, "zo") { // The ID of a lookup has only capitals and digits.
		d.t.Errorf("the address %s names the user", address)
	}
	d.carryOut("suspend", user)
	d.open(address)
	d.shows("[role=status] h2", "Suspended")
}

func (d supportDesk) checkOnSmallPhone() {
	raw := d.logIn("a.rather.long.name.of.a.customer@accounts.example.com")
	for name, pasted := range map[string]string{"good": raw, "cut": raw[:len(raw)-9], "none": strings.Repeat("x", 200)} {
		d.check("/dashboard/check", "#token", pasted)
		d.picture("support-check-" + name)
	}
}

func (d supportDesk) pasteReceiptsTime() {
	d.open("/dashboard/revoke")
	d.fill("#until", "3d")
	d.review("suspend", "oscar")
	d.submit("button.danger")
	_, end, _ := strings.Cut(d.text("[role=status] p"), "suspended until ")

	for _, pasted := range []string{end, strings.TrimSuffix(end, ".")} {
		d.paste("#until", pasted)
		d.review("suspend", "peggy")
		d.submit("button.danger")
		d.reads("[role=status] p", `"peggy" of `+demoIssuer+" is suspended until "+end)
	}
}

func (d supportDesk) signInAtPage() {
	for path, heading := range map[string]string{
		"/dashboard/user": "Check a user", "/dashboard/revoke/confirm?plan=OLD": "Revoke",
		"/?next=//elsewhere.invalid": "Overview",
	} {
		d.submit("header form button")
		d.check(path, "#token", "not-the-admin-token-at-all")
		d.reload()
		fixtures.Eventually(d.t, "the limit on sign-ins allows one", func() bool {
			d.fill("#token", d.admin)
			d.submit("main button")
			return d.text("h1") != "Sign in"
		})
		d.reads("h1", heading)
		d.keepsNowhere(d.admin)
	}
}

func (d supportDesk) revokeSigningKey() {
	loginStatus := func() int {
		answer, err := http.PostForm(d.base+"/login", url.Values{"user": {"ada"}})
		if err != nil {
			d.t.Fatal(err)
		}
		answer.Body.Close()
		return answer.StatusCode
	}

	d.open("/dashboard/revoke")
	d.fill("#token", d.logIn("ada"))
	d.review("kid", "")
	d.reads("[role=alert]", "This is the cluster's own signing key")
	d.picture("support-own-key-summary")
	d.submit("button.danger")
	if status := loginStatus(); status != http.StatusServiceUnavailable {
		d.t.Errorf("a login gets %d", status)
	}

	d.open("/")
	d.reads("#health", "critical")
	d.reads("#live-problems", "every login and refresh at this node gets 503")
	d.picture("support-own-key-overview")

	// The operator types the command of the overview.
	_, command, _ := strings.Cut(d.text("#live-problems"), "Run 'rescind ")
	command, _, _ = strings.Cut(command, "'")
	args := strings.Fields(command)
	args[slices.Index(args, "DIR")] = d.dataDir
	if result := launch.Try(d.t, exec.Command(launch.Rescind(d.t), args...)); result.Code != 0 {
		d.t.Fatalf("rescind %s prints:\n%s", command, result.Output())
	}
	d.reads("#live-problems", "No current problems")
	if status := loginStatus(); status != http.StatusOK {
		d.t.Errorf("after the cure, a login gets %d", status)
	}
}
