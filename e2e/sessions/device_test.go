package sessions

import (
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/internal/testing/fixtures"
)

type request struct {
	route          string // The route is a method and a path.
	bearer, cookie string
	form           url.Values
}

type reply struct {
	status       int // If the request has failed, the status is 0 and the body is the error.
	body, cookie string

	from            *replica
	asked, answered time.Time
}

func (r *replica) send(q request) reply {
	asked := time.Now()
	got, err := r.exchange(q)
	if err != nil {
		got = reply{body: err.Error()}
	}
	got.from = r
	got.asked = asked
	got.answered = time.Now()
	return got
}

func (r *replica) exchange(q request) (reply, error) {
	method, path, _ := strings.Cut(q.route, " ")
	sent, err := http.NewRequest(method, r.url.String()+path, strings.NewReader(q.form.Encode()))
	if err != nil {
		return reply{}, err
	}
	if q.form != nil {
		sent.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if q.bearer != "" {
		sent.Header.Set("Authorization", "Bearer "+q.bearer)
	}
	if q.cookie != "" {
		sent.Header.Set("Cookie", "refresh="+q.cookie)
	}

	response, err := r.client.Do(sent)
	if err != nil {
		return reply{}, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	got := reply{status: response.StatusCode, body: string(body)}
	if cookies := response.Cookies(); len(cookies) > 0 {
		got.cookie = cookies[0].Value
	}
	return got, err
}

// send passes a request to the next replica.
func (f *fleet) send(q request) reply {
	r, done := f.next()
	defer done()
	return r.send(q)
}

// insist repeats a request after each 503, as a client does.
func insist(send func(request) reply, q request) reply {
	deadline := time.Now().Add(fixtures.Patience)
	for tick := time.Tick(100 * time.Millisecond); ; <-tick {
		if got := send(q); got.status != http.StatusServiceUnavailable || got.answered.After(deadline) {
			return got
		}
	}
}

// about returns the reply as an answer for the judge. A replica admits a lag by logging that the database is late.
func (got reply) about(token *judge.Token) judge.Answer {
	answer := judge.Answer{
		Token:    token,
		Node:     got.from.String(),
		Process:  got.from,
		Asked:    got.asked,
		Answered: got.answered,
		Status:   got.status,
		MustKnow: true,
	}
	if got.status != http.StatusOK {
		answer.Body = got.body
	} else if token.IsEnded() && got.from.Logged("checks do not wait for the database") != nil {
		answer.Lag = judge.AnyLag
	}
	return answer
}

// deviceKind says where the refresh token travels: in a browser's cookie, or in the body of a phone's request.
type deviceKind string

const (
	browser deviceKind = "browser"
	phone   deviceKind = "phone"
)

var loginRoutes = map[deviceKind]string{browser: "POST /login", phone: "POST /phone/login"}

// device is the client of one session. One goroutine uses it at a time.
type device struct {
	fleet     *fleet
	kind      deviceKind
	sessionID string

	// Each of these stands for all the session's tokens of its kind, and holds the newest.
	accessToken, refreshToken *judge.Token

	isLoggedOut bool // The user has been told so.
}

func (f *fleet) logIn(user string, kind deviceKind) *device {
	owner := " of the " + string(kind) + " of " + user
	d := &device{
		fleet:        f,
		kind:         kind,
		accessToken:  f.judge.NewToken("the access token"+owner, "", time.Time{}),
		refreshToken: f.judge.NewToken("the refresh token"+owner, "", time.Time{}),
	}
	got := insist(f.send, request{route: loginRoutes[kind], form: url.Values{"user": {user}, "password": {password}}})
	if got.status != http.StatusOK {
		f.judge.Violate("the login%s gets %d %s", owner, got.status, got.body)
	}
	d.keepTokens(got)

	f.mu.Lock()
	defer f.mu.Unlock()
	f.devices = append(f.devices, d)
	return d
}

// keepTokens stores the tokens of a successful login or refresh.
func (d *device) keepTokens(got reply) {
	var tokens struct {
		Access    string `json:"access_token"`
		Refresh   string `json:"refresh_token"`
		SessionID string `json:"session_id"`
	}
	if got.status != http.StatusOK {
		return
	}
	if err := json.Unmarshal([]byte(got.body), &tokens); err != nil {
		d.fleet.judge.Violate("%v: %v", got.from, err)
	}
	d.sessionID = tokens.SessionID
	d.accessToken.Raw = tokens.Access

	switch {
	case d.kind == phone: // Release 0.7 sends no successor, and an OAuth client then keeps its token.
		d.refreshToken.Raw = cmp.Or(tokens.Refresh, d.refreshToken.Raw)
	case tokens.Refresh != "":
		d.fleet.judge.Violate("%v shows %v to scripts", got.from, d.refreshToken)
	default:
		d.refreshToken.Raw = got.cookie
	}
}

func (d *device) withAccessToken(route string) request {
	return request{route: route, bearer: d.accessToken.Raw}
}

func (d *device) withRefreshToken(route string) request {
	if d.kind == phone {
		return request{route: route, form: url.Values{"refresh_token": {d.refreshToken.Raw}}}
	}
	return request{route: route, cookie: d.refreshToken.Raw}
}

// use presents the access token and then refreshes, through the load balancer.
func (d *device) use() { d.present(d.fleet.send, d.fleet.judge.Hear) }

// useAt is like use, at one replica.
func (d *device) useAt(r *replica) { d.present(r.send, d.fleet.judge.Hear) }

// auditAt is like useAt, but no lag excuses the replica.
func (d *device) auditAt(r *replica) {
	d.present(r.send, func(answer judge.Answer) {
		answer.IsAudit = true
		d.fleet.judge.Hear(answer)
	})
}

func (d *device) present(send func(request) reply, hear func(judge.Answer)) {
	checked := insist(send, d.withAccessToken("GET /me"))
	hear(checked.about(d.accessToken))

	refreshed := insist(send, d.withRefreshToken("POST /auth/refresh"))
	hear(refreshed.about(d.refreshToken))
	d.keepTokens(refreshed)
}

// note tells the judge about a step of the session's logout.
func (d *device) note(step func(*judge.Token)) {
	step(d.accessToken)
	step(d.refreshToken)
}
