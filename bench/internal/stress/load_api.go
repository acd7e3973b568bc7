package stress

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// errUnavailable marks a request to an API that got no verdict. Replicas come and go behind a load balancer, so such a
// request is counted but is not a wrong answer.
var errUnavailable = apiclient.ErrUnavailable

// rateLimitError is the error of a request that got 429.
type rateLimitError struct{ answer apiclient.Answer }

func (e *rateLimitError) Error() string {
	return e.answer.Err().Error() + ", or lower --rate and --users"
}

// maxUnavailablePercent is the share of requests without a verdict above which a run fails. Without a limit, an API
// that answers nothing would pass.
const maxUnavailablePercent = 5

// Logins and logouts are so rare that all of them could fail within that limit. So a run also fails if this share of
// one kind of request gets no verdict, unless those are only a few requests.
const (
	maxUnavailablePercentOfKind = 25
	fewRequests                 = 4
)

// restTime separates an account's logout from its next login where the bench cannot take another account. Many APIs
// compare the two in whole seconds.
const restTime = time.Second

// remoteAPI is an application's API under load. It counts the requests that get no verdict, and is safe for concurrent
// use.
type remoteAPI struct {
	*apiclient.Client
	requests, unready, broken, unconfirmed atomic.Int64

	tokensTaken atomic.Int64 // This many tokens of --tokens-file have been asked for.

	rateLimit atomic.Pointer[rateLimitError] // rateLimit holds the first answer of 429. It is nil until then.
}

func apiSite(client *apiclient.Client) *loadSite {
	return &loadSite{paths: []string{client.Check.Path()}, api: &remoteAPI{Client: client}}
}

// hasFewAccounts reports whether the bench cannot choose its users. It then keeps one session for each, because it does
// not know what else a logout ends.
func (a *remoteAPI) hasFewAccounts() bool { return a.HasOneAccount() || a.FileTokens() > 0 }

// hasTokensLeft reports whether a login can still give a token.
func (a *remoteAPI) hasTokensLeft() bool {
	return a.FileTokens() == 0 || a.tokensTaken.Load() < int64(a.FileTokens())
}

// numberOf returns the number by which the client knows a user. With a file, each login takes the next token.
func (a *remoteAPI) numberOf(user int) int {
	if a.FileTokens() > 0 {
		return int(a.tokensTaken.Add(1))
	}
	return user
}

func (a *remoteAPI) routeOf(op string) *apiclient.Route {
	if op == opEverywhere {
		return a.Everywhere
	}
	return a.Logout
}

// tryRoutes waits until the API is ready, and uses each route of the mix once. The load judges these logouts too, so
// even a short run judges one.
func (d *driver) tryRoutes(ctx context.Context) error {
	api := d.site.api
	if err := api.Probe(ctx); err != nil {
		return err
	}
	for _, op := range []string{opLogout, opEverywhere} {
		if d.mix[op] == 0 {
			continue
		}
		token, answer, err := api.TryLogout(ctx, api.routeOf(op), api.numberOf(1))
		if err != nil {
			return err
		}
		if answer.Status != http.StatusAccepted {
			d.addEnded(token)
		}
	}

	if !api.hasTokensLeft() {
		return errors.New("--tokens-file: trying the routes has used all tokens; give one for each logout of the load")
	}
	measure.Sleep(ctx, restTime)
	return nil
}

// addEnded adds a token whose logout has just been confirmed.
func (d *driver) addEnded(token apiclient.Token) {
	logout := new(measure.Logout)
	logout.Call(d.clock.Now())
	logout.Ack(d.clock.Now())
	d.logouts.Add(1)

	t := &accessToken{atAPI: token}
	t.truth.Logouts = []*measure.Logout{logout}
	d.tokens.begin(t)
	d.tokens.end(t)
}

// count counts a request. It returns a *rateLimitError for 429, and errUnavailable for an API that is unavailable.
func (a *remoteAPI) count(ctx context.Context, answer apiclient.Answer) error {
	if ctx.Err() != nil {
		return ctx.Err() // The bench itself may have cancelled the request.
	}
	a.requests.Add(1)
	switch {
	case answer.Status == http.StatusTooManyRequests:
		limit := &rateLimitError{answer: answer}
		a.rateLimit.CompareAndSwap(nil, limit)
		return limit
	case answer.Status == http.StatusServiceUnavailable:
		a.unready.Add(1)
	case answer.Unavailable():
		a.broken.Add(1)
	default:
		return nil
	}
	return errUnavailable
}

// logIn returns a new token of a user.
func (a *remoteAPI) logIn(ctx context.Context, replica, user int) (apiclient.Token, error) {
	token, answer, err := a.LogIn(ctx, a.Replicas[replica], a.numberOf(user))
	if err := a.count(ctx, answer); err != nil {
		return token, err
	}
	if errors.Is(err, apiclient.ErrNoSuchUser) && a.FileTokens() == 0 {
		return token, fmt.Errorf("%w; set --users to the number of accounts", err)
	}
	return token, err
}

// check sends a token to a replica, and returns the status as the oracle knows it: 200 or 401 for any verdict.
func (a *remoteAPI) check(ctx context.Context, replica int, t *accessToken) (status int, err error) {
	ask := a.Ask
	if t.mayHaveEnded() {
		ask = a.AskEveryWay
	}
	answer := ask(ctx, a.Replicas[replica].Spread(), t.atAPI)
	if err := a.count(ctx, answer); err != nil {
		return answer.Status, err
	}

	switch {
	case answer.Accepted():
		return http.StatusOK, nil
	case answer.Refused():
		return http.StatusUnauthorized, nil
	}
	return answer.Status, answer.Err()
}

// logOut sends a logout to a replica, and returns 200 for a success and 401 for a refusal.
func (a *remoteAPI) logOut(ctx context.Context, replica int, op string, t apiclient.Token) (status int, err error) {
	answer, err := a.LogOut(ctx, a.Replicas[replica], a.routeOf(op), t)
	if err := a.count(ctx, answer); err != nil {
		return answer.Status, err
	}

	switch {
	case answer.Status == http.StatusAccepted: // Only one replica may hold the logout, and that replica may die.
		a.unconfirmed.Add(1)
		return answer.Status, errUnavailable
	case answer.Refused():
		return http.StatusUnauthorized, err
	case err != nil:
		return answer.Status, err
	}
	return http.StatusOK, nil
}

// addRows records the requests that got no verdict, and lists the kinds that have occurred.
func (a *remoteAPI) addRows(t *report.Table, r *report.Result) {
	add := func(label, figure string, count *atomic.Int64) {
		if n := r.Set(figure, float64(count.Load())); n > 0 {
			t.Row("no verdict: "+label, n)
		}
	}
	add("503", "load.unavailable", &a.unready)
	add("no answer, 408, 502 or 504", "load.connection_errors", &a.broken)
	add("202 to a logout", "load.unconfirmed", &a.unconfirmed)
}

// withoutVerdict describes the requests that got no verdict, and reports whether they are too many. The description is
// empty if there are none.
func (a *remoteAPI) withoutVerdict() (description string, areTooMany bool) {
	count := a.unready.Load() + a.broken.Load() + a.unconfirmed.Load()
	if count == 0 {
		return "", false
	}
	all := a.requests.Load()
	description = fmt.Sprintf(
		"%d of %d requests got no verdict (%.1f %%, with %d answers of 503 and %d of 202; the limit is %d %%)",
		count, all, 100*float64(count)/float64(all), a.unready.Load(), a.unconfirmed.Load(), maxUnavailablePercent)
	return description, count*100 > all*maxUnavailablePercent
}
