package dashboard

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"rescind"
)

// The dashboard states that nothing was revoked only if the request never reached the node, such as a second request
// with the same ticket.
func TestFailedRevocationMayBeInEffect(t *testing.T) {
	d := newDashboard(t, newFakeNode(), t.Context())
	d.cfg.Revoke = func(*http.Request, string, Plan) (Revoked, error) { return Revoked{}, rescind.ErrPending }
	session := d.sessions.open(operator("o"), time.Now())
	r := httptest.NewRequest("POST", "/", nil)
	r.AddCookie(&http.Cookie{Name: cookie(r).Name, Value: session})
	r.PostForm = url.Values{"plan": {d.sessions.propose(session, Plan{}, time.Now())}}
	for _, reached := range []bool{true, false} {
		w := httptest.NewRecorder()
		d.revoke(w, r, operator("o"))
		page := w.Body.String()
		if strings.Contains(page, "already enforce") != reached ||
			strings.Contains(page, "revoked nothing") == reached {
			t.Errorf("the node was reached: %t, and the page says %s", reached, page)
		}
	}
}
