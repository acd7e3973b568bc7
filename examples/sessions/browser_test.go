package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

var pictures = flag.String("pictures", "", "a directory for screenshots of the page; none if empty")

// patience bounds each step in the browser.
const patience = time.Minute

// tab is one tab of a headless Chromium.
type tab struct {
	t   *testing.T
	ctx context.Context
}

func findChromium(t *testing.T) string {
	for _, name := range []string{"chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Skip("there is no Chromium on the PATH")
	return ""
}

// newProfile starts a browser with cookies of its own, and returns its first tab. It blocks third-party cookies.
func newProfile(t *testing.T, userAgent string) tab {
	options := slices.Concat(chromedp.DefaultExecAllocatorOptions[:], []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(findChromium(t)),
		chromedp.NoSandbox,
		chromedp.Flag("test-third-party-cookie-phaseout", true),
		chromedp.UserAgent(userAgent),
		chromedp.WSURLReadTimeout(patience),
	})
	browser, stop := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(stop)
	return tab{t: t, ctx: browser}.newTab()
}

// newTab returns another tab of the same profile.
func (b tab) newTab() tab {
	ctx, closeTab := chromedp.NewContext(b.ctx)
	b.t.Cleanup(closeTab)
	if err := chromedp.Do(ctx); err != nil {
		b.t.Fatalf("start Chromium: %v", err)
	}
	return tab{t: b.t, ctx: ctx}
}

// ask runs an action, and returns its result.
func ask[T any](b tab, action chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	result, err := chromedp.Run(ctx, action)
	if err != nil {
		page, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string]("document.body.innerText"))
		b.t.Fatalf("%v; the page says:\n%s", err, page)
	}
	return result
}

func (b tab) open(url string) {
	b.t.Helper()
	ask(b, chromedp.Navigate(url))
}

func (b tab) click(selector string) {
	b.t.Helper()
	ask(b, chromedp.Click(chromedp.CSS(selector), chromedp.NodeVisible))
}

// submit presses a button that leads to another page, and returns the status of that page.
func (b tab) submit(button string) int64 {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	response, err := chromedp.RunResponse(ctx, chromedp.Click(chromedp.CSS(button)))
	check(b.t, err)
	return response.Status
}

func (b tab) fill(selector, value string) {
	b.t.Helper()
	ask(b, chromedp.SetValue(chromedp.CSS(selector), value))
}

// await waits until a JavaScript expression is true.
func (b tab) await(format string, arguments ...any) {
	b.t.Helper()
	expression := fmt.Sprintf(format, arguments...)
	ask(b, chromedp.Poll[bool](expression, chromedp.WithPollingMutation(), chromedp.WithPollingTimeout(patience)))
}

// awaitText waits until the page shows a text.
func (b tab) awaitText(text string) {
	b.t.Helper()
	b.await("document.body.innerText.includes(%q)", text)
}

// picture checks that the page fits a phone and a desktop, and saves both views if the flag asks for them.
func (b tab) picture(name string) {
	b.t.Helper()
	for _, width := range []int64{375, 1000} {
		ask(b, chromedp.EmulateViewport(width, 700))
		if got := ask(b, chromedp.Evaluate[int64]("document.documentElement.scrollWidth")); got > width {
			b.t.Errorf("the page is %d pixels wide in a window of %d", got, width)
		}
		if *pictures == "" {
			continue
		}

		file := filepath.Join(*pictures, fmt.Sprintf("%s-%d.png", name, width))
		check(b.t, os.WriteFile(file, ask(b, chromedp.FullScreenshot(100)), 0o644))
	}
}
