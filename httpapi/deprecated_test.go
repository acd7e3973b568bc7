package httpapi_test

import (
	"errors"
	"net/http"
	"reflect"
	"testing"

	"rescind/httpapi"
	"rescind/httpapi/internal/apitest"
	"rescind/httpapi/provider"
	"rescind/token"
)

func TestDeprecatedProviderFields(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) {
		c.LogoutAudience = map[string][]string{apitest.Issuer: {apitest.RelyingParty}}
	})
	if got := r.Logout(apitest.Sign(t, "logout+jwt", apitest.LogoutClaims())); got != http.StatusOK {
		t.Errorf("a logout token gets %d", got)
	}

	got := httpapi.Config{
		Providers:     map[string]provider.Settings{"a": {LogoutAudience: []string{"x"}}},
		EventAudience: map[string][]string{"a": {"y"}, "b": {"z"}},
		EventSubjects: map[string][]string{"b": {"a"}},
	}.MergedProviders()
	want := map[string]provider.Settings{
		"a": {LogoutAudience: []string{"x"}, EventAudience: []string{"y"}},
		"b": {EventAudience: []string{"z"}, EventSubjects: []string{"a"}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the providers are %v; want %v", got, want)
	}
}

func TestDeprecatedJudge(t *testing.T) {
	api, bearer := apitest.New(t).API, []string{"Bearer " + apitest.AccessToken(t)}
	verified, err := api.Judge(t.Context(), httpapi.Question{Authorization: bearer})
	if err != nil {
		t.Fatal(err)
	}
	identity := http.Header{}
	if httpapi.WriteIdentity(identity, verified); len(identity) != 3 || identity.Get("X-Auth-Subject") != "alice" {
		t.Errorf("the identity is %v", identity)
	}

	asked := 0
	require := func() (token.Requirement, error) {
		asked++
		return token.Requirement{Scope: []string{"nobody-has-this"}}, nil
	}
	if _, err := api.Judge(t.Context(), httpapi.Question{Require: require}); !errors.Is(err, token.ErrNoToken) ||
		asked != 0 {
		t.Errorf("without a token: %v, after %d calls of Require", err, asked)
	}
	_, err = api.Judge(t.Context(), httpapi.Question{Authorization: bearer, Require: require})
	if refusal := api.RefusalOf(t.Context(), err); refusal.Status != http.StatusForbidden || len(refusal.Body) == 0 {
		t.Errorf("without the scope: %+v", refusal)
	}
}
