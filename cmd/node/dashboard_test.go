package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"rescind"
	"rescind/httpapi/dashboard"
	"rescind/internal/testing/fixtures"
	"rescind/token/issuer"
)

// devSite is a cluster of 'rescind dev' in this process, for tests with a browser.
type devSite struct {
	*dev
	t *testing.T
}

func newDevSite(t *testing.T) *devSite {
	t.Helper()
	findBrowser(t) // Skip before the cluster starts.
	listeners, err := listenInRow("127.0.0.1:0", 3)
	if err != nil {
		t.Fatal(err)
	}
	d := &dev{dir: t.TempDir(), nodes: 3, admin: "admin-token-0123456789", log: slog.New(slog.DiscardHandler)}
	if err := d.start(listeners); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- d.run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	for _, f := range d.services {
		select {
		case <-f.Node().Ready():
		case <-time.After(fixtures.Patience):
			t.Fatal("a node does not become ready")
		}
	}
	return &devSite{d, t}
}

func (s *devSite) base(i int) string { return "http://" + s.services[i].Addr().String() }

func (s *devSite) login(user, device string) issuer.Pair {
	s.t.Helper()
	pair, err := s.players[0].Issuer.Login(
		s.t.Context(),
		user,
		issuer.LoginOptions{ClientID: "demo", Claims: map[string]any{"device": device}},
	)
	if err != nil {
		s.t.Fatal(err)
	}
	return pair
}

// status is what a node answers to a token.
func (s *devSite) status(i int, raw string) int {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), "GET", s.base(i)+"/v1/check", nil)
	if err != nil {
		s.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+raw)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode
}

func (s *devSite) revokeSession(i int, raw string) {
	s.t.Helper()
	v, err := s.players[i].Verifier.Verify(raw)
	if err != nil {
		s.t.Fatal(err)
	}
	if _, err := s.services[i].Node().Revoke(s.t.Context(), v.Session(), rescind.AckAll); err != nil {
		s.t.Fatal(err)
	}
}

func TestDashboardInABrowser(t *testing.T) {
	s := newDevSite(t)
	b := newBrowser(t, s.base(0))

	b.open("/dashboard/revoke") // who has not signed in is led to where one does
	b.fill("#token", "not-the-admin-token-at-all")
	b.submit("main button")
	b.reads(".failure", "not an admin token")
	b.signIn(s.admin)
	b.reads("#live-problems", "No current problems")
	for _, want := range []string{"node2", "node3"} {
		b.reads("#live-members", want)
	}
	for _, want := range []string{"node1", "node2", "node3", "gossip", "nats"} {
		if !ask(b, chromedp.Evaluate[bool](
			fmt.Sprintf(`[...document.querySelectorAll("#live-map text")].some(e => e.textContent === %q)`, want))) {
			t.Errorf("the map lacks %s", want)
		}
	}
	cookies := call(b, network.GetCookies, network.GetCookiesParams{}).Cookies
	if len(cookies) != 1 || !cookies[0].HTTPOnly || cookies[0].SameSite != network.CookieSameSiteStrict ||
		cookies[0].Secure || !cookies[0].Session {
		t.Errorf("cookies %+v", cookies)
	}

	// What happens elsewhere appears without loading the page again.
	for i := range 40 {
		s.revokeSession(i%3, s.login("user", fmt.Sprint("device", i)).AccessToken)
	}
	b.reads("#live-events", "sid, accepted elsewhere")
	b.reads("#live-scopes", "sid")
	b.reads("#live-window .legend", "ms")
	b.reads("#live-matrix tbody tr:last-child", "node3\tup to date\tup to date")
	b.picture("overview")

	// Revoke by a form; every node refuses it when the page is there.
	phone, laptop := s.login("ada", "phone"), s.login("ada", "laptop")
	b.open("/dashboard/revoke")
	b.fill("#token", phone.AccessToken)
	ask(b, chromedp.Click(chromedp.CSS("input[value=sid]")))
	b.fill("#ack", "all")
	b.submit("main form button")
	b.reads("form.danger", "One session will end")
	if got := s.status(0, phone.AccessToken); got != 200 {
		t.Errorf("before the confirmation the phone gets %d", got)
	}
	b.submit("button.danger")
	b.reads("[role=status]", "Revoked")
	b.reads("[role=status]", "node3")
	for i := range s.services {
		if s.status(i, phone.AccessToken) != 401 || s.status(i, laptop.AccessToken) != 200 {
			t.Errorf("node%d: the phone gets %d and the laptop %d",
				i+1, s.status(i, phone.AccessToken), s.status(i, laptop.AccessToken))
		}
	}
	b.picture("revoke")
	ask(b, chromedp.Click(chromedp.CSS("input[value=iss]")))
	b.submit("main form button")
	b.reads("form.danger", "All users of this issuer")
	b.picture("summary")

	// Suspend a user for some days, and look the user up.
	b.open("/dashboard/revoke")
	ask(b, chromedp.Click(chromedp.CSS("input[value=suspend]")))
	b.fill("#id", "eve")
	b.fill("#until", "3d")
	b.submit("main form button")
	b.submit("button.danger")
	b.reads("[role=status]", `The user "eve" of `+demoIssuer+" is suspended until")
	b.open("/dashboard/user")
	b.fill("#sub", "eve")
	b.submit("main form button")
	b.reads("[role=status] h2", "Suspended")
	b.picture("user")
	b.open("/")
	b.reads("#live-transports tbody tr:last-child", "\t–\t")

	// Why is it refused?
	b.open("/dashboard/check")
	b.fill("#token", phone.AccessToken)
	b.submit("main form button")
	b.reads("[role=status] h2", "Rejected: 401")
	b.reads("[role=status]", "this value is revoked, regardless of when the token was issued")
	b.picture("check")
	page := ask(b, chromedp.OuterHTML(chromedp.CSS("html")))
	if strings.Contains(page, phone.AccessToken[len(phone.AccessToken)-20:]) {
		t.Error("the page repeats the token")
	}

	// Failures are described in words, and listed.
	s.nats.Shutdown()
	b.open("/")
	b.reads("#live-problems", "NATS is unreachable")
	b.reads("#live-problems", "The other transport still works")
	b.reads("#live-events", "nats is disconnected")
	b.reads("#health", "degraded")
	b.picture("overview-degraded")

	// A stream that falls silent without an error, as that of a node that hangs.
	ask(b, chromedp.Evaluate[bool](`source.close(), true`))
	b.reads("#health", "no answer")
	if title := ask(b, chromedp.Evaluate[string](`document.title`)); !strings.HasPrefix(title, "no answer") {
		t.Errorf("the title is %q", title)
	}
	b.picture("overview-hung")

	b.submit("header form button")
	b.reads("h1", "Sign in")
	b.open("/dashboard/check")
	b.reads("h1", "Sign in")

	// A cookie that the node no longer knows, as after a restart.
	ask(b, chromedp.Evaluate[string](fmt.Sprintf(`document.cookie = "%s=%s"`, cookies[0].Name, cookies[0].Value)))
	b.open("/")
	b.reads(".failure", "does not know your session")
	b.picture("signed-out")
}

