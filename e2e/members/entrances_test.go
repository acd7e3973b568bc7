package members

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
)

// outcome is what an answer means in the protocol of its entrance.
type outcome int

const (
	failed      outcome = iota // The answer promises nothing.
	unconfirmed                // A receipt says that one member has the record, but fewer than ack asks for.
	confirmed                  // The record is as durable as ack asks.
)

// entrance is one way to log out.
type entrance struct {
	name string

	// ack is the write concern that success promises. If it is empty, the request chooses one.
	ack string

	// issued is set if the entrance ends sessions of the site's own issuer, which begin with a login.
	issued bool

	logOut func(l logout) outcome
}

// byID is the most frequent entrance, because its record expires with the token.
var byID = entrance{name: "POST /v1/revocations by id", logOut: func(l logout) outcome {
	return l.withReceipt(http.MethodPost, "/v1/revocations", site.AdminToken, l.token.request())
}}

// otherEntrances are the other ways to log out that the client can reach. An entrance without a receipt uses the
// default of the members, which is a majority wherever the staleness bound depends on one.
var otherEntrances = []entrance{
	{name: "POST /v1/revocations by token", logOut: func(l logout) outcome {
		return l.withReceipt(http.MethodPost, "/v1/revocations", site.AdminToken, encode(object{"token": l.token.Raw}))
	}},
	{name: "POST /v1/revocations/bulk", logOut: logout.inBulk},
	{name: "rescind revoke", logOut: logout.byCommand},
	{name: "the dashboard", logOut: logout.inDashboard},
	{name: "DELETE /v1/session", logOut: func(l logout) outcome {
		return l.withReceipt(http.MethodDelete, "/v1/session", l.token.Raw, nil)
	}},
	{name: "DELETE /v1/sessions", logOut: func(l logout) outcome {
		return l.withReceipt(http.MethodDelete, "/v1/sessions", l.token.Raw, nil)
	}},
	{name: "POST /oauth2/revoke", ack: "majority", logOut: func(l logout) outcome {
		status, _ := l.postForm("/oauth2/revoke", url.Values{"token": {l.token.Raw}})
		return confirmedIf(status == http.StatusOK)
	}},
	{name: "POST /oauth2/global-token-revocation", ack: "majority", logOut: func(l logout) outcome {
		status, _ := l.client.do(l.node, http.MethodPost, "/oauth2/global-token-revocation", site.AdminToken,
			encode(object{"sub_id": l.subjectID()}))
		return confirmedIf(status == http.StatusNoContent)
	}},
	{name: "POST /v1/backchannel-logout", ack: "majority", logOut: logout.byBackChannel},
	{name: "POST /v1/security-events", ack: "majority", logOut: logout.byEvent},
	{name: "DELETE /v1/sessions/{session}", issued: true, logOut: func(l logout) outcome {
		return l.withReceipt(http.MethodDelete, "/v1/sessions/"+l.token.session, site.AdminToken, nil)
	}},
	{name: "POST /v1/subjects/{sub}/password-changed", issued: true, logOut: func(l logout) outcome {
		path := "/v1/subjects/" + l.token.subject() + "/password-changed"
		return l.withReceipt(http.MethodPost, path, site.AdminToken, []byte("{}"))
	}},
	{name: "POST /v1/session/end-others", issued: true, logOut: logout.fromAnotherDevice},
	{name: "a login under single-session", ack: "majority", issued: true, logOut: func(l logout) outcome {
		_, result := l.client.login(l.node, l.token.subject(), phone)
		return result
	}},
	{name: "reuse of a refresh token", ack: "majority", issued: true, logOut: logout.byReuse},
}

// logout is one call of an entrance.
type logout struct {
	client *client
	node   int
	token  token
	ack    string
}

type object = map[string]any

func encode(o object) []byte {
	body, err := json.Marshal(o)
	if err != nil {
		panic(err) // the object is ours
	}
	return body
}

func confirmedIf(success bool) outcome {
	if success {
		return confirmed
	}
	return failed
}

// outcomeOfReceipt reads the status of an entrance that answers with a receipt.
func outcomeOfReceipt(status int) outcome {
	if status == http.StatusAccepted {
		return unconfirmed
	}
	return confirmedIf(status == http.StatusOK || status == http.StatusCreated)
}

func (l logout) query() string { return "?timeout=2s&ack=" + l.ack }

func (l logout) withReceipt(method, path, bearer string, body []byte) outcome {
	status, _ := l.client.do(l.node, method, path+l.query(), bearer, body)
	return outcomeOfReceipt(status)
}

func (l logout) postForm(path string, form url.Values) (int, []byte) {
	return l.client.do(l.node, http.MethodPost, path, "", []byte(form.Encode()),
		"Content-Type", "application/x-www-form-urlencoded")
}

func (l logout) inBulk() outcome {
	_, answer := l.client.do(l.node, http.MethodPost, "/v1/revocations/bulk"+l.query(), site.AdminToken, l.token.request(),
		"Content-Type", "application/x-ndjson")
	var first struct{ Status int }
	if json.NewDecoder(bytes.NewReader(answer)).Decode(&first) != nil {
		return failed
	}
	return outcomeOfReceipt(first.Status)
}

