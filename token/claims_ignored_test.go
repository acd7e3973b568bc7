package token

import "testing"

func TestAnIgnoredClaimRefusesNothing(t *testing.T) {
	const rest = `"sub":"ada","jti":"j","iat":T-60,"exp":T+60`
	notIdentifiers := []string{`{"id":1}`, `[{}]`, `true`, `1.5`, `7`, `null`, `""`}
	for claim, c := range map[string]struct {
		values []string
		with   string // a member that the token needs for its claim to be ignored
		ignore func(*TrustedIssuer)
	}{
		"auth_time": {
			values: []string{`"2030-01-02T03:04:05Z"`, `1893553445000`, `-1`, `"1893553445"`, `null`, `{}`, `true`},
			ignore: func(i *TrustedIssuer) { i.IgnoreAuthTime = true },
		},
		"aud": {values: notIdentifiers, ignore: func(i *TrustedIssuer) { i.AllowAnyAudience = true }},
		"iss": {values: notIdentifiers, ignore: func(i *TrustedIssuer) { i.AllowAnyIss = true }},
		"azp": {values: notIdentifiers, with: `"client_id":"web",`, ignore: func(*TrustedIssuer) {}},
		"cnf": {
			values: []string{`7`, `"key"`, `{"jkt":7}`},
			ignore: func(i *TrustedIssuer) { i.SenderConstrained = BoundIgnore },
		},
	} {
		issuer := hsIssuer()
		issuer.Audience, issuer.AllowNoIss = nil, true
		heeding := verifierOf(t, issuer)
		c.ignore(&issuer)
		ignoring := verifierOf(t, issuer)

		for _, value := range c.values {
			member := `"` + claim + `":` + value + ","
			if _, err := heeding.Verify(mint(member + rest)); Status(err) != 401 {
				t.Errorf("where it counts, %s gets %v", member, err)
			}
			if _, err := ignoring.Verify(mint(member + c.with + rest)); err != nil {
				t.Errorf("where it is ignored, %s gets %v", member, err)
			}
		}
	}
}

func TestAnIgnoredClaimExcusesNoOther(t *testing.T) {
	issuer := hsIssuer()
	issuer.Audience, issuer.AllowAnyAudience, issuer.IgnoreAuthTime = nil, true, true
	v := verifierOf(t, issuer)
	const ignored = `"iss":"ISS","auth_time":"today","aud":{},"exp":T+60,`

	_, err := v.Verify(mint(ignored + `"sub":7`))
	wantError(t, err, ErrClaims)
	_, err = v.Verify(mint(ignored + `"iat":"today"`))
	wantError(t, err, ErrClaims)
	_, err = v.VerifyIgnoringRevocation(mint(ignored+`"sub":"ada"`), Inspection{Audience: []string{"api"}})
	wantError(t, err, ErrAudience)
}

// verifierOf is newVerifier with exactly this issuer.
func verifierOf(t *testing.T, issuer TrustedIssuer) *Verifier {
	return newVerifier(t, nil, func(c *VerifierConfig) { c.Issuers = []TrustedIssuer{issuer} })
}
