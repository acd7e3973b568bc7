package token

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"rescind"
)

// withUser returns a token that has these claims in place of sub.
func withUser(claims string) string {
	return signHS(hsHeader, strings.Replace(payload(""), `"sub":"alice"`, claims, 1))
}

// usualUsers has the claims with which the tokens of each user %[1]d name that user, and the matching SubjectClaim.
var usualUsers = map[string]struct{ claims, subjectClaim string }{
	"a session":     {claims: `"sub":"user-%[1]d","sid":"8f14e45f-ceea-467f-9575-%012[1]d"`},
	"no session":    {claims: `"sub":"%d"`},
	"a user claim":  {claims: `"uid":%[1]d,"sid":"phone-%[1]d"`, subjectClaim: "uid"},
	"a claim twice": {claims: `"uid":"%[1]d","sub":"%[1]d","sid":"phone-%[1]d"`, subjectClaim: "uid"},
}

func TestLearningFromANewUserAllocatesNothing(t *testing.T) {
	const runs = 100
	for name, c := range usualUsers {
		t.Run(name, func(t *testing.T) {
			issuer := hsIssuer()
			issuer.SubjectClaim = c.subjectClaim
			v := newVerifier(t, nil, func(c *VerifierConfig) { c.Guard = new(GuardConfig) }, issuer)
			var tokens []*signedToken
			for user := range runs + 1 { // AllocsPerRun first warms up.
				tokens = append(tokens, must(v.authenticate(withUser(fmt.Sprintf(c.claims, 1000+user)))))
			}

			allocs := testing.AllocsPerRun(runs, func() {
				tokens[0].learnSigned()
				v.learn(tokens[0], &verifyOptions{}, nil)
				tokens = tokens[1:]
			})
			if allocs != 0 {
				t.Errorf("got %v allocations for each token, want none", allocs)
			}
		})
	}
}

func BenchmarkLearn(b *testing.B) {
	for name, c := range usualUsers {
		b.Run(name, func(b *testing.B) {
			issuer := hsIssuer()
			issuer.SubjectClaim = c.subjectClaim
			v := newVerifier(b, nil, func(c *VerifierConfig) { c.Guard = new(GuardConfig) }, issuer)
			a := must(v.authenticate(withUser(fmt.Sprintf(c.claims, 1234))))
			for b.Loop() {
				a.wasAccepted.Store(false)
				a.learnSigned()
				v.learn(a, &verifyOptions{}, nil)
			}
		})
	}
}

func TestAReviewDoesNotMakeAVerifierAGuard(t *testing.T) {
	var log bytes.Buffer
	var tokens int
	var refusals []string
	issuer := hsIssuer()
	issuer.RefuseMissing = []string{"sub"}
	v := newVerifier(t, nil, func(c *VerifierConfig) {
		c.Logger = slog.New(slog.NewTextHandler(&log, nil))
		c.Review = &Review{
			Token:   func(*Inspected) { tokens++ },
			Refusal: func(refusal *Error) { refusals = append(refusals, refusal.Advice) },
		}
	}, issuer)

	for range 2 {
		_, err := v.Verify(withUser(`"uid":7`))
		wantError(t, err, ErrNotReady)
	}
	if tokens != 1 || len(refusals) != 2 || refusals[0] != needUser.cure {
		t.Errorf("the review got %d tokens and the advice %q; want one token, and twice %q", tokens, refusals, needUser.cure)
	}
	if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, needUser.cure) {
		t.Errorf("want the cure once in the log, which has: %s", got)
	}
}

func TestOnlyTheTokensOfUsersMakeALogoutFail(t *testing.T) {
	for claims, c := range map[string]struct{ failsBySub, failsBySID bool }{
		`"client_id":"backup"`:                {},
		`"azp":"backup","sub":"backup"`:       {},
		`"azp":"backup","sub":"its-account"`:  {},
		`"azp":"web","user_id":7`:             {failsBySub: true},
		`"user_id":7`:                         {failsBySub: true, failsBySID: true},
		`"sub":"ada"`:                         {failsBySID: true},
		`"azp":"web","sub":"ada","sid":"one"`: {},
	} {
		v := newVerifier(t, nil, nil, hsIssuer())
		must(v.Verify(withUser(claims)))

		fails := func(scope rescind.Scope) bool {
			return v.Report().CheckMatch(rescind.Key{Scope: scope, Issuer: testIssuer, ID: "7"}) != nil
		}
		if bySub, bySID := fails(rescind.ScopeSub), fails(rescind.ScopeSID); bySub != c.failsBySub || bySID != c.failsBySID {
			t.Errorf("after %s, a logout fails by sub: %v, and by sid: %v; want %+v", claims, bySub, bySID, c)
		}
	}
}

// A server has the tokens of many programs, and its operator logs machines out too. A guard has one application's
// tokens, and logs out only users. So the same tokens can show a guard, but not a server, that a logout ends nothing.
func TestAGuardConcludesMoreThanAServer(t *testing.T) {
	for name, c := range map[string]struct {
		tokens []string
		scope  rescind.Scope
	}{
		"a service account, or a user without a session": {
			tokens: []string{`"azp":"web","sub":"7"`}, scope: rescind.ScopeSID,
		},
		"only a machine has a subject": {
			tokens: []string{`"azp":"7","sub":"7"`, `"user_id":8`}, scope: rescind.ScopeSub,
		},
		"only a refused token lacks a subject": {
			tokens: []string{`"user_id":8,"nbf":4000000000`}, scope: rescind.ScopeSub,
		},
	} {
		for _, guard := range []*GuardConfig{nil, {}} {
			v := newVerifier(t, nil, func(c *VerifierConfig) { c.Guard = guard }, hsIssuer())
			for _, claims := range c.tokens {
				v.Verify(withUser(claims))
			}

			err := v.Report().CheckMatch(rescind.Key{Scope: c.scope, Issuer: testIssuer, ID: "7"})
			if isGuard := guard != nil; (err != nil) != isGuard {
				t.Errorf("%s (at a guard: %v): got %v; want an error only at a guard", name, isGuard, err)
			}
		}
	}
}

func TestTheLatestTokenLinksItsUserToSub(t *testing.T) {
	issuer := hsIssuer()
	issuer.SubjectClaim = "uid"
	v := newVerifier(t, nil, nil, issuer)

	for _, step := range []struct {
		claims string
		want   userLink
	}{
		{claims: `"sub":"7"`, want: userLink{onlySub: true}},
		{claims: `"uid":7,"sub":"ada"`, want: userLink{sub: "ada"}},
		{claims: `"uid":7,"sub":"eve"`, want: userLink{sub: "eve"}},
		{claims: `"uid":7`},
	} {
		verified := must(v.Verify(withUser(step.claims)))
		if got, found := v.recent.link(verified.issuer, "7"); !found || got != step.want {
			t.Errorf("after %s, the link is %+v (found: %v); want %+v", step.claims, got, found, step.want)
		}
	}
}

func TestAReloadKeepsWhatAnAdoptedIssuerHasTaught(t *testing.T) {
	own := hsIssuer()
	own.Issuer = "unnamed"
	v := newVerifier(t, nil, nil, own)
	v.Inherit(func(c TrustedIssuer) TrustedIssuer {
		c.Issuer = testIssuer
		return c
	})
	must(v.Verify(withUser(`"sub":"ada"`)))

	if err := v.SetIssuers([]TrustedIssuer{own}); err != nil {
		t.Fatal(err)
	}
	if status, _ := v.Report().Issuer(testIssuer); !status.Seen {
		t.Error("the verifier has forgotten the token")
	}
}
