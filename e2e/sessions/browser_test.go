package sessions

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/chromedp/chromedp"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

// page is the page of examples/sessions in a headless Chromium.
type page struct{ ctx context.Context }

// openPage opens the page through the load balancer, and waits for its login form.
func (f *fleet) openPage() page {
	mux := http.NewServeMux()
	mux.Handle("/", f)
	mux.Handle("/testdata/", http.FileServer(http.Dir(".")))
	server := httptest.NewServer(mux)
	f.t.Cleanup(server.Close)

	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(launch.Chromium(f.t)),
		chromedp.NoSandbox, chromedp.WSURLReadTimeout(fixtures.Patience))
	allocated, stop := chromedp.NewExecAllocator(f.t.Context(), options...)
	f.t.Cleanup(stop)
	ctx, closeTab := chromedp.NewContext(allocated)
	f.t.Cleanup(closeTab)

	_, err := chromedp.Run(ctx, chromedp.Navigate(strings.Replace(server.URL, "127.0.0.1", "localhost", 1)))
	launch.Must(f.t, err)
	fixtures.Eventually(f.t, "the page shows the login form", func() bool {
		text, _ := chromedp.Run(ctx, chromedp.Evaluate[string]("document.body.innerText"))
		return strings.Contains(text, "Password")
	})
	return page{ctx: ctx}
}

// call calls a function of testdata/page.js, and returns what it throws.
func (p page) call(format string, arguments ...any) error {
	ctx, cancel := context.WithTimeout(p.ctx, fixtures.Patience)
	defer cancel()

	script := fmt.Sprintf(`import("/testdata/page.js").then((page) => page.%s)
		.then(() => "", (error) => error.constructor.name + " " + error.message)`, fmt.Sprintf(format, arguments...))
	thrown, err := chromedp.Run(ctx, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
	if thrown != "" {
		return fmt.Errorf("the page throws %s", thrown)
	}
	return err
}
