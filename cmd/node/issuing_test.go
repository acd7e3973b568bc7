package main

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
)

type tokens struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
}

// login has the node at addr log in somebody, as a backend does, and reports whether it did.
func login(t *testing.T, addr, admin string, first *tokens) bool {
	t.Helper()
	body := strings.NewReader(`{"sub":"ada"}`)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+addr+"/v1/sessions", body)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+admin)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK && json.NewDecoder(resp.Body).Decode(first) == nil
}

// TestServeIssues: two nodes with one key file. One logs in, the other accepts the token,
// refreshes, and notices theft, which ends the session on both.
func TestServeIssues(t *testing.T) {
	t.Parallel()
	dir, addrs := t.TempDir(), freePorts(t, 4)
	file := func(name string) string { return filepath.Join(dir, name) }
	var out bytes.Buffer
	if code := run(
		t.Context(),
		[]string{"keys", "generate", "--dir", dir, "--algorithm", "EdDSA"}, nil, &out, &out); code != 0 {
		t.Fatal(out.String())
	}
	args := func(i int) []string {
		return []string{
			"--http.addr", addrs[i], "--data.dir", file(addrs[i]), "--shutdown.delay", "0s",
			"--admin.token-file", file("admin.token"), "--cluster.key-file", file("cluster.key"),
			"--gossip.bind", addrs[2+i], "--gossip.join", addrs[2], "--node.name", addrs[i],
			"--issuer.url", "https://auth.example", "--issuer.keys-file", file("issuer.jwks"),
			"--issuer.refresh-grace", "1ms", "--issuer.algorithm", "EdDSA", "--issuer.retry-until-used=false",
			"--tokens.issuers", file("issuers.yaml"),
		}
	}
	if code := run(t.Context(), append([]string{"config", "check"}, args(0)...), nil, &out, &out); code != 0 {
		t.Fatal(out.String())
	}
	if code := run(
		t.Context(),
		append([]string{"config", "check"}, args(0)[:len(args(0))-9]...), nil, &out, &out); code == 0 {
		t.Error("an issuer without keys is good")
	}
	if code := run(
		t.Context(),
		append([]string{"config", "check"}, append(args(0), "--issuer.algorithm", "RS256")...), nil, &out, &out); code == 0 {
		t.Error("keys for another algorithm are good")
	}
	for i := range 2 {
		start(t, dir, binary(t, "rescind"), append([]string{"serve"}, args(i)...)...)
	}
	admin := strings.TrimSpace(get(t, file("admin.token")))
	var first tokens
	fixtures.Eventually(t, "a login", func() bool { return login(t, addrs[0], admin, &first) })
	check := func(i int, raw string) int {
		status, _ := request(t, "GET", "http://"+addrs[i]+"/v1/check", raw)
		return status
	}
	fixtures.Eventually(t, "both accept it", func() bool {
		return check(0, first.Access) == 200 && check(1, first.Access) == 200
	})
	refresh := func(i int, raw string) (status int, next tokens) {
		resp, err := http.PostForm(
			"http://"+addrs[i]+"/oauth2/token",
			url.Values{"grant_type": {"refresh_token"}, "refresh_token": {raw}},
		)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if err := json.NewDecoder(resp.Body).Decode(&next); err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, next
	}
	status, second := refresh(1, first.Refresh)
	if status != 200 || check(1, second.Access) != 200 {
		t.Fatalf("a refresh is answered by %d", status)
	}
	fixtures.Eventually(t, "the used token is refused", func() bool {
		status, _ := refresh(1, first.Refresh)
		return status == 400
	})
	fixtures.Eventually(
		t,
		"the session has ended on both",
		func() bool { return check(0, second.Access) == 401 && check(1, second.Access) == 401 },
	)

	// Settings that are read again take nothing away: the keys are those of the file, and
	// what they sign is accepted.
	for _, args := range [][]string{
		{"keys", "rotate", "--dir", dir, "--ahead", "0s"}, {"keys", "token", "--dir", dir, "--user", "ada"},
	} {
		out.Reset()
		if code := run(t.Context(), args, nil, &out, &out); code != 0 {
			t.Fatal(out.String())
		}
	}
	demo := strings.TrimSpace(out.String())
	fixtures.Eventually(
		t,
		"the new keys of another issuer are read",
		func() bool { return check(0, demo) == 200 && check(1, demo) == 200 },
	)
	admin = "another-token-of-an-administrator"
	put(t, file("admin.token"), admin)
	fixtures.Eventually(t, "the new administrator logs somebody in", func() bool {
		return login(t, addrs[0], admin, &first)
	})
	if check(0, first.Access) != 200 {
		t.Error("after a reload a node refuses what it issues")
	}
	fixtures.Eventually(t, "both keys are published", func() bool {
		_, body := request(t, "GET", "http://"+addrs[0]+"/.well-known/jwks.json", "")
		return strings.Count(body, `"kid"`) == 2
	})
}

// Nodes accept another algorithm as soon as it has a key, and that key starts signing a quarter of an hour later.
func TestAnotherAlgorithm(t *testing.T) {
	dir := t.TempDir()
	var out bytes.Buffer
	keys := func(args ...string) {
		t.Helper()
		out.Reset()
		args = append([]string{"keys", args[0], "--dir", dir}, args[1:]...)
		if code := run(t.Context(), args, nil, &out, &out); code != 0 {
			t.Fatal(out.String())
		}
	}
	check := func(algorithm string) int {
		args := []string{
			"config", "check", "--admin.token-file", filepath.Join(dir, "admin.token"), "--issuer.algorithm", algorithm,
			"--issuer.url", "https://auth.example", "--issuer.keys-file", filepath.Join(dir, "issuer.jwks"),
		}
		return run(t.Context(), args, nil, &out, &out)
	}
	keys("generate")
	if code := check("ES256"); code != 0 {
		t.Fatal(out.String())
	}
	keys("rotate", "--algorithm", "EdDSA")
	if code := check("EdDSA"); code != 0 {
		t.Error(out.String())
	}
	if check("ES256") == 0 {
		t.Error("the latest key signs by EdDSA, and ES256 is good")
	}
	keys("generate", "--algorithm", "RS256")
	if !strings.Contains(out.String(), "signs tokens with EdDSA") {
		t.Errorf("it is not said that the keys stay: %s", &out)
	}
}
