package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rescind/cmd/node/internal/client"
)

func TestDeprecatedFlagsAreRespelled(t *testing.T) {
	for given, want := range map[string]string{
		"status -addr a:1 -json":                     "status --addr a:1 --json",
		"status -json=false -addr=a:1":               "status --json=false --addr=a:1",
		"keys rotate -dir -keep -keep 1h":            "keys rotate --dir -keep --keep 1h",
		"revoke -id -json --reason --expires_at":     "revoke --id -json --reason --expires_at",
		"revoke --issued_before T -expires_at=T":     "revoke --issued-before T --expires-at=T",
		"backup - -json":                             "backup - --json",
		"check -explain -- -json":                    "check --explain -- -json",
		"members -addr forget -json":                 "members --addr forget --json",
		"config print -json -admin.rate -1":          "config print --json --admin.rate -1",
		"dev -help":                                  "dev --help",
		"revoke -token - -ack all --h":               "revoke --token - --ack all --help",
		"members -json forget -admin-token-file -ab": "members --json forget --admin-token-file -ab",
	} {
		if got := strings.Join(respell(commands(), strings.Fields(given)), " "); got != want {
			t.Errorf("%q becomes %q, want %q", given, got, want)
		}
	}
}

func TestDeprecatedFlagsReachTheNode(t *testing.T) {
	bodies := make(chan string, 1)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- strings.TrimSpace(string(body))
		w.WriteHeader(http.StatusCreated)
		io.WriteString(w, "{}")
	}))
	defer node.Close()
	admin := filepath.Join(t.TempDir(), "admin.token")
	if err := os.WriteFile(admin, []byte("0123456789abcdef0123"), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if code := thisProgram(t.Context(), &out, "revoke", "-addr", node.URL, "-admin-token-file", admin, "-json",
		"-scope", "sub", "-id", "-ada", "--issued_before", "2027-01-01T00:00:00Z", "-expires_at=2027-01-02T00:00:00Z",
	); code != client.ExitOK {
		t.Fatalf("exit code %d: %s", code, &out)
	}
	const want = `{"expires_at":"2027-01-02T00:00:00Z","id":"-ada","issued_before":"2027-01-01T00:00:00Z","scope":"sub"}`
	if got := <-bodies; got != want {
		t.Errorf("the node got %s, want %s", got, want)
	}
	out.Reset()
	if thisProgram(t.Context(), &out, "revoke", "-h"); strings.Contains(out.String(), "issued_before") {
		t.Errorf("the help shows a deprecated flag:\n%s", &out)
	}
}

func TestDeprecatedDemoRoutes(t *testing.T) {
	url, _ := startDev(t, thisProgram, "-nodes", "1")
	const form = "application/x-www-form-urlencoded"
	post := func(path, mediaType, body string, want int) (access, refresh string) {
		t.Helper()
		resp, err := http.Post(url+path, mediaType, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		var pair struct {
			Access  string `json:"access_token"`
			Refresh string `json:"refresh_token"`
		}
		if err := json.NewDecoder(resp.Body).Decode(&pair); err != nil || resp.StatusCode != want {
			t.Fatalf("POST %s: status %d (%v), want %d", path, resp.StatusCode, err, want)
		}
		return pair.Access, pair.Refresh
	}
	post("/demo/login", form, "device=phone", http.StatusBadRequest)
	post("/demo/login", "application/json", `{"name":"ada"}`, http.StatusBadRequest)
	_, refresh := post("/demo/login", form, "user=ada&device=phone", http.StatusOK)
	access, refresh := post("/demo/refresh", "application/json", `{"refresh_token":"`+refresh+`"}`, http.StatusOK)
	if _, body := request(t, "GET", url+"/demo/hello", access); !strings.Contains(body, `"device":"phone"`) {
		t.Errorf("the refreshed token gets %s", body)
	}
	if status, body := request(t, "DELETE", url+"/v1/session", access); status >= 300 {
		t.Fatalf("the logout gets %d: %s", status, body)
	}
	post("/demo/refresh", form, "refresh_token="+refresh, http.StatusUnauthorized)
}
