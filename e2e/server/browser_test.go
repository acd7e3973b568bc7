package server

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/audits"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/fetch"
	cdplog "github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

// pictures is where the tests of the dashboard leave what they have seen.
var pictures = flag.String("pictures", "", "folder for pictures of the dashboard; none if empty")

// browser is a headless Chromium that notes what a good page never does.
type browser struct {
	t    *testing.T
	base string // of the only server that it may ask
	ctx  context.Context

	window window // the size to which picture returns

	mu    sync.Mutex
	wrong []string // violations of the policy, errors, requests to elsewhere
}

type window struct{ width, height int64 }

var wideWindow = window{width: 1280, height: 900}

// newBrowser starts a browser, or skips the test where there is none.
func newBrowser(t *testing.T, base string) *browser {
	t.Helper()
	path := launch.Chromium(t)
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox,
		chromedp.WindowSize(1280, 900), chromedp.WSURLReadTimeout(fixtures.Patience))
	allocated, stop := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(stop)
	ctx, cancel := chromedp.NewContext(allocated)
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("start %s: %v", path, err)
	}
	b := &browser{t: t, base: base, ctx: ctx, window: wideWindow}
	if err := chromedp.Listen(ctx, b.watch); err != nil {
		t.Fatal(err)
	}
	call(b, network.Enable, network.EnableParams{})
	call(b, runtime.Enable, cdp.Empty{})
	call(b, cdplog.Enable, cdp.Empty{})
	call(b, audits.Enable, cdp.Empty{})
	t.Cleanup(func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		for _, w := range b.wrong {
			t.Error(w)
		}
	})
	return b
}

func (b *browser) watch(event any) {
	wrong := ""
	switch e := event.(type) {
	case *cdplog.EventEntryAdded:
		// The status of an answer that a test asks for is not a fault of the page.
		if e.Entry.Level == cdplog.EntryLevelError && e.Entry.Source != cdplog.EntrySourceNetwork ||
			e.Entry.Source == cdplog.EntrySourceSecurity {
			wrong = "log: " + e.Entry.Text
		}
	case *audits.EventIssueAdded:
		if d := e.Issue.Details.ContentSecurityPolicyIssueDetails; d != nil {
			wrong = fmt.Sprintf("a violation of the policy: %s of %s", d.ViolatedDirective, d.BlockedURL)
		}
	case *runtime.EventExceptionThrown:
		wrong = "exception: " + e.ExceptionDetails.Text
	case *runtime.EventConsoleAPICalled:
		wrong = fmt.Sprintf("console: %s", e.Type)
	case *network.EventRequestWillBeSent:
		// A data URL leaves no machine. Chromium loads the icon of a date field from one.
		if u := e.Request.URL; !strings.HasPrefix(u, b.base+"/") && !strings.HasPrefix(u, "data:") {
			wrong = "a request to elsewhere: " + u
		}
	}
	if wrong != "" {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.wrong = append(b.wrong, wrong)
	}
}

// call runs a command of the DevTools protocol.
func call[P, R any](b *browser, command cdp.Command[P, R], params P) R {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, fixtures.Patience)
	defer cancel()
	r, err := chromedp.Call(ctx, command, params)
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

// ask runs one action and returns what it gives.
func ask[T any](b *browser, action chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, fixtures.Patience)
	defer cancel()
	v, err := chromedp.Run(ctx, action)
	if err != nil {
		page, _ := chromedp.Run(b.ctx, chromedp.Text(chromedp.CSS("body")))
		b.t.Fatalf("%v; the page says:\n%s", err, page)
	}
	return v
}

// withElement evaluates an expression in which e is the first element that matches the selector, or null. A live page
// replaces its elements at any time, so one script must both find an element and use it.
func withElement[T any](selector, expression string) chromedp.Action[T] {
	return chromedp.Evaluate[T](fmt.Sprintf(`(e => %s)(document.querySelector(%q))`, expression, selector))
}

// open loads a page.
func (b *browser) open(path string) {
	b.t.Helper()
	ask(b, chromedp.Steps(chromedp.Navigate(b.base+path), chromedp.WaitReady(chromedp.CSS("footer"))))
}

// text returns an element's visible text, or an empty string.
func (b *browser) text(selector string) string {
	b.t.Helper()
	return ask(b, withElement[string](selector, `e?.checkVisibility() ? e.innerText : ""`))
}

// reads waits until an element says something, without loading the page again.
func (b *browser) reads(selector, want string) {
	b.t.Helper()
	end := time.Now().Add(fixtures.Patience)
	poll := time.NewTicker(50 * time.Millisecond)
	defer poll.Stop()
	for got := ""; ; <-poll.C {
		if got = b.text(selector); strings.Contains(got, want) {
			return
		}
		if time.Now().After(end) {
			b.t.Fatalf("%s does not come to say %q:\n%s", selector, want, got)
		}
	}
}

