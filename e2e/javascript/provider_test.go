package javascript_test

import (
	"net/http"
	"net/url"
	"regexp"
	"testing"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/launch"
)

// provider is oidc-provider, with a node that trusts it and takes its back-channel logouts.
type provider struct {
	*project
	origin  string
	process *launch.Process
}

func startProvider(t *testing.T, algorithm string) provider {
	p := provider{project: newProject(t), origin: newOrigin(t)}
	p.process = p.start("provider.js", p.origin, "ALGORITHM="+algorithm)
	node := p.serve(p.recipe("server/oauth.md", "logout-audience", "https://login.example", p.origin))

	first := p.logIn("first")
	node.Await("the node has the provider's keys", func() bool {
		status, _ := first.try("GET", p.rescind+"/v1/check", nil, bearer(first.access.Raw))
		return status != http.StatusServiceUnavailable
	})
	return p
}

// login is a user's session at the provider.
type login struct {
	browser
	access  *judge.Token
	idToken string
}

func (p provider) logIn(user string) login {
	var tokens struct {
		Access string `json:"access_token"`
		ID     string `json:"id_token"`
	}
	b := newBrowser(p.t)
	b.getJSON(p.origin+"/app/login?login_hint="+user, &tokens)
	return login{browser: b, access: p.newToken("the token of "+user, tokens.Access), idToken: tokens.ID}
}

var xsrfField = regexp.MustCompile(`name="xsrf" value="([^"]+)"`)

// logOut confirms the provider's logout form.
func (p provider) logOut(l login) {
	field := xsrfField.FindStringSubmatch(l.expect(http.StatusOK, "GET", p.origin+"/session/end", nil))
	if field == nil {
		p.t.Fatal("the provider shows no logout form")
	}
	l.submit(p.origin+"/session/end/confirm", url.Values{"xsrf": {field[1]}, "logout": {"yes"}})
	l.access.Confirm()

	for _, line := range p.process.Logged("the back-channel logout has failed") {
		p.t.Error(line)
	}
}

func TestBackChannelLogoutAfterAnIDToken(t *testing.T) {
	for _, algorithm := range []string{"ES256", "Ed25519"} {
		t.Run(algorithm, func(t *testing.T) {
			p := startProvider(t, algorithm)
			ada := p.logIn("ada")
			bob := p.logIn("bob")
			bob.expect(http.StatusUnauthorized, "GET", p.rescind+"/v1/check", bearer(bob.idToken))

			p.logOut(ada)
			p.check(p.rescind+"/v1/check", ada.access, bob.access)
		})
	}
}

func TestBackChannelLogoutWithANewKey(t *testing.T) {
	p := startProvider(t, "ES256")
	ada := p.logIn("ada")
	bob := p.logIn("bob")
	p.check(p.rescind+"/v1/check", ada.access, bob.access)

	newBrowser(t).submit(p.origin+"/add-key", nil)
	p.logOut(ada)
	p.check(p.rescind+"/v1/check", ada.access, bob.access)
}
