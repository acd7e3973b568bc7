package server

// This file has what only a browser shows of the forms: double clicks, reloads, Back, and what is in view. The tests of
// packages httpapi and dashboard have the sentences for each state of a user.

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"testing"

	"github.com/chromedp/chromedp"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/server/dashboard"
)

var phoneWindow = window{width: 390, height: 720}

// inEachWindow runs test in a wide window and in a phone's, each signed in at its own 'rescind dev'. That has two
// nodes, which need no majority, and so never answer 503 on a busy machine.
func inEachWindow(t *testing.T, test func(t *testing.T, b *browser)) {
	for name, size := range map[string]window{"wide": wideWindow, "phone": phoneWindow} {
		t.Run(name, func(t *testing.T) {
			b, _ := signInAtDev(t, "--nodes", "2")
			b.window = size
			b.size(size, "light")
			test(t, b)
		})
	}
}

// signInAtDev starts 'rescind dev', and a browser that is signed in at its dashboard.
func signInAtDev(t *testing.T, args ...string) (*browser, *launch.Process) {
	t.Helper()
	launch.Chromium(t) // Skip before the cluster starts.
	dev := startDev(t, args...)
	found := regexp.MustCompile(`Dashboard:  (http://\S+)/ with the admin token (\S+)`).FindStringSubmatch(dev.Log())
	b := newBrowser(t, found[1])
	b.signIn(found[2])
	return b, dev
}

// logInAtDev returns a new token of the user.
func logInAtDev(t *testing.T, b *browser, user string) string {
	t.Helper()
	answer, err := http.PostForm(b.base+"/login", url.Values{"user": {user}})
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	raw, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		t.Fatalf("the login gets %d %s: %v", answer.StatusCode, raw, err)
	}
	return string(raw)
}

// review fills in the revocation form, and submits it.
func (b *browser) review(choice, id string) {
	b.t.Helper()
	ask(b, withElement[chromedp.Void]("input[value="+choice+"]", `e.click()`))
	b.fill("#id", id)
	b.fill("#ack", "local") // The other choices give up sooner than a busy machine may need.
	b.submit("main form button")
}

func TestRevocationFormInABrowser(t *testing.T) {
	inEachWindow(t, func(t *testing.T, b *browser) {
		const user, receipt = `CORP\alice`, "[role=status]"
		expectVerdict := func(raw, want string) {
			t.Helper()
			b.open("/dashboard/check")
			b.fill("#token", raw)
			b.submit("main form button")
			b.shows(receipt+" h2", want)
		}
		expectStanding := func(want string) {
			t.Helper()
			b.open("/dashboard/user")
			b.fill("#sub", user)
			b.doubleClick("main form button")
			b.shows(receipt+" h2", want)
			b.holds("#sub", user)
		}
		expectInput := func(until string) {
			t.Helper()
			b.holds(":checked[name=scope]", "suspend")
			b.holds("#id", user)
			b.holds("#reason", "spam")
			b.holds("#until", until)
		}
		earlier := logInAtDev(t, b, user)

		// Nothing is preselected, and a name in the wrong place is not called revoked.
		b.open("/dashboard/revoke")
		b.holds(":checked[name=scope]", "")
		b.review("jti", user)
		b.submit("button.danger")
		b.shows(receipt+" h2", "Revocation stored")
		b.shows(receipt+" .caveat", "does not log that user out")
		b.picture("form-name-as-jti")
		expectStanding("Not suspended")

		// A double click, a reload and Back show one receipt, and end no later login.
		b.open("/dashboard/revoke")
		b.review("sub", user)
		b.doubleClick("button.danger")
		b.shows(receipt+" p", `with the user ID "`+user+`" are rejected`)
		first, later := b.text(receipt), logInAtDev(t, b, user)
		for _, again := range []func(){b.reload, b.back} {
			if again(); b.text(receipt) != first {
				t.Errorf("got the page\n%s\nwant the receipt\n%s", b.text("main"), first)
			}
		}
		expectVerdict(earlier, "Rejected: 401")
		expectVerdict(later, "Accepted: 200")
		expectStanding("Logged out everywhere")

		// Input survives an error, a reload, Cancel and Back.
		b.open("/dashboard/revoke")
		b.fill("#reason", "spam")
		b.fill("#until", "3 days")
		b.review("suspend", user)
		b.shows("[role=alert]", "has changed nothing: give the end of the suspension")
		b.picture("form-error")
		b.reload()
		expectInput("3 days")
		b.fill("#until", "3d")
		for _, leave := range []func(){b.back, func() { b.submit(".buttons a") }} {
			b.submit("main form button")
			b.shows("form.danger h2", "will be locked out")
			leave()
			expectInput("3d")
		}
		b.doubleClick("main form button")
		b.reload()
		const secondHalf = `e.dispatchEvent(new MouseEvent("click", {detail: 2, bubbles: true, cancelable: true}))`
		if ask(b, withElement[bool]("button.danger", secondHalf)) {
			t.Fatal("a double click on the previous page can confirm the summary")
		}
		b.submit("button.danger")
		b.shows(receipt+" h2", "Suspended")
		expectStanding("Suspended")

		// The summary and the receipt know of the ban.
		b.open("/dashboard/revoke")
		b.review("sub", user)
		b.shows("form.danger h2 + p", "stays suspended until")
		b.picture("form-logout-of-banned")
		b.back()
		b.holds("#id", user)
		b.review("reinstate", user)
		b.submit("button.danger")
		b.shows(receipt+" h2", "Reinstated")
		b.review("reinstate", user)
		b.shows("form.danger h2", "is not suspended")
		b.submit("button.danger")
		b.shows(receipt+" h2", "No suspension found")
		b.picture("form-no-suspension")
	})
}

