package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/fixtures"
)

// startDashboardCluster runs three named members with gossip and NATS.
func startDashboardCluster(t *testing.T) *cluster {
	t.Helper()
	launch.Chromium(t) // Skip before the cluster starts.
	c := newCluster(t, 3, site.Config{Gossip: true, NATS: true})
	c.Env = append(c.Env, "RESCIND_CLUSTER_MEMBERS=node1,node2,node3")
	for i, n := range c.nodes {
		n.Name = fmt.Sprint("node", i+1)
	}
	c.Run(c.nodes...)
	return c
}

func TestDashboardInABrowser(t *testing.T) {
	c := startDashboardCluster(t)
	b := newBrowser(t, "http://"+c.nodes[0].Addr())

	b.open("/dashboard/revoke") // who has not signed in is led to where one does
	b.fill("#token", "not-the-admin-token-at-all")
	b.submit("main button")
	b.reads(".failure", "not an admin token")
	b.signIn(site.AdminToken)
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
		c.logOut(c.nodes[i%3], c.newSession("user"), "")
	}
	b.reads("#live-events", "sid, accepted elsewhere")
	b.reads("#live-scopes", "sid")
	b.reads("#live-window .legend", "ms")
	b.reads("#live-matrix tbody tr:last-child", "node3\tup to date\tup to date")
	b.picture("overview")

	// Revoke by a form; every node refuses it when the page is there.
	phone := c.newSession("ada")
	laptop := c.newSession("ada")
	b.open("/dashboard/revoke")
	b.fill("#token", phone.Raw)
	ask(b, chromedp.Click(chromedp.CSS("input[value=sid]")))
	b.fill("#ack", "all")
	b.submit("main form button")
	b.reads("form.danger", "All tokens of this session")
	c.nodes[0].Expect("the phone before the confirmation", c.nodes[0].Check(phone), http.StatusOK)
	phone.Begin()
	b.submit("button.danger")
	b.reads("[role=status]", "Revoked")
	b.reads("[role=status]", "node3")
	for _, n := range c.nodes {
		n.Expect("the phone", n.Check(phone), http.StatusUnauthorized)
		n.Expect("the laptop", n.Check(laptop), http.StatusOK)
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
	b.fill("#token", phone.Raw)
	b.submit("main form button")
	b.reads("[role=status] h2", "Rejected: 401")
	b.reads("[role=status]", "this value is revoked, regardless of when the token was issued")
	b.picture("check")
	page := ask(b, chromedp.OuterHTML(chromedp.CSS("html")))
	if strings.Contains(page, phone.Raw[len(phone.Raw)-20:]) {
		t.Error("the page repeats the token")
	}

	// Failures are described in words, and listed.
	c.NATS[0].Kill()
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

// A node sees frozen members as it would see the other side of a partition.
func TestDashboardOfAPartitionInABrowser(t *testing.T) {
	c := startDashboardCluster(t)
	b := newBrowser(t, "http://"+c.nodes[0].Addr())
	b.signIn(site.AdminToken)
	b.reads("#live-problems", "No current problems")

	c.nodes[2].Freeze()
	defer c.nodes[2].Thaw()
	for range 20 {
		c.nodes[0].TryLogOut(c.newSession("user"), "?ack=1")
	}
	b.reads("#live-problems", "node3 has been unreachable")
	b.picture("partitioned")

	c.nodes[1].Freeze()
	defer c.nodes[1].Thaw()
	b.reads("#live-problems", "this node reaches 1 and needs 2")
	b.reads("#live-problems", "node2 has been unreachable")
	b.picture("stale")

	// A node that is cut off calls no user "not suspended".
	fixtures.Eventually(t, "the node stops answering checks", func() bool {
		return check(t, c.nodes[0].Addr(), c.mint("ada")) == http.StatusServiceUnavailable
	})
	b.check("/dashboard/user", "#sub", "ada")
	b.shows("[role=alert]", "The user was not looked up: this node is out of touch")
}

// The receipt names a member that the revocation has not reached, and that member gets it on its return.
func TestTheReceiptListsANodeThatIsCutOffInABrowser(t *testing.T) {
	c := startDashboardCluster(t)
	b := newBrowser(t, "http://"+c.nodes[0].Addr())
	b.signIn(site.AdminToken)
	b.reads("#live-problems", "No current problems")
	raw := c.mint("ada")

	c.nodes[2].Freeze()
	defer c.nodes[2].Thaw()
	b.reads("#live-problems", "node3 has been unreachable")
	b.open("/dashboard/revoke")
	b.fill("#token", raw)
	ask(b, chromedp.Click(chromedp.CSS("input[value=sid]")))
	b.fill("#ack", "all")
	b.submit("main form button")
	b.submit("button.danger")
	b.shows("[role=status] h2", "Revoked on this node; some nodes have not confirmed")
	b.reads("[role=status]", "Not confirmed by then: node3.")
	if confirmed := b.text("[role=status] table"); !strings.Contains(confirmed, "node2") ||
		strings.Contains(confirmed, "node3") {
		t.Errorf("the receipt has these confirmations:\n%s", confirmed)
	}
	b.picture("receipt-cut-off")

	c.nodes[2].Thaw()
	fixtures.Eventually(t, "node3 refuses the token", func() bool {
		return check(t, c.nodes[2].Addr(), raw) == http.StatusUnauthorized
	})
}

// With one of three members down, an operator sees which, and can still ban a user and look that user up.
func TestOneNodeIsDownInABrowser(t *testing.T) {
	c := startDashboardCluster(t)
	b := newBrowser(t, "http://"+c.nodes[0].Addr())
	b.signIn(site.AdminToken)
	b.reads("#live-problems", "No current problems")
	raw := c.mint("eve")

	down := c.nodes[2]
	down.Kill()
	b.reads("#live-problems", "node3 has been unreachable")
	b.reads("#health", "degraded")
	b.reads("#live-tiles", "2 of 3")
	b.reads("#live-members tbody tr:last-child", "node3\tunreachable")
	b.picture("one-down")

	b.open("/dashboard/revoke")
	ask(b, chromedp.Click(chromedp.CSS("input[value=suspend]")))
	b.fill("#id", "eve")
	b.fill("#ack", "majority")
	b.submit("main form button")
	b.submit("button.danger")
	b.shows("[role=status] h2", "Suspended")
	b.reads("[role=status] table", "node2")
	b.reads("[role=status]", "Not confirmed by then: node3.")
	b.picture("one-down-receipt")
	b.check("/dashboard/user", "#sub", "eve")
	b.shows("[role=status] h2", "Suspended")

	b.open("/")
	c.Run(down)
	b.reads("#live-problems", "No current problems")
	b.reads("#live-events", "node3 is alive")
	if got := check(t, down.Addr(), raw); got != http.StatusUnauthorized {
		t.Errorf("after its return, node3 answers %d", got)
	}
}

// TestDashboardWithoutJavaScript: everything is there, and works.
func TestDashboardWithoutJavaScript(t *testing.T) {
	c := startDashboardCluster(t)
	b := newBrowser(t, "http://"+c.nodes[1].Addr())
	call(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	b.signIn(site.AdminToken)
	b.reads("#live-members", "node3")
	b.reads("#live-problems", "No current problems")
	raw := c.mint("ada")
	b.open("/dashboard/revoke")
	b.fill("#token", raw)
	ask(b, chromedp.Click(chromedp.CSS("input[value=sid]")))
	b.fill("#ack", "all")
	b.submit("main form button")
	b.submit("button.danger")
	b.reads("[role=status]", "Revoked")
	if got := check(t, c.nodes[2].Addr(), raw); got != 401 {
		t.Errorf("another node answers %d", got)
	}
	b.open("/")
	b.reads("#live-events", "sid, accepted here")
}
