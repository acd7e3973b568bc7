package server

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
)

// importSite is a node that trusts one issuer, whose tokens can be refreshed for two hours after they expire.
type importSite struct {
	workspace
	addr string
}

const importSecret = "kQ3v9ZrT1mXw7LpB5nHs2YdC8fJg4UeA"

func startImportSite(t *testing.T) importSite {
	t.Helper()
	s := importSite{workspace: newWorkspace(t), addr: launch.FreeAddr(t)}
	s.write("secret", importSecret)
	s.write("app.yaml",
		"- {issuer: app, issuer-aliases: [old], audience: api, hs256-secret-file: secret, refresh-window: 2h}\n")
	s.serve(s.addr, "--gossip.bind", "127.0.0.1:0", "--admin.token-file", "admin.token", "--tokens.issuers", "app.yaml",
		loneName, loneMember, onDisk, alone, firstDeployment())
	return s
}

// token returns a token that was issued age ago, and is valid for an hour.
func (s importSite) token(jti, sub string, age time.Duration) string {
	return s.tokenWith(fmt.Sprintf(`"jti":%q,"sub":%q`, jti, sub), age)
}

// tokenWith is like token, for any claims.
func (importSite) tokenWith(claims string, age time.Duration) string {
	encode, issued := base64.RawURLEncoding.EncodeToString, time.Now().Add(-age).Unix()
	input := encode([]byte(`{"alg":"HS256"}`)) + "." + encode(fmt.Appendf(nil,
		`{"iss":"app","aud":"api",%s,"iat":%d,"exp":%d}`, claims, issued, issued+3600))
	mac := hmac.New(sha256.New, []byte(importSecret))
	mac.Write([]byte(input))
	return input + "." + encode(mac.Sum(nil))
}

func (s importSite) expectChecks(want int, query string, tokens map[string]string) {
	s.t.Helper()
	for name, token := range tokens {
		if got := send(s.t, s.addr, "GET /v1/check"+query, token); got.Status != want {
			s.t.Errorf("%s: got %d, want %d: %s", name, got.Status, want, got.Body)
		}
	}
}