// TestDashboardWithoutJavaScript: everything is there, and works.
func TestDashboardWithoutJavaScript(t *testing.T) {
	s := newDevSite(t)
	b := newBrowser(t, s.base(1))
	call(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	b.signIn(s.admin)
	b.reads("#live-members", "node3")
	b.reads("#live-problems", "No current problems")
	raw := s.login("ada", "phone").AccessToken
	b.open("/dashboard/revoke")
	b.fill("#token", raw)
	ask(b, chromedp.Click(chromedp.CSS("input[value=sid]")))
	b.fill("#ack", "all")
	b.submit("main form button")
	b.submit("button.danger")
	b.reads("[role=status]", "Revoked")
	if got := s.status(2, raw); got != 401 {
		t.Errorf("another node answers %d", got)
	}
	b.open("/")
	b.reads("#live-events", "sid, accepted here")
}

// TestPlaygroundInABrowser: two sessions, one is logged out, and dies on every
// node; the other goes on.
func TestPlaygroundInABrowser(t *testing.T) {
	s := newDevSite(t)
	b := newBrowser(t, s.base(0))
	b.open(dashboard.PlaygroundPath)
	b.submit("form[action$=login]:has([name=browser][value='0']) button")
	b.submit("form[action$=login]:has([name=browser][value='1']) button")
	b.reads("section[aria-label='Sessions in Browser A'] .answers", "node3 200")
	b.reads("section[aria-label='Sessions in Browser B'] .answers", "node3 200")
	b.picture("playground-before")
	b.submit("section[aria-label='Sessions in Browser A'] button[value=logout]")
	b.reads("section[aria-label='Sessions in Browser A'] .over", "Rejected on every node after")
	for i := range s.services {
		b.reads("section[aria-label='Sessions in Browser A'] .answers", fmt.Sprintf("node%d 401 after", i+1))
		b.reads("section[aria-label='Sessions in Browser B'] .answers", fmt.Sprintf("node%d 200", i+1))
	}
	b.picture("playground-after")
	b.submit("section[aria-label='Sessions in Browser B'] button[value=refresh]")
	b.reads("section[aria-label='Sessions in Browser B']", "refreshed: 1")
	b.submit("section[aria-label='Sessions in Browser A'] button[value=refresh]")
	b.reads(".failure", "revoked")
	b.open(dashboard.PlaygroundPath)
	b.submit("form[action$=login]:has([name=browser][value='1']) button[name=only]")
	b.reads("section[aria-label='Sessions in Browser B'] .over", "only one session")
	b.submit("section[aria-label='Sessions in Browser B'] article:last-child button[value=steal]")
	b.reads("section[aria-label='Sessions in Browser B'] article:last-child", "A thief")
	b.picture("playground-theft")
}
