package token

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

func TestTokensWithoutAUserAreLoggedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		subjectClaim string
		users        []string // the name of each token's user claim
		lines        int
		lacks        bool
	}{
		"sub":                   {"", []string{"sub", "sub"}, 0, false},
		"another claim":         {"", []string{"uid", "uid"}, 1, true},
		"the configured claim":  {"uid", []string{"uid", "uid"}, 0, false},
		"a wrong subject-claim": {"user_id", []string{"sub", "uid"}, 1, true},
		"a machine's token":     {"", []string{"sub", "client"}, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			var log bytes.Buffer
			issuer := hsIssuer()
			issuer.SubjectClaim = c.subjectClaim
			v := newVerifier(t, nil, func(c *VerifierConfig) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) }, issuer)
			for i, claim := range c.users {
				claims := strings.Replace(payload(fmt.Sprintf(`"jti":"%d"`, i)), `"sub"`, `"`+claim+`"`, 1)
				must(v.Verify(signHS(hsHeader, claims)))
			}
			status, _ := v.Report().Issuer(testIssuer)
			if n := strings.Count(log.String(), "subject-claim"); n != c.lines || status.LacksUsers != c.lacks {
				t.Errorf("LacksUsers is %v, and the log names subject-claim %d times: %s", status.LacksUsers, n, &log)
			}
		})
	}
}
