package stress

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// The routes of examples/replicas.
const (
	apiCheckPath = "/me"
	apiLoginPath = "/login"
	apiReadyPath = "/ready"
)

var apiLogouts = map[string]route{
	opLogout:     {http.MethodPost, "/logout"},
	opEverywhere: {http.MethodPost, "/logout-everywhere"},
}

// errUnavailable marks a request to an API that got no verdict. Replicas come and go behind a load balancer, so such a
// request is counted but is not a wrong answer.
var errUnavailable = errors.New("the API gave no verdict")

// balancerStatuses come from a load balancer that is overloaded or cannot reach a replica.
var balancerStatuses = []int{http.StatusRequestTimeout, http.StatusBadGateway, http.StatusGatewayTimeout}

// maxUnavailablePercent is the share of requests without a verdict above which a run fails. Without a limit, an API
// that answers nothing would pass.
const maxUnavailablePercent = 5

// remoteAPI is a client of an application's API. It counts the requests that get no verdict, and is safe for
// concurrent use.
type remoteAPI struct {
	*fixture.RemoteNode
	requests, unready, broken, unconfirmed atomic.Int64
}

// apiSite connects to the API at a URL, and waits until it is ready.
func apiSite(ctx context.Context, f *fixture.Fixture, access fixture.RemoteAccess, at string) (*loadSite, error) {
	n, err := access.API(at)
	if err != nil {
		return nil, err
	}
	n.Client.Timeout = requestTimeout
	f.Defer(n.Client.CloseIdleConnections)
	var status int
	settled := func() bool {
		status, err = n.Do(ctx, http.MethodGet, apiReadyPath, "", "", nil)
		return err == nil && status < http.StatusInternalServerError && !slices.Contains(balancerStatuses, status)
	}
	if measure.WaitUntil(ctx, settled) != nil && err != nil {
		return nil, fmt.Errorf("%s is unreachable: %w", n.URL, err)
	}
	if status != http.StatusOK {
		return nil, fmt.Errorf("%s answers %d to GET %s; --api needs a ready API with the routes of examples/replicas",
			n.URL, status, apiReadyPath)
	}
	return &loadSite{
		remotes: []*fixture.RemoteNode{n}, paths: []string{apiCheckPath}, logouts: apiLogouts,
		api: &remoteAPI{RemoteNode: n},
	}, nil
}

// do is like Do, but returns errUnavailable if the response is no verdict.
func (a *remoteAPI) do(ctx context.Context, method, path, bearer, body string, out any) (int, error) {
	status, err := a.Do(ctx, method, path, bearer, body, out)
	a.requests.Add(1)
	switch {
	case err != nil, slices.Contains(balancerStatuses, status):
		a.broken.Add(1)
	case status == http.StatusServiceUnavailable:
		a.unready.Add(1)
	case status == http.StatusAccepted: // Only one replica holds the logout, which is lost if that replica dies.
		a.unconfirmed.Add(1)
	default:
		return status, nil
	}
	return status, errUnavailable
}

// logIn returns a new token of user.
func (a *remoteAPI) logIn(ctx context.Context, user string) (string, error) {
	var answer strings.Builder
	status, err := a.do(ctx, http.MethodPost, apiLoginPath, "", url.Values{"user": {user}}.Encode(), &answer)
	if err != nil {
		return "", err
	}
	raw := strings.TrimSpace(answer.String())
	if status != http.StatusOK || strings.Count(raw, ".") < 2 || strings.ContainsAny(raw, " \"\r\n") {
		return "", fmt.Errorf("%s answers %d to POST %s; it must answer 200 with only a token", a.URL, status, apiLoginPath)
	}
	return raw, nil
}

// show records the requests that got no verdict. It returns an error if they are too many.
func (a *remoteAPI) show(r *report.Result) error {
	t := report.Table{
		Title:   "Requests without a verdict",
		Columns: []string{"", "requests"},
		Caption: fmt.Sprintf("These are not wrong answers, but the run fails if they exceed %d %% of all requests. "+
			"After such a logout, its tokens may be accepted or refused.", maxUnavailablePercent),
	}
	var sum int64
	for _, kind := range []struct {
		label, figure string
		count         int64
	}{
		{"503", "load.unavailable", a.unready.Load()},
		{"connection errors, or 408, 502 and 504 from the load balancer", "load.connection_errors", a.broken.Load()},
		{"logouts that were not confirmed (202)", "load.unconfirmed", a.unconfirmed.Load()},
	} {
		t.Row(kind.label, r.Set(kind.figure, float64(kind.count)))
		r.Better[kind.figure] = report.Lower
		sum += kind.count
	}
	r.Table(t)
	if all := a.requests.Load(); sum*100 > all*maxUnavailablePercent {
		return fmt.Errorf("%d of %d requests got no verdict, so the run shows too little; see the logs of the API, "+
			"or lower --rate if the machine is overloaded", sum, all)
	}
	return nil
}