// submit presses a button that leads to another page.
func (b *browser) submit(button string) {
	b.t.Helper()
	if !ask(b, withElement[bool](button, `e?.checkVisibility() ?? false`)) {
		b.t.Fatalf("%s is missing or hidden; the page says:\n%s", button, b.text("body"))
	}
	ctx, cancel := context.WithTimeout(b.ctx, fixtures.Patience)
	defer cancel()
	press := withElement[chromedp.Void](button, `(window.isLeft = true, e.click())`) // See leaveBy.
	if _, err := chromedp.RunResponse(ctx, press); err != nil {
		b.t.Fatalf("press %s: %v", button, err)
	}
	ask(b, chromedp.WaitReady(chromedp.CSS("footer")))
}

// await waits until an expression is true. It asks again after an error, which a page that is just leaving causes.
func (b *browser) await(what string, expression chromedp.Action[bool]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, fixtures.Patience)
	defer cancel()
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	for ; ; <-poll.C {
		isTrue, err := chromedp.Run(ctx, expression)
		if isTrue {
			return
		}
		if ctx.Err() != nil {
			b.t.Fatalf("wait for %s: %v; the page says:\n%s", what, err, b.text("body"))
		}
	}
}

// leaveBy runs a script that leads to a newly loaded page, and waits for that page. It marks the page that it leaves,
// because Back may restore that page for a moment.
func (b *browser) leaveBy(script string) {
	b.t.Helper()
	ask(b, chromedp.Evaluate[bool](`window.isLeft = true; setTimeout(() => {`+script+`}); true`))
	b.await("the next page", chromedp.Evaluate[bool](`!window.isLeft && document.readyState === "complete"`))
}

func (b *browser) reload() {
	b.t.Helper()
	b.leaveBy(`location.reload()`)
}

func (b *browser) back() {
	b.t.Helper()
	b.leaveBy(`history.back()`)
}

// doubleClick presses a button twice, as over a slow link: the second click comes before the answer to the first. The
// browser holds that answer back for good, so the order does not depend on the machine's load.
func (b *browser) doubleClick(button string) {
	b.t.Helper()
	call(b, fetch.Enable, fetch.EnableParams{
		Patterns: []*fetch.RequestPattern{{URLPattern: "*first-click", RequestStage: fetch.RequestStageResponse}},
	})
	const twice = `
		const clickWith = (query) => {
			const button = document.querySelector(%q);
			button.form.action = new URL(button.form.action).pathname + query;
			button.click();
		};
		clickWith("?first-click");
		setTimeout(() => clickWith(""), 100);`
	b.leaveBy(fmt.Sprintf(twice, button))
}

// shows waits until an element says something, and is wholly within the window.
func (b *browser) shows(selector, want string) {
	b.t.Helper()
	b.reads(selector, want)
	b.await(selector+" to be in view", withElement[bool](selector,
		`(box => box.top >= 0 && box.bottom <= innerHeight && box.right <= innerWidth)(e.getBoundingClientRect())`))
}

// holds asserts the value of a field. A missing field has none.
func (b *browser) holds(selector, want string) {
	b.t.Helper()
	if got := ask(b, withElement[string](selector, `e?.value ?? ""`)); got != want {
		b.t.Errorf("%s holds %q, want %q", selector, got, want)
	}
}

func (b *browser) fill(selector, value string) {
	b.t.Helper()
	ask(b, chromedp.SetValue(chromedp.CSS(selector), value))
}

// size sets the window, and theme light or dark.
func (b *browser) size(w window, theme string) {
	b.t.Helper()
	ask(b, chromedp.EmulateViewport(w.width, w.height))
	call(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: theme}},
	})
}

// fits asserts that a page is not wider than the window, and that no table is cut off.
func (b *browser) fits(width int) {
	b.t.Helper()
	if got := ask(b, chromedp.Evaluate[int]("document.documentElement.scrollWidth")); got > width {
		b.t.Errorf("the page is %d pixels wide in a window of %d", got, width)
	}
	const cutOff = `[...document.querySelectorAll("table")].filter(t => t.parentElement.scrollWidth >
		t.parentElement.clientWidth).map(t => t.innerText.slice(0, 40))`
	if got := ask(b, chromedp.Evaluate[[]string](cutOff)); len(got) > 0 {
		b.t.Errorf("in a window of %d pixels, these tables are cut off: %q", width, got)
	}
}

// picture asserts that the page fits a small phone and a desktop. If somebody wants to look, it keeps
// what is to be seen on both, in both themes.
func (b *browser) picture(name string) {
	b.t.Helper()
	defer b.size(b.window, "light")
	for _, width := range []int{320, 1280} {
		size := window{width: int64(width), height: 900}
		b.size(size, "light")
		b.fits(width)
		if *pictures == "" {
			continue
		}
		for _, theme := range []string{"dark", "light"} {
			b.size(size, theme)
			file := filepath.Join(*pictures, fmt.Sprintf("%s-%d-%s.png", name, width, theme))
			if err := os.WriteFile(file, ask(b, chromedp.FullScreenshot(100)), 0o644); err != nil {
				b.t.Fatal(err)
			}
		}
	}
}

func (b *browser) signIn(secret string) {
	b.t.Helper()
	b.open("/")
	b.fill("#token", secret)
	b.submit("main button")
}
