package httpapi

import (
	"errors"
	"net/http"
	"strings"

	"rescind/internal/base/problem"
	"rescind/internal/server/dashboard"
	"rescind/token"
)

// front serves / on the listener with the admin endpoints. Browsers get the dashboard. Programs get the index, as do
// browsers if nobody could sign in.
func (f *router) front(w http.ResponseWriter, r *http.Request) {
	w.Header().Add("Vary", "Accept")
	_, here := f.routes[dashboardPath]
	if here && f.access.Open() && strings.Contains(r.Header.Get("Accept"), "text/html") {
		f.api.dashboard.ServeHTTP(w, r)
		return
	}
	f.index(w)
}

func (a *API) newDashboard() *dashboard.Dashboard {
	return dashboard.New(dashboard.Config{
		Node: checkingNode{Node: a.cfg.Node, api: a}, Version: a.cfg.Version, Links: a.cfg.Links, Logger: a.log,
		Draining: a.draining.Load, Drained: a.drained, Certificates: a.cfg.Certificates, Issuers: a.issuers,
		Admit: a.admit, Explain: a.cfg.Verifier.Report().Explain, RevocationWarnings: a.revocationWarnings,
		IssuerMismatch: a.cfg.Verifier.NameKeeper().Problem,
		ExplainRefresh: a.cfg.Verifier.ForRefresh().Explain,
		HasAdminToken:  func(text string) bool { return a.settings.Load().access.HasAdminToken(text) },
		IssuerNames: func() (names []string) {
			for _, s := range a.cfg.Verifier.Report().Issuers() {
				names = append(names, s.Issuer)
			}
			return names
		},
		LookUp: func(issuer, subject string) (token.SubjectStatus, []string, error) {
			return a.settings.Load().routers[admins].admin.LookUpSubject(issuer, subject)
		},
		Plan: func(form dashboard.Form) (dashboard.Plan, error) {
			return a.settings.Load().routers[admins].admin.PlanForm(form)
		},
		Revoke: func(r *http.Request, by string, plan dashboard.Plan) (dashboard.Revoked, error) {
			return a.settings.Load().routers[admins].admin.RevokePlan(r, by, plan)
		},
	})
}

// admit authenticates the admin token secret for the dashboard. The dashboard repeats the check, so a session ends when
// its token is removed.
func (a *API) admit(r *http.Request, secret string) (dashboard.Operator, error) {
	admin, err := a.settings.Load().access.SignIn(r, secret)
	switch {
	case errors.Is(err, problem.ErrTooManyTries):
		return dashboard.Operator{}, dashboard.ErrTooMany
	case err != nil:
		return dashboard.Operator{}, dashboard.ErrNoOperator
	}
	return dashboard.Operator{Name: admin.Name(), Still: func() bool { return a.settings.Load().access.Still(admin) }}, nil
}