// revokeFile imports file, and expects the exit code and a part of the output.
func (s importSite) revokeFile(flags, file string, code int, want string) {
	s.t.Helper()
	got := s.try(file, at(s.addr, strings.Fields("revoke --file - "+flags)...)...)
	s.expect(got, code, want)
	if strings.Contains(got.Output(), "eyJ") {
		s.t.Errorf("the command prints a token:\n%s", got.Output())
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
	s.expectChecks(200, "", live)
	s.expectChecks(200, "?require_type=refresh", refreshable)
	for _, c := range []struct {
		flags, file string
		code        int
		want        string
	}{
		{"--dry-run", "jti\nkept\n" + live["whole"], 0, `line 3: {"token":"(hidden)"}`},
		{"--iss old", fmt.Sprintf("id;jti;exp\n1;row;\n2;old-row;%d\n3;gone;%d\n", ago(time.Hour), ago(900*time.Hour)),
			0, "3 lines, 2 revoked, 0 failed, 1 skipped"},
		{"", "Bearer " + live["whole"] + "\n" + refreshable["whole"] + "\n" + s.token("gone", "a", 9000*time.Hour),
			0, "3 lines, 2 revoked, 0 failed, 1 skipped"},
		{"--scope jti", "\n1.23E+15\n" + s.token("kept", "a", 0) + "x\n", 1, "line 3: token was rejected"},
		{"", `{"scope":"jti","id":"kept\r"}` + "\n" + `{"scope":"jti","id":"kept","iss":"app/"}` + "\n" +
			`{"scope":"jti","id":"` + s.token("kept", "a", 0) + `"}`, 1, "3 lines, 0 revoked, 3 failed"},
		{"--iss app/", "jti\nkept\n", 1, "iss is not trusted at this node"},
		{"--iss app/ --insist", "jti\nkept\n", 1, "iss is not trusted at this node"},
		{"", `["x", "y`, 1, ", 1 revoked"},
		{"", "", 1, "--allow-empty"},
		{"--allow-empty", "", 0, "0 lines, 0 revoked, 0 failed"},
	} {
		s.revokeFile(c.flags, c.file, c.code, c.want)
	}
	s.expectChecks(401, "", live)
	s.expectChecks(401, "?require_type=refresh", refreshable)
	s.expectChecks(200, "", map[string]string{"kept": s.token("kept", "a", 0)})
}

// TestImportOfWholeTokensSparesTheirSessions imports refresh tokens that rotation has replaced.
func TestImportOfWholeTokensSparesTheirSessions(t *testing.T) {
	t.Parallel()
	s := startImportSite(t)
	const asRefresh = "?require_type=refresh"
	refresh := func(sid, jti string, age time.Duration) string {
		return s.tokenWith(fmt.Sprintf(`"token_type":"refresh","sub":"7","sid":%q,"jti":%q`, sid, jti), age)
	}
	replaced := map[string]string{
		"without jti": s.tokenWith(`"token_type":"refresh","sub":"7","sid":"b"`, time.Minute),
		"refreshable": refresh("c", "c1", 2*time.Hour),
	}
	for i := range 40 {
		replaced[fmt.Sprint(i)] = refresh("a", fmt.Sprint("a", i), time.Minute)
	}
	current := map[string]string{"b without jti": s.tokenWith(`"token_type":"refresh","sub":"7","sid":"b"`, 0)}
	for _, sid := range []string{"a", "b", "c", "d"} {
		current[sid] = refresh(sid, sid+"-current", 0)
	}
	expired := refresh("d", "d1", 900*time.Hour)
	tokens := append(slices.Collect(maps.Values(replaced)), expired)
	s.expectChecks(200, asRefresh, replaced)
	for _, file := range []string{
		strings.Join(tokens, "\n"),
		"id,token\r\n1," + strings.Join(tokens, "\r\n1,"),
		`{"token":"` + strings.Join(tokens, `"}`+"\n"+`{"token":"`) + `"}`,
		`["` + strings.Join(tokens, `","`) + `"]`,
	} {
		s.revokeFile("", file, 0, "42 revoked, 0 failed, 1 skipped")
		s.expectChecks(401, asRefresh, replaced)
		s.expectChecks(200, asRefresh, current)
	}

	s.revokeFile("--scope sid", "jti,token\nx,"+replaced["0"]+"\ny,"+expired, 0, "1 revoked, 0 failed, 1 skipped")
	s.revokeFile("--scope sid", s.tokenWith(`"jti":"access","sid":"b"`, 0), 0, "1 revoked")
	s.revokeFile("--scope sid", s.token("alone", "7", 0), 1, "names no session")
	s.revokeFile("", `{"token":"`+current["c"]+`","withdraw":false}`, 1, "can be combined only")
	s.expectChecks(401, asRefresh, map[string]string{"a": current["a"], "b": current["b"]})
	s.expectChecks(200, asRefresh, map[string]string{"c": current["c"], "d": current["d"]})
}

// TestImportRevokesWhatTheFileMeans imports files that are easy to misread.
func TestImportRevokesWhatTheFileMeans(t *testing.T) {
	t.Parallel()
	s := startImportSite(t)
	tokens := func(ids ...string) map[string]string {
		all := make(map[string]string)
		for _, id := range ids {
			all[id] = s.token(id, "7", 0)
		}
		return all
	}
	ids := []string{"3c1d5b7e-0a42-4e19-b6f8-27d9c0e4a153", "e85a2f60-7b13-4c9d-a4e2-90c6d1f3b748", "5a5a"}
	s.revokeFile("--id-column 1", strings.Join(ids, ",refresh_token\n")+",refresh_token\n", 0, "3 revoked")
	s.expectChecks(401, "", tokens(ids...))

	const keys = "laravel-cache-Hn42kQx9BvTe71Lm\nlaravel-cache-c0RfW8yJ3pZa6DsU\n"
	s.revokeFile("", keys, 1, `--strip-prefix "laravel-cache-"`)
	s.revokeFile("--strip-prefix laravel-cache-", keys, 0, "2 revoked")
	s.expectChecks(401, "", tokens("Hn42kQx9BvTe71Lm", "c0RfW8yJ3pZa6DsU"))

	valid := tokens("outstanding", "allowed")
	outstanding := "id,token,created_at,expires_at,user_id,jti\n1," + valid["outstanding"] + ",,,7,outstanding\n"
	s.revokeFile("", outstanding, 1, "join token_blacklist_blacklistedtoken")
	s.revokeFile("", "id,jti,aud,exp,user_id\n1,allowed,,,7\n", 1, "from jwt_denylist")
	s.expectChecks(200, "", valid)
	s.revokeFile("--insist", outstanding, 0, "1 revoked")
	s.expectChecks(401, "", tokens("outstanding"))
}
