package proxies_test

import (
	"bufio"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

var updateMatrix = flag.Bool("update-matrix", false, "write testdata/answers.txt")

const matrixPage = "testdata/answers.txt"

// cases are the rows of the page, as a client sees them.
func cases(t *testing.T, s *setup) []matrixCase {
	revoke(t, s, "gone in the matrix")
	good := mint(t, "a")
	return []matrixCase{
		{name: "valid token", raw: good},
		{name: "`HEAD`", method: "HEAD", raw: good},
		{name: "a token of 6 KiB", raw: mint(t, "a", "big", strings.Repeat("x", 4500))},
		{name: "token in a cookie", headers: []string{"Cookie", "token=" + good}},
		{name: "WebSocket", raw: good, headers: []string{
			"Connection", "Upgrade", "Upgrade", "websocket", "Sec-WebSocket-Version", "13", "Sec-WebSocket-Key",
			"dGhlIHNhbXBsZSBub25jZQ==",
		}},
		{
			name:    "preflight, which has no token",
			method:  "OPTIONS",
			headers: []string{"Origin", page, "Access-Control-Request-Method", "PUT"},
		},
		{name: "no token"},
		{name: "expired", raw: mint(t, "a", "exp", time.Now().Add(-time.Hour).Unix())},
		{name: "revoked", raw: mint(t, "gone in the matrix")},
		{name: "for another audience", raw: mint(t, "a", "aud", "other")},
		{name: "without a claim that the route requires", raw: mint(t, "a", "sub", "bob")},
		{name: "all nodes too far behind", raw: good, headers: []string{"Rescind-Max-Staleness", "1ns"}},
	}
}

type matrixCase struct {
	name, method, raw string
	headers           []string
}

// TestMatrix keeps the page true that says what each proxy answers. Of one that is not here
// it keeps what the page says.
func TestMatrix(t *testing.T) {
	t.Parallel()
	told := cells(t)
	missing := map[string]bool{}
	for _, p := range proxies {
		_, err := exec.LookPath(p.name)
		missing[p.name] = err != nil
	}
	s := newSetup(t)
	s.meet(t)
	all := slices.Concat(proxies, envoys)
	var rows []string
	row := func(name string, cell func(proxy) string) {
		line := "| " + name + " |"
		for i, p := range all {
			if missing[p.name] {
				line += told[name+strconv.Itoa(i)] + "|"
			} else {
				line += " " + cell(p) + " |"
			}
		}
		rows = append(rows, line)
	}
	// What depends on health checks and timeouts is asked of real proxies alone.
	realRow := func(name string, cell func(proxy) string) {
		row(name, func(p proxy) string {
			if p.standIn != nil {
				return "not asked"
			}
			return cell(p)
		})
	}
	urls, oneHung, allHung := map[string]string{}, map[string]string{}, map[string]string{}
	for _, p := range all {
		if missing[p.name] {
			continue
		}
		urls[p.name] = p.start(t, s.backend.URL, s.addrs())
		oneHung[p.name] = p.start(t, s.backend.URL, [2]string{hung(t), s.addrs()[1]})
		allHung[p.name] = p.start(t, s.backend.URL, [2]string{hung(t), hung(t)})
	}
	for _, c := range cases(t, s) {
		row(c.name, func(p proxy) string {
			method := c.method
			if method == "" {
				method = "GET"
			}
			return outcome(ask(t, method, urls[p.name], c.raw, "", c.headers...))
		})
	}
	holder := fixtures.NewProofClient()
	bound := mint(t, "a", "cnf", holder.Confirmation())
	row("bound to a key, and stolen", func(p proxy) string { return outcome(ask(t, "GET", urls[p.name], bound, "")) })
	row("bound to a key, with a proof", func(p proxy) string {
		proof := holder.Proof(fixtures.ProofClaims("GET", urls[p.name], bound, time.Now()))
		return outcome(ask(t, "GET", urls[p.name], "", "", "Authorization", "DPoP "+bound, "DPoP", proof))
	})
	row("server-sent events", func(p proxy) string { return firstEvent(t, urls[p.name]) })
	realRow(
		"one of two nodes hangs",
		func(p proxy) string { return outcome(soon(t, "GET", oneHung[p.name], mint(t, "a"))) },
	)
	realRow(
		"all nodes hang",
		func(p proxy) string { return outcome(soon(t, "GET", allHung[p.name], mint(t, "a"))) + ", within 3 s" },
	)
	row("forged `X-Auth-Subject`", func(p proxy) string {
		arrived, sent := forged(t, p, s)
		if len(arrived) > 0 {
			t.Errorf("%s: these arrive: %s", p.name, strings.Join(arrived, ", "))
		}
		return fmt.Sprintf("%d of %d arrive", len(arrived), sent)
	})
	realRow("both nodes are restarted, one after the other, under load", func(p proxy) string {
		s.replaced(t, urls[p.name], 100*time.Millisecond) // which reports what fails
		return "no request fails"
	})
	s.asked[0].Close()
	row(
		"one of two nodes is down",
		func(p proxy) string { return outcome(ask(t, "GET", urls[p.name], mint(t, "a"), "")) },
	)
	s.asked[1].Close()
	row("all nodes are down", func(p proxy) string { return outcome(ask(t, "GET", urls[p.name], mint(t, "a"), "")) })
	var titles, versions []string
	for _, p := range proxies {
		titles, versions = append(titles, p.title), append(versions, p.title+" "+p.version)
	}
	for _, p := range envoys {
		titles = append(titles, p.name)
	}
	comparePage(t, "# What each proxy answers\n\n"+
		"Each recipe runs with two nodes, in front of a backend that answers 200.\n"+
		"The proxies are "+strings.Join(versions, ", ")+".\n"+
		"The Envoy columns come from a test client that imitates Envoy's two ext_authz filters, without their health\n"+
		"checks and timeouts. `go test -C e2e ./proxies -run TestMatrix -update-matrix` writes this file.\n\n"+
		"| request | "+strings.Join(titles, " | ")+" |\n"+strings.Repeat("|---", len(titles)+1)+"|\n"+
		strings.Join(rows, "\n")+"\n")
}

// cells returns those of the page, by the name of the row and the number of the proxy.
func cells(t *testing.T) map[string]string {
	t.Helper()
	page, err := os.ReadFile(matrixPage)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for line := range strings.Lines(string(page)) {
		if row := strings.Split(line, "|"); len(row) > 2 {
			for i, cell := range row[2:] {
				all[strings.TrimSpace(row[1])+strconv.Itoa(i)] = cell
			}
		}
	}
	return all
}

func comparePage(t *testing.T, want string) {
	t.Helper()
	if *updateMatrix {
		write(t, matrixPage, want)
	}
	if got, err := os.ReadFile(matrixPage); err != nil || string(got) != want {
		t.Errorf("%s is not what the proxies answer (%v); run: "+
			"go test -C e2e ./proxies -run TestMatrix -update-matrix\n%s", matrixPage, err, want)
	}
}

// outcome is what counts of an answer.
func outcome(resp *http.Response) string {
	s := fmt.Sprint(resp.StatusCode)
	if resp.Header.Get("WWW-Authenticate") != "" {
		s += " with the challenge"
	}
	if resp.Header.Get("Retry-After") != "" {
		s += " with `Retry-After`"
	}
	return s
}

// firstEvent says whether an event arrives while the stream is open.
func firstEvent(t *testing.T, url string) string {
	t.Helper()
	resp := ask(t, "GET", url+"/events", mint(t, "a"), "")
	if line, err := bufio.NewReader(resp.Body).ReadString('\n'); err != nil || line != "data: first\n" {
		t.Errorf("%s: %q comes of the stream, %v", url, line, err)
	}
	return outcome(resp) + ", each at once"
}
