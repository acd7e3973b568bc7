package apiclient_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"rescind/bench/internal/apitest"
)

func TestAValueFromALink(t *testing.T) {
	const (
		byLink      = "GET /account.php?action=logout&nonce={html:nonce}"
		byForm      = "POST /account.php nonce={html:nonce}"
		logoutLink  = `<a href="http://replica1/account.php?action=logout&amp;nonce=right">`
		otherAction = `<a href="/account.php?action=delete&amp;nonce=wrong">`
		otherPath   = `<a href="/posts.php?action=logout&amp;nonce=wrong">`
		otherForm   = `<input name="nonce" value="wrong">`
	)
	for name, test := range map[string]struct{ logout, page string }{
		"the only link":              {byLink, logoutLink},
		"before a form":              {byLink, logoutLink + otherForm},
		"after a form and links":     {byLink, otherForm + otherAction + otherPath + `<a href="%">` + logoutLink},
		"a relative link":            {byLink, otherForm + `<a href="account.php?nonce=right&action=logout">`},
		"any link, without an input": {byForm, `<a href="/?nonce=right">`},
		"a form keeps its input":     {byForm, otherAction + `<input name=nonce value=right>`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				api := new(apitest.API)
				showsPage := func(w http.ResponseWriter, r *http.Request) bool {
					if !api.IsLive(apitest.BearerOf(r)) {
						return false
					}
					fmt.Fprint(w, test.page)
					return true
				}
				mux := apitest.Routes(api.Replica(0).ServeHTTP, http.NotFound, showsPage)
				mux.HandleFunc("/account.php", func(w http.ResponseWriter, r *http.Request) {
					if r.FormValue("nonce") != "right" {
						w.WriteHeader(http.StatusForbidden)
					}
				})

				d := apitest.Serve(t, mux)
				d.Logout = test.logout
				if err := useRoutes(t, d); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestALinkInTheLoginsAnswerDisplacesNoInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := new(apitest.API)
		login := func(w http.ResponseWriter, _ *http.Request) {
			apitest.SetCookies(w, "s="+api.Issue())
			fmt.Fprint(w, `<a href="/next?nonce=wrong">`)
		}
		logout := func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("nonce") != "right" {
				w.WriteHeader(http.StatusForbidden)
			}
		}
		showsPage := func(w http.ResponseWriter, r *http.Request) bool {
			if !api.IsLive(apitest.CookieOf(r, "s")) {
				return false
			}
			fmt.Fprint(w, `<input name="nonce" value="right">`)
			return true
		}

		d := apitest.Serve(t, apitest.Routes(login, logout, showsPage))
		d.TokenFrom = "cookie:s"
		d.Logout = "POST /logout nonce={html:nonce}"
		if err := useRoutes(t, d); err != nil {
			t.Error(err)
		}
	})
}

func TestAnErrorListsNoParameterWithoutAValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		page := writing(http.StatusOK, `<a href="/?`+secret+`&page=2">`)
		d := apitest.Serve(t, apitest.With(new(apitest.API).Replica(0), "/login", page))
		expectError(t, useRoutes(t, d), "The answer has html:page")
	})
}

func TestARefusedLogoutGetsAdviceThatItHasNotFollowed(t *testing.T) {
	const header = "Authorization: Bearer {token}"
	synctest.Test(t, func(t *testing.T) {
		api := new(apitest.API)
		revoke := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !api.IsLive(apitest.BearerOf(r)) || !api.IsLive(r.FormValue("token")) {
				w.WriteHeader(http.StatusUnauthorized)
			}
		})
		d := apitest.Serve(t, apitest.With(api.Replica(0), "/revoke", revoke))

		d.Logout = "POST /revoke"
		expectError(t, useRoutes(t, d), "such as token={token}")

		d.Logout = "POST /revoke token={token}"
		expectError(t, useRoutes(t, d), "It may need --header '"+header+"'")

		d.Headers = []string{header}
		if err := useRoutes(t, d); err != nil {
			t.Error(err)
		}

		d.Logout = "POST /revoke misspelt={token}"
		if err := useRoutes(t, d); err == nil || strings.Contains(err.Error(), "{token}") {
			t.Errorf("the error is %v", err)
		}
	})
}