func TestAFollowersFormInABrowser(t *testing.T) {
	launch.Chromium(t) // Skip before the nodes start.
	s := site.New(t, site.Config{Program: site.Server})
	feed := launch.FreeAddr(t)
	member, follower := s.AddNode("RESCIND_FOLLOW_LISTEN="+feed), s.AddNode()
	follower.Args = []string{"--cluster.follow", feed}
	s.Run(member)
	s.Run(follower)
	b := newBrowser(t, "http://"+follower.Addr())
	b.window = phoneWindow
	b.size(b.window, "light")
	b.signIn(site.AdminToken)

	// By default, a follower may only log out.
	b.open("/dashboard/revoke")
	for _, choice := range []string{"client_id", "reinstate", "suspend"} {
		b.review(choice, "eve")
		b.reads("form.danger", "will be refused unless follow.writes is allow")
		b.submit("button.danger")
		b.shows("[role=alert]", "This request has changed nothing: followers may only log out")
		b.holds("#id", "eve")
	}
	b.picture("form-follower")
}

func TestPlaygroundInABrowser(t *testing.T) {
	inEachWindow(t, func(t *testing.T, b *browser) {
		const loginA, loginB = "#login-0 button", "#login-1 button"
		session := func(n int, part string) string { return fmt.Sprintf("#session-%d %s", n, part) }

		// Both browsers offer one user, whom "Log out everywhere" ends in both.
		b.open(dashboard.PlaygroundPath)
		b.fill("#device1", "typed, not sent")
		b.doubleClick(loginA)
		b.shows(session(1, ".answers"), "node2 200")
		b.submit(loginB)
		b.shows(session(2, "h3"), "ada, typed, not sent")
		b.picture("playground-before")
		b.doubleClick(session(1, "[value=everywhere]"))
		b.shows(session(1, ".over"), "The user was logged out everywhere.")
		b.reads(session(2, ".over"), "Rejected on every node after")
		if notice := b.text("[role=alert]"); notice != "" {
			t.Errorf("a double click gets the notice %q", notice)
		}

		// Typed text stays, also after Back. A refused refresh gets a sentence.
		b.fill("#user1", "grace")
		b.submit(loginB)
		b.back()
		b.holds("#user1", "grace")
		b.submit(loginA)
		b.submit(session(4, "[value=logout]"))
		b.reads(session(4, ".answers"), "node2 401 after")
		b.submit(session(4, "[value=refresh]"))
		b.reload()
		b.shows(session(4, "[role=alert]"), "The refresh was refused, because the session had ended.")
		b.reads(session(3, ".answers"), "node2 200")

		// The page stays live, and names the cause of what it has not done itself.
		const ban = `(async () => {
			const post = (path, form) => fetch(path, {method: "POST", body: new URLSearchParams(form)});
			const summary = await (await post("/dashboard/revoke", {scope: "suspend", id: "grace", ack: "local"})).text();
			await post("/dashboard/revoke/confirm", {plan: summary.match(/name="plan" value="(\w+)"/)[1]});
		})(), true`
		ask(b, chromedp.Evaluate[bool](ban))
		b.reads(session(3, ".over"), "Rejected on every node. The user is suspended.")
		b.submit(loginB)
		b.shows("#login-1 [role=alert]", "The login was refused, because the user was suspended.")
		b.picture("playground-after")

		b.submit(loginA)
		b.submit(loginA + "[name=only]")
		b.reads(session(5, ".over"), "only one session")
		b.submit(session(6, "[value=steal]"))
		b.shows(session(6, ".over"), "A thief")
	})
}
