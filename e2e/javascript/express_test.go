package javascript_test

import (
	"crypto/rand"
	"net/http"
	"testing"

	"rescind/internal/testing/fixtures"
)

func TestExpressJWT(t *testing.T) {
	const page = "server/django.md"
	p := newProject(t)
	secret := rand.Text() + rand.Text()
	p.write("keys/jwt.secret", secret)
	settings := p.recipe(page, "simplejwt, hs256",
		"simplejwt", "jsonwebtoken",
		"2030-01-15T18:00:00Z", fixtures.EmptyUntilText())
	node := p.serve(settings)

	app := newOrigin(t)
	p.write("recipe.js", p.recipe(page, "expressjwt(", "http://127.0.0.1:8080", p.rescind))
	p.start("express.js", app, "SECRET="+secret)

	b := newBrowser(t)
	laptop := p.newToken("the laptop's token", b.expect(http.StatusOK, "POST", app+"/login?user=ada", nil))
	phone := p.newToken("the phone's token", b.expect(http.StatusOK, "POST", app+"/login?user=ada", nil))
	p.check(app+"/orders", laptop, phone)
	b.expect(http.StatusUnauthorized, "GET", app+"/orders", nil)

	b.expect(http.StatusNoContent, "POST", app+"/logout", bearer(laptop.Raw))
	laptop.Confirm()
	p.check(app+"/orders", laptop, phone)

	node.Kill()
	b.expect(http.StatusInternalServerError, "GET", app+"/orders", bearer(laptop.Raw))
	b.expect(http.StatusInternalServerError, "POST", app+"/logout", bearer(phone.Raw))
}
