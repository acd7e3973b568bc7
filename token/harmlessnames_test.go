package token_test

import (
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/rescindtest"
	"rescind/token"
)

func TestCopiesUnderAHarmlessNameAreNoProblem(t *testing.T) {
	for name, c := range map[string]struct {
		storedUnder string
		harmless    []string
		problems    int
	}{
		"the default name":  {storedUnder: "app", problems: 1},
		"a script's copies": {storedUnder: "app", harmless: []string{"app"}},
		"another name":      {storedUnder: "blog", harmless: []string{"app"}, problems: 1},
		"a harmless name":   {storedUnder: "blog", harmless: []string{"blog"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			node := rescindtest.NewNode(time.Now)
			ban := rescind.Suspension{Issuer: c.storedUnder, Subject: "ada"}
			if _, err := node.Suspend(t.Context(), ban, rescind.AckLocal); err != nil {
				t.Fatal(err)
			}

			s := startService(t, node, token.TrustedIssuer{Issuer: "shop"})
			s.Verifier.SetRecorded(token.Recorded{Harmless: func() []string { return c.harmless }})
			if problems := s.NameKeeper().NamingProblems(); len(problems) != c.problems {
				t.Errorf("%s: the problems are %v", name, problems)
			}
		})
	}
}
