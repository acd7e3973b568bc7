package stress

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"

	"rescind/bench/internal/measure"
	"rescind/token"
	"rescind/token/issuer"
)

// send sends a request with a token to one node, and times the response. Without a response, the status is 0.
func (d *driver) send(ctx context.Context, node int, method, path, raw string) (a measure.Response, err error) {
	a = measure.Response{Node: node, Asked: d.clock.Now()}
	if api := d.site.api; api != nil {
		a.Node = measure.AnyNode
		a.Status, err = api.do(ctx, method, path, raw, "", nil)
	} else {
		a.Status, err = d.site.remotes[node].Do(ctx, method, path, raw, "", nil)
	}
	a.Answered = d.clock.Now()
	return a, err
}

// check checks one token at one node and judges the response. It returns an error if there was no response.
func (d *driver) check(ctx context.Context, node int, path string, t *accessToken) error {
	a, err := d.send(ctx, node, http.MethodGet, path, t.raw)
	if ctx.Err() != nil {
		return nil // cut short by us
	}
	if errors.Is(err, errUnavailable) {
		return err
	}
	if a.Status == http.StatusOK {
		d.lag.Observe(t.truth.Overdue(a))
	}
	d.tally.Count(t.truth.Judge(a, d.window), a, path)
	return err
}

// logIn opens a session of u, which is locked.
func (d *driver) logIn(ctx context.Context, u *user, node int) (err error) {
	var pair issuer.Pair
	if api := d.site.api; api != nil {
		pair.AccessToken, err = api.logIn(ctx, u.name)
	} else {
		pair, err = d.site.issuers[node].Login(ctx, u.name, issuer.LoginOptions{ClientID: "load"})
	}
	if err != nil {
		return err
	}
	s := &session{user: u, end: new(measure.Logout), refresh: pair.RefreshToken}
	u.sessions = append(u.sessions, s)
	d.give(s, pair)
	return nil
}

// give adds the access token of a pair to its session.
func (d *driver) give(s *session, pair issuer.Pair) {
	t := &accessToken{raw: pair.AccessToken}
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
	d.give(s, pair)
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
// because nobody has logged that token out.
func (d *driver) endTokens(ctx context.Context, node int, op string, e *measure.Logout, tokens []*accessToken) error {
	e.Call(d.clock.Now())
	d.tokens.end(tokens...)
	to := d.site.logouts[op]
	a, err := d.send(ctx, node, to.method, to.path, tokens[len(tokens)-1].raw)
	if err != nil {
		return err
	}
	if a.Status == http.StatusUnauthorized {
		d.tally.Count(measure.WronglyRefused, a, to.path)
	}
	if a.Status != http.StatusOK && a.Status != http.StatusAccepted {
		return fmt.Errorf("%s answers %d to a logout", d.site.remotes[node].URL, a.Status)
	}
	e.Ack(a.Answered)
	return nil
}