// byCommand counts only exit code 0. Code 5 can also mean that no member has the record.
func (l logout) byCommand() outcome {
	t := l.client.T
	n := l.client.nodes[l.node]
	cmd := n.Command(launch.Rescind(t), "revoke", "--token", "-", "--ack", l.ack,
		"--addr", n.Addr(), "--admin-token-file", filepath.Join(n.Dir, site.AdminTokenFile))
	cmd.Stdin = strings.NewReader(l.token.Raw)
	err := cmd.Run()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		t.Errorf("run rescind revoke: %v", err)
	}
	return confirmedIf(err == nil)
}

var planField = regexp.MustCompile(`name="plan" value="([^"]+)"`)

// inDashboard signs in, fills in the form, and confirms the summary.
func (l logout) inDashboard() outcome {
	n := l.client.nodes[l.node]
	browser := *n.Client
	browser.Jar, _ = cookiejar.New(nil) // it never fails
	submit := func(path string, form url.Values) string {
		resp, err := browser.PostForm("http://"+n.Addr()+path, form)
		if err != nil {
			return ""
		}
		defer resp.Body.Close()
		page, _ := io.ReadAll(resp.Body) // a page that breaks off confirms nothing
		return string(page)
	}
	submit("/dashboard/sign-in", url.Values{"token": {site.AdminToken}})
	plan := planField.FindStringSubmatch(
		submit("/dashboard/revoke", url.Values{"scope": {"jti"}, "token": {l.token.Raw}, "ack": {l.ack}}))
	if plan == nil {
		return failed
	}
	page := submit("/dashboard/revoke/confirm", url.Values{"plan": {plan[1]}})
	return confirmedIf(strings.Contains(page, "<h2>Revoked</h2>"))
}

func (l logout) subjectID() object {
	return object{"format": "iss_sub", "iss": site.Issuer, "sub": l.token.subject()}
}

// message returns a message of the provider with these further claims.
func (l logout) message(typ string, claims jwt.MapClaims) string {
	claims["iss"], claims["aud"] = site.Issuer, site.Audience
	claims["jti"], claims["iat"] = "about-"+l.token.id, time.Now().Unix()
	return l.client.sign(typ, claims)
}

func (l logout) byBackChannel() outcome {
	status, _ := l.postForm("/v1/backchannel-logout", url.Values{"logout_token": {l.message("logout+jwt", jwt.MapClaims{
		"sid": l.token.session, "exp": time.Now().Add(2 * time.Minute).Unix(),
		"events": object{"http://schemas.openid.net/event/backchannel-logout": object{}},
	})}})
	return confirmedIf(status == http.StatusOK)
}

// byEvent pushes a security event. In RFC 8935, 202 means success.
func (l logout) byEvent() outcome {
	event := l.message("secevent+jwt", jwt.MapClaims{
		"sub_id": l.subjectID(),
		"events": object{"https://schemas.openid.net/secevent/caep/event-type/session-revoked": object{}},
	})
	status, _ := l.client.do(l.node, http.MethodPost, "/v1/security-events", "", []byte(event),
		"Content-Type", "application/secevent+jwt")
	return confirmedIf(status == http.StatusAccepted)
}

func (l logout) fromAnotherDevice() outcome {
	other, result := l.client.login(l.node, l.token.subject(), laptop)
	if result == failed {
		return failed
	}
	status, _ := l.postForm("/v1/session/end-others"+l.query(),
		url.Values{"refresh_token": {other.Refresh}, "client_id": {laptop}})
	return outcomeOfReceipt(status)
}

// byReuse refreshes twice, and presents the first refresh token again.
func (l logout) byReuse() outcome {
	refresh := func(raw string) (int, []byte) {
		return l.postForm("/oauth2/token",
			url.Values{"grant_type": {"refresh_token"}, "refresh_token": {raw}, "client_id": {phone}})
	}
	latest := pair{Refresh: l.token.refresh}
	for range 2 {
		status, answer := refresh(latest.Refresh)
		if status != http.StatusOK || json.Unmarshal(answer, &latest) != nil {
			return failed
		}
	}
	status, answer := refresh(l.token.refresh)
	return confirmedIf(status == http.StatusBadRequest && bytes.Contains(answer, []byte("invalid_grant")))
}

// The clients at which users log in. A login ends the user's other session at the same client.
const phone, laptop = "phone", "laptop"

// pair is the answer to a login or a refresh.
type pair struct {
	Access    string `json:"access_token"`
	Refresh   string `json:"refresh_token"`
	SessionID string `json:"session_id"`
}

// login begins a session at node i. The outcome is that of ending the user's other session at the same client.
func (c *client) login(i int, subject, clientID string) (p pair, _ outcome) {
	status, answer := c.do(i, http.MethodPost, "/v1/sessions", site.AdminToken,
		encode(object{"sub": subject, "client_id": clientID}))
	if json.Unmarshal(answer, &p) != nil {
		return p, failed
	}
	return p, outcomeOfReceipt(status)
}

// pickEntrance returns byID three times out of four. Most other entrances write records that outlive the run.
func pickEntrance() entrance {
	if rand.N(4) > 0 {
		return byID
	}
	return otherEntrances[rand.N(len(otherEntrances))]
}
