package javascript_test

import (
	"crypto/rand"
	"net/http"
	"net/url"
	"testing"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/launch"
)

const sessionCookie = "__Secure-authjs.session-token"

// authApp is an application with Auth.js, with its OpenID provider and a node.
type authApp struct {
	*project
	origin string
}

func startAuthApp(t *testing.T) authApp {
	const page = "server/issuers.md"
	a := authApp{project: newProject(t), origin: newOrigin(t)}
	provider := newOrigin(t)
	a.start("provider.js", provider, "ALGORITHM=ES256", "CALLBACK="+a.origin+"/auth/callback/work")

	secret := "AUTH_SECRET=" + rand.Text()
	a.write("recipe.js", a.recipe(page, "NextAuth("))
	a.start("authjs.js", a.origin, "PROVIDER="+provider, secret)

	launch.Run(t, a.command([]string{secret}, "sh", "-ec", a.recipe(page, "hkdfSync")))
	a.serve(a.recipe(page, "allow-unsigned-jwe"))
	return a
}

// submit sends one of the forms of Auth.js.
func (a authApp) submit(b browser, action string) {
	var csrf struct{ CSRFToken string }
	b.getJSON(a.origin+"/auth/csrf", &csrf)
	b.submit(a.origin+"/auth/"+action, url.Values{"csrfToken": {csrf.CSRFToken}, "callbackUrl": {"/auth/providers"}})
}

func (a authApp) signIn(user, device string) (browser, *judge.Token) {
	b := newBrowser(a.t)
	a.submit(b, "signin/work?login_hint="+user)
	b.expect(http.StatusOK, "GET", a.rescind+"/v1/check", nil)
	return b, a.newToken(user+"'s "+device, b.cookie(a.origin, sessionCookie))
}

// renewEnded has Auth.js issue a logged-out cookie again.
func (a authApp) renewEnded(ended *judge.Token) *judge.Token {
	thief := newBrowser(a.t)
	thief.expect(http.StatusOK, "GET", a.origin+"/auth/session", http.Header{"Cookie": {sessionCookie + "=" + ended.Raw}})

	renewed := a.newToken(ended.String()+", renewed", thief.cookie(a.origin, sessionCookie))
	if renewed.Raw == "" || renewed.Raw == ended.Raw {
		a.t.Fatal("Auth.js has not renewed the cookie")
	}
	renewed.Confirm()
	return renewed
}

func TestAuthJS(t *testing.T) {
	a := startAuthApp(t)
	check := a.rescind + "/v1/check"
	atLaptop, laptop := a.signIn("ada", "laptop")
	atPhone, phone := a.signIn("ada", "phone")
	_, tablet := a.signIn("ada", "tablet")
	atBob, bob := a.signIn("bob", "laptop")

	atLaptop.expect(http.StatusOK, "DELETE", a.rescind+"/v1/session", nil)
	laptop.Confirm()
	a.check(check, laptop, a.renewEnded(laptop), phone, tablet, bob)

	atPhone.expect(http.StatusOK, "DELETE", a.rescind+"/v1/sessions", nil)
	phone.Confirm()
	tablet.Confirm()
	_, next := a.signIn("ada", "next login")
	a.check(check, phone, tablet, a.renewEnded(tablet), next, bob)

	a.submit(atBob, "signout") // As the page says, this alone revokes nothing.
	a.check(check, bob)
}
