package token_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind"
	"rescind/rescindtest"
	"rescind/token"
)

// TestEachRequestIsObservedOnce, whatever lets it pass or refuses it.
func TestEachRequestIsObservedOnce(t *testing.T) {
	kit := rescindtest.New(t)
	var traced []token.Result
	v, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers: []token.TrustedIssuer{kit.Issuer.Trust()}, Checker: kit.Node,
		Trace: func(context.Context) func(token.Result) { return func(r token.Result) { traced = append(traced, r) } },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	var passed []bool
	api := token.Middleware(v, token.Optional(), token.Public("/healthz"), token.RequireClaim("sub", "ada"))(
		http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			_, known := token.FromContext(r.Context())
			passed = append(passed, known)
		}))
	ended := kit.Token("ada", nil)
	kit.Logout(ended)
	for _, c := range [][2]string{
		{"/", kit.Token("ada", nil)}, {"/", ""}, {"/", ended}, {"/", kit.Token("bob", nil)},
		{"/healthz", "x"}, {"/healthz/../orders", "x"},
	} {
		r := httptest.NewRequest("GET", c[0], nil)
		if c[1] != "" {
			r.Header.Set("Authorization", "Bearer "+c[1])
		}
		api.ServeHTTP(httptest.NewRecorder(), r)
	}
	if got := fmt.Sprint(traced, passed); got != "[valid anonymous revoked scope invalid] [true false false]" {
		t.Error(got)
	}
	for _, r := range traced {
		if n := v.Report().CheckStats().Results[r]; n != 1 {
			t.Errorf("%v is counted %d times", r, n)
		}
	}
}

func TestNotReadyIsTheNodesError(t *testing.T) {
	kit := rescindtest.New(t)
	kit.Node.SetTrouble(rescindtest.Trouble{NotReady: true})
	if _, err := kit.Verifier.Verify(kit.Token("ada", nil)); !errors.Is(err, rescind.ErrNotReady) {
		t.Error(err)
	}
}

func TestNilShowsAtConstruction(t *testing.T) {
	for name, build := range map[string]func(){
		"Middleware": func() { token.Middleware(nil) }, "EndWithToken": func() { token.EndWithToken(nil) },
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if said := fmt.Sprint(recover()); !strings.Contains(said, name) {
					t.Error(said)
				}
			}()
			build()
		})
	}
}
