package main

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/internal/client"
	"rescind/internal/testing/fixtures"
)

// importSite is a node that trusts one issuer, whose tokens can be refreshed for two hours after they expire.
type importSite struct{ dir, addr string }

const importSecret = "kQ3v9ZrT1mXw7LpB5nHs2YdC8fJg4UeA"

func startImportSite(t *testing.T) importSite {
	t.Helper()
	s := importSite{t.TempDir(), freePorts(t, 1)[0]}
	if err := generateKeys(client.Env{Stderr: io.Discard}, s.dir, "ES256"); err != nil {
		t.Fatal(err)
	}
	put(t, filepath.Join(s.dir, "secret"), importSecret)
	put(t, filepath.Join(s.dir, "app.yaml"),
		"- {issuer: app, issuer-aliases: [old], audience: api, hs256-secret-file: secret, refresh-window: 2h}\n")
	start(t, s.dir, binary(t, "rescind"), "serve", "--http.addr", s.addr, "--data.dir", "data",
		"--gossip.bind", "127.0.0.1:0", "--admin.token-file", "admin.token", "--tokens.issuers", "app.yaml",
		noPeers)
	fixtures.Eventually(t, "it is ready", func() bool {
		code, _ := request(t, "GET", "http://"+s.addr+"/readyz", "")
		return code == 200
	})
	return s
}

// token returns a token that was issued age ago, and is valid for an hour.
func (importSite) token(jti, sub string, age time.Duration) string {
	encode, issued := base64.RawURLEncoding.EncodeToString, time.Now().Add(-age).Unix()
	input := encode([]byte(`{"alg":"HS256"}`)) + "." + encode(fmt.Appendf(nil,
		`{"iss":"app","aud":"api","jti":%q,"sub":%q,"iat":%d,"exp":%d}`, jti, sub, issued, issued+3600))
	mac := hmac.New(sha256.New, []byte(importSecret))
	mac.Write([]byte(input))
	return input + "." + encode(mac.Sum(nil))
}

func (s importSite) expect(t *testing.T, want int, query string, tokens map[string]string) {
	t.Helper()
	for name, token := range tokens {
		if got, body := request(t, "GET", "http://"+s.addr+"/v1/check"+query, token); got != want {
			t.Errorf("%s: got %d, want %d: %s", name, got, want, body)
		}
	}
}

// TestImportEndsTheTokensItCounts runs the command against a real node, and judges it by the tokens.
func TestImportEndsTheTokensItCounts(t *testing.T) {
	t.Parallel()
	s := startImportSite(t)
	ago := func(d time.Duration) int64 { return time.Now().Add(-d).UnixMilli() }
	live := map[string]string{"row": s.token("row", "a", 0), "whole": s.token("whole", "a", 0)}
	refreshable := map[string]string{
		"row": s.token("old-row", "a", 2*time.Hour), "whole": s.token("old", "a", 2*time.Hour),
	}
	s.expect(t, 200, "", live)
	s.expect(t, 200, "?require_type=refresh", refreshable)
	for _, c := range []struct {
		flags, file string
		code        int
		want        string
	}{
		{"--dry-run", "jti\nkept\n" + live["whole"], 0, `line 3: {"token":"(hidden)"}`},
		{"--iss old", fmt.Sprintf("id;jti;exp\n1;row;\n2;old-row;%d\n3;gone;%d\n", ago(time.Hour), ago(3*time.Hour)),
			0, "3 lines, 2 revoked, 0 failed, 1 skipped"},
		{"", "Bearer " + live["whole"] + "\n" + refreshable["whole"] + "\n" + s.token("gone", "a", 9000*time.Hour),
			0, "3 lines, 2 revoked, 0 failed, 1 skipped"},
		{"--scope jti", "\n1.23E+15\n" + s.token("kept", "a", 0) + "x\n", 1, "line 3: token was rejected"},
		{"", `{"scope":"jti","id":"kept\r"}` + "\n" + `{"scope":"jti","id":"kept","iss":"app/"}` + "\n" +
			`{"scope":"jti","id":"` + s.token("kept", "a", 0) + `"}`, 0, "0 revoked, 0 failed, 3 stored but matching no token"},
		{"", `["x", "y`, 1, "1 items, 1 revoked"},
		{"", "", 0, "0 lines, 0 revoked, 0 failed"},
	} {
		var out strings.Builder
		args := strings.Fields("revoke --file - --addr " + s.addr + " " + c.flags)
		args = append(args, "--admin-token-file", filepath.Join(s.dir, "admin.token"))
		code := run(t.Context(), args, strings.NewReader(c.file), &out, &out)
		if code != c.code || !strings.Contains(out.String(), c.want) || strings.Contains(out.String(), "eyJ") {
			t.Errorf("exit code %d, want %d and %q in\n%s", code, c.code, c.want, &out)
		}
	}
	s.expect(t, 401, "", live)
	s.expect(t, 401, "?require_type=refresh", refreshable)
	s.expect(t, 200, "", map[string]string{"kept": s.token("kept", "a", 0)})
}
