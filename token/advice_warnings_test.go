package token

import "testing"

func TestAReloadKeepsTheWarningAboutAnotherKindOfName(t *testing.T) {
	v := newVerifier(t, nil, nil, hsIssuer())
	must(v.Verify(signHS(`{"alg":"HS256"}`, payload(""))))
	if err := v.SetIssuers([]TrustedIssuer{hsIssuer()}); err != nil {
		t.Fatal(err)
	}
	if got := v.Report().SubjectWarnings(testIssuer, "7"); len(got) != 1 {
		t.Errorf("the tokens name alice, and the warnings about user 7 are %q", got)
	}
	if got := v.Report().SubjectWarnings(testIssuer, "bob"); len(got) != 0 {
		t.Errorf("the warnings about bob are %q", got)
	}
}
