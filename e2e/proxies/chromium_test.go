package proxies_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

// chromium is a tab of a headless Chromium. It finds every host below .example at one server of the test.
type chromium struct {
	t   *testing.T
	ctx context.Context
}

func newChromium(t *testing.T) chromium {
	path := launch.Chromium(t)
	pages := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "<!doctype html><title>front end</title>")
	}))
	t.Cleanup(pages.Close)

	hosts := fmt.Sprintf("MAP *.example %s, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", pages.Listener.Addr())
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox,
		chromedp.IgnoreCertErrors, chromedp.Flag("host-resolver-rules", hosts), chromedp.Flag("no-proxy-server", true),
		chromedp.WSURLReadTimeout(fixtures.Patience))
	allocated, stop := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(stop)
	ctx, closeTab := chromedp.NewContext(allocated)
	t.Cleanup(closeTab)
	launch.Must(t, chromedp.Do(ctx))
	return chromium{t: t, ctx: ctx}
}

// expect calls url from a page of origin, with the headers that Sentry adds. The status 0 means that Chromium blocks
// the call or its answer.
func (c chromium) expect(want int, origin, method, url, raw string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.ctx, fixtures.Patience)
	defer cancel()
	_, err := chromedp.Run(ctx, chromedp.Navigate(origin))
	launch.Must(c.t, err)

	script := fmt.Sprintf(`fetch(%q, {method: %q, credentials: "include",
		headers: {Authorization: "Bearer %s", "sentry-trace": "1-2-1", baggage: "sentry-release=1"}})
		.then((answer) => answer.status, () => 0)`, url, method, raw)
	got, err := chromedp.Run(ctx, chromedp.Evaluate[int](script, chromedp.EvalAwaitPromise))
	if err != nil || got != want {
		c.t.Errorf("%s %s from %s gets %d, want %d: %v", method, url, origin, got, want, err)
	}
}

func TestAPageThatTracesItsCallsLogsOutInChromium(t *testing.T) {
	t.Parallel()
	for _, p := range slices.Concat(proxies, []proxy{ingressNginx}) {
		t.Run(p.name, func(t *testing.T) {
			s := newSetup(t)
			backend := serveHandler(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Access-Control-Allow-Origin", page)
				w.Header().Set("Access-Control-Allow-Credentials", "true")
			})
			front := p.start(t, backend, s.addrs())
			s.meet(t)
			c, raw := newChromium(t), mint(t, "traced")

			c.expect(0, "https://evil.example", "DELETE", front+"/v1/session", raw)
			if p.imitate == nil { // The imitation has no CORS for the backend.
				c.expect(http.StatusOK, page, "PUT", front+"/orders", raw)
			}
			c.expect(http.StatusOK, page, "DELETE", front+"/v1/session", raw)
			fixtures.Eventually(t, "the token is refused", func() bool {
				return ask(t, "GET", front, raw, "").StatusCode == http.StatusUnauthorized
			})
			c.expect(http.StatusOK, page, "DELETE", front+"/v1/sessions", mint(t, "traced everywhere"))
		})
	}
}

// These proxies do not run here. Each answers a logout's preflight itself, and has its own spelling of "any header".
func TestGatewaysAllowAnyHeader(t *testing.T) {
	t.Parallel()
	for recipe, c := range map[string]struct{ field, value string }{
		"apisix.yaml":        {field: "allow_headers:", value: `"**"`},
		"envoy-gateway.yaml": {field: "allowHeaders:", value: `["*"]`},
		"envoy-grpc.yaml":    {field: "allow_headers:", value: `"*"`},
		"envoy-http.yaml":    {field: "allow_headers:", value: `"*"`},
		"istio.yaml":         {field: "allowHeaders:", value: `["*"]`},
	} {
		text := string(readRecipe(t, recipe))
		if all, open := strings.Count(text, c.field), strings.Count(text, c.field+" "+c.value); all == 0 || open != all {
			t.Errorf("%s has %s %d times, and %d times with %s", recipe, c.field, all, open, c.value)
		}
	}
	if strings.Contains(string(readRecipe(t, "kong.yaml")), " headers: ") {
		t.Error("kong.yaml lists the headers that a page may send")
	}
}
