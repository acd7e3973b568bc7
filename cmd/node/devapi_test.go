package main

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
)

// postForm sends a form to the first node.
func (d devRun) postForm(t *testing.T, path string, form url.Values) (status int, body string) {
	t.Helper()
	answer, err := http.PostForm("http://"+d.addrs[0]+path, form)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, strings.TrimSpace(string(text))
}

func TestDevServesTheRoutesOfTheReadme(t *testing.T) {
	t.Parallel()
	d := runDevWith(t)
	logIn := func(user string) string {
		_, raw := d.postForm(t, "/login", url.Values{"user": {user}})
		return raw
	}
	logOut := func(path, raw string) {
		t.Helper()
		status, receipt := request(t, http.MethodPost, "http://"+d.addrs[1]+path, raw)
		if status != http.StatusOK && status != http.StatusAccepted {
			t.Errorf("%s answers %d: %s", path, status, receipt)
		}
		if strings.Contains(receipt, `"missing":[]`) {
			return
		}
		for _, addr := range d.addrs { // On a busy machine, a disk can miss the logout's deadline.
			fixtures.Eventually(t, "the logout arrives", func() bool {
				status, _ := request(t, http.MethodGet, "http://"+addr+"/me", raw)
				return status == http.StatusUnauthorized
			})
		}
	}
	expect := func(raw string, wantStatus int, wantText string) {
		t.Helper()
		for _, addr := range d.addrs {
			status, body := request(t, http.MethodGet, "http://"+addr+"/me", raw)
			if status != wantStatus || !strings.Contains(body, wantText) {
				t.Errorf("%s answers %d, want %d and %q: %s", addr, status, wantStatus, wantText, body)
			}
		}
		d.expect(t, wantStatus, raw)
	}

	phone, laptop, tablet, bob := logIn("ada"), logIn("ada"), logIn("ada"), logIn("bob")
	expect(phone, http.StatusOK, "ada\n")
	logOut("/logout", phone)
	expect(phone, http.StatusUnauthorized, "revoked")
	expect(laptop, http.StatusOK, "ada\n")

	logOut("/logout-everywhere", laptop)
	expect(tablet, http.StatusUnauthorized, "revoked")
	expect(bob, http.StatusOK, "bob\n")
	expect(logIn("ada"), http.StatusOK, "ada\n")

	for _, user := range []string{"", strings.Repeat("a", maxLoginBytes/2), strings.Repeat("a", maxLoginBytes)} {
		if status, body := d.postForm(t, "/login", url.Values{"user": {user}}); status != http.StatusBadRequest {
			t.Errorf("the login of a user with %d bytes gets %d: %s", len(user), status, body)
		}
	}
	logoutURL := "http://" + d.addrs[0] + "/logout"
	if status, _ := request(t, http.MethodGet, logoutURL, bob); status != http.StatusMethodNotAllowed {
		t.Errorf("GET /logout gets %d", status)
	}
}
