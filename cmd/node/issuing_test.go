package main

import (
	"bytes"
	"encoding/json"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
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
			"--data.dir", dir, alone,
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
