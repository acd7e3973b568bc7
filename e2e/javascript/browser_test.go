package javascript_test

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

// browser is a client that keeps cookies and follows redirects.
type browser struct {
	t      *testing.T
	client *http.Client
}

func newBrowser(t *testing.T) browser {
	jar, err := cookiejar.New(nil)
	launch.Must(t, err)
	return browser{t: t, client: &http.Client{Jar: jar, Timeout: fixtures.Patience}}
}

func bearer(raw string) http.Header { return http.Header{"Authorization": {"Bearer " + raw}} }

func (b browser) try(method, target string, form url.Values, header http.Header) (status int, body string) {
	b.t.Helper()
	request, err := http.NewRequestWithContext(b.t.Context(), method, target, strings.NewReader(form.Encode()))
	launch.Must(b.t, err)
	maps.Copy(request.Header, header)
	if form != nil {
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}

	answer, err := b.client.Do(request)
	launch.Must(b.t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	launch.Must(b.t, err)
	return answer.StatusCode, string(text)
}

// expect stops the test unless a request without a body gets that status.
func (b browser) expect(want int, method, target string, header http.Header) (body string) {
	b.t.Helper()
	status, body := b.try(method, target, nil, header)
	if status != want {
		b.t.Fatalf("%s %s gets %d, want %d: %s", method, target, status, want, body)
	}
	return body
}

func (b browser) submit(target string, form url.Values) {
	b.t.Helper()
	if status, body := b.try("POST", target, form, nil); status != http.StatusOK {
		b.t.Fatalf("POST %s gets %d: %s", target, status, body)
	}
}

func (b browser) getJSON(target string, into any) {
	b.t.Helper()
	launch.Must(b.t, json.Unmarshal([]byte(b.expect(http.StatusOK, "GET", target, nil)), into))
}

// cookie returns the value of a cookie, or "".
func (b browser) cookie(origin, name string) string {
	site, err := url.Parse(origin)
	launch.Must(b.t, err)
	for _, cookie := range b.client.Jar.Cookies(site) {
		if cookie.Name == name {
			return cookie.Value
		}
	}
	return ""
}
