package stress

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/measure"
	"rescind/token"
	"rescind/token/issuer"
)

// send sends one operation with a token to a node, and times the response. Without a response, the status is 0.
func (d *driver) send(ctx context.Context, node int, op string, to route, t *accessToken) (measure.Response, error) {
	api := d.site.api
	a := measure.Response{Node: node, Asked: d.clock.Now()}
	if api != nil && api.HasOneURL() {
		a.Node = measure.AnyNode
	}

	var err error
	switch {
	case api == nil:
		a.Status, err = d.site.remotes[node].Do(ctx, to.method, to.path, t.raw, "", nil)
	case op == opCheck:
		a.Status, err = api.check(ctx, node, t)
	default:
		a.Status, err = api.logOut(ctx, node, op, t.atAPI)
	}
	a.Answered = d.clock.Now()
	return a, err
}

// check checks one token at one node and judges the response. It returns an error if there was no verdict.
func (d *driver) check(ctx context.Context, node int, path string, t *accessToken) error {
	a, err := d.send(ctx, node, opCheck, route{http.MethodGet, path}, t)
	if ctx.Err() != nil {
		return nil // The bench itself has cancelled the request.
	}
	if errors.Is(err, errUnavailable) {
		return err
	}
	if a.Status == http.StatusOK {
		d.lag.Observe(t.truth.Overdue(a))
	}
	verdict := t.truth.Judge(a, d.window)
	if !d.site.judges(verdict) {
		verdict = measure.Correct
	}
	if verdict == measure.WronglyRefused && t.mayHaveExpired() {
		verdict = measure.Correct
		d.expired.Add(1)
	}
	d.tally.Count(verdict, a, path)
	return err
}

// judges reports whether a verdict applies to the site. An API's URL may accept a token after refusing it, because it
// may have several workers, and each has until the end of --window.
func (s *loadSite) judges(v measure.Verdict) bool { return s.api == nil || v != measure.AcceptedAgain }

// logIn opens a session of u, which is locked.
func (d *driver) logIn(ctx context.Context, u *user, node int) error {
	if d.site.api != nil {
		return d.logInAtAPI(ctx, u, node)
	}
	pair, err := d.site.issuers[node].Login(ctx, u.name, issuer.LoginOptions{ClientID: "load"})
	if err != nil {
		return err
	}
	s := u.newSession()
	s.refresh = pair.RefreshToken
	d.give(s, &accessToken{raw: pair.AccessToken})
	return nil
}

func (d *driver) logInAtAPI(ctx context.Context, u *user, replica int) error {
	t, err := d.site.api.logIn(ctx, replica, u.number)
	hasRunOut := errors.Is(err, apiclient.ErrNoSuchUser) && d.site.api.FileTokens() > 0
	switch {
	case hasRunOut:
		return nil
	case err != nil:
		return err
	case t.Equal(u.lastToken): // Tokens without an ID are equal within a second, and are then one session.
		return nil
	}
	u.lastToken = t
	d.give(u.newSession(), &accessToken{atAPI: t})
	return nil
}

// give adds an access token to its session.
func (d *driver) give(s *session, t *accessToken) {
	t.truth.Logouts = []*measure.Logout{s.end, s.user.everywhere}
	s.tokens = append(s.tokens, t)
	d.tokens.begin(t)
}

// refresh consumes the refresh token of a live session. A refusal counts as a wrong response.
func (d *driver) refresh(ctx context.Context, s *session, node int) error {
	a := measure.Response{Node: node, Asked: d.clock.Now(), Status: http.StatusOK}
	pair, err := d.site.issuers[node].Refresh(ctx, s.refresh)
	a.Answered = d.clock.Now()
	if err != nil {
		if errors.Is(err, token.ErrRevoked) || errors.Is(err, token.ErrReused) {
			a.Status = http.StatusUnauthorized
			d.tally.Count(measure.WronglyRefused, a, "refresh of a live session")
		}
		return err
	}
	s.refresh = pair.RefreshToken
	d.give(s, &accessToken{raw: pair.AccessToken})
	return nil
}

// logOut ends one session of u, which is locked, and returns its tokens.
func (d *driver) logOut(ctx context.Context, u *user, node int) ([]*accessToken, error) {
	i := rand.N(len(u.sessions))
	s := u.sessions[i]
	u.sessions = slices.Delete(u.sessions, i, i+1)
	return s.tokens, d.endTokens(ctx, node, opLogout, s.end, s.tokens)
}

// logOutEverywhere ends all sessions of u, which is locked, and returns their
// tokens.
func (d *driver) logOutEverywhere(ctx context.Context, u *user, node int) ([]*accessToken, error) {
	var tokens []*accessToken
	for _, s := range u.sessions {
		tokens = append(tokens, s.tokens...)
	}
	u.sessions, u.home = nil, node
	return tokens, d.endTokens(ctx, node, opEverywhere, u.everywhere, tokens)
}

// route is the method and path of a request.
type route struct{ method, path string }

// nodeLogouts has the routes at which a node takes each kind of logout.
var nodeLogouts = map[string]route{
	opLogout:     {http.MethodDelete, "/v1/session"},
	opEverywhere: {http.MethodDelete, "/v1/sessions"},
}

// endTokens calls the logout op with the latest of the tokens that it ends. A refusal counts as a wrong response,
// unless that token may have expired, or an earlier logout without a confirmation may have ended it.
func (d *driver) endTokens(ctx context.Context, node int, op string, e *measure.Logout, tokens []*accessToken) error {
	latest := tokens[len(tokens)-1]
	mayHaveEnded := latest.mayHaveEnded()
	e.Call(d.clock.Now())
	d.tokens.end(tokens...)

	to := nodeLogouts[op]
	if api := d.site.api; api != nil {
		to.path = api.routeOf(op).Path()
	}
	a, err := d.send(ctx, node, op, to, latest)
	if a.Status == http.StatusUnauthorized && (mayHaveEnded || latest.mayHaveExpired()) {
		return nil
	}
	if a.Status == http.StatusUnauthorized {
		d.tally.Count(measure.WronglyRefused, a, to.path)
	}
	if err != nil {
		return err
	}
	if a.Status != http.StatusOK && a.Status != http.StatusAccepted {
		return fmt.Errorf("%s answers %d to a logout", d.site.remotes[node].URL, a.Status)
	}

	e.Ack(a.Answered)
	d.logouts.Add(1)
	return nil
}
