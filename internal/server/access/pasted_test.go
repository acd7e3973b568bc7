package access

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"rescind/internal/protocol/parties"
)

func rulesWith(t testing.TB, fixed string, named ...string) *Rules {
	var cfg Config
	if fixed != "" {
		cfg.AdminToken = []byte(fixed)
	}
	for i, raw := range named {
		digest := fmt.Sprintf("%x", sha256.Sum256([]byte(raw)))
		cfg.Admins = append(cfg.Admins, parties.Admin{Name: fmt.Sprint("admin", i), SHA256: digest})
	}
	rules, err := New(cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	return rules
}

func TestHasAdminToken(t *testing.T) {
	const raw = "q8Zr4vN1+xT7bK2/mW9c-Y5h_J3f=="
	for name, rules := range map[string]*Rules{
		"fixed": rulesWith(t, raw), "named": rulesWith(t, "", raw), "both": rulesWith(t, "another-token-0123456789", raw),
	} {
		for text, want := range map[string]bool{
			raw: true, raw + raw: true, "Bearer " + raw: true, "Bearer%20" + raw: true, "sp" + raw + "am": true,
			"„" + raw + "“": true, "https://a.example/" + raw + "/b?c=d": true, "token=" + raw + ".": true,
			"": false, "chargeback": false, raw[1:]: false, "0b7e6c1a-52d4-4f0e-9c3b-7a1d2e3f4a5b": false,
		} {
			if got := rules.HasAdminToken(text); got != want {
				t.Errorf("%s, %q: got %t", name, text, got)
			}
		}
	}

	for _, unusual := range []string{"short", strings.Repeat("x", maxEmbeddedToken+1)} {
		if !rulesWith(t, "", unusual).HasAdminToken("it is " + unusual + ", I think") {
			t.Errorf("a named token of %d bytes is not found as a word", len(unusual))
		}
	}
	if rulesWith(t, "").HasAdminToken(raw) {
		t.Error("rules without a token find one")
	}
}
