package dashboard

import (
	"errors"
	"fmt"
	"net/http"

	"rescind"
	"rescind/internal/base/userfile"
	"rescind/token"
)

// checkView is the page of the form that explains a token.
type checkView struct {
	head
	Failure     string
	AsRefresh   bool // the token is checked as a refresh route does
	Explanation *token.Explanation
	Verdict     string
	Class       string
	Reason      string
}

func (d *Dashboard) checkView(o Operator) checkView {
	view := checkView{head: d.head("Check a token", o.Name)}
	view.Address = "/dashboard/check"
	return view
}

func (d *Dashboard) checkPage(w http.ResponseWriter, _ *http.Request, o Operator) {
	write(w, http.StatusOK, "check.html", d.checkView(o))
}

func (d *Dashboard) check(w http.ResponseWriter, r *http.Request, o Operator) {
	view := d.checkView(o)
	err := r.ParseForm()
	view.AsRefresh = r.PostFormValue("require_type") == "refresh" && d.cfg.ExplainRefresh != nil
	raw := userfile.Token(r.PostFormValue("token"))
	switch {
	case err != nil:
		view.Failure = errUnreadableForm.Error()
	case raw == "":
		view.Failure = "paste a token"
	}
	if view.Failure != "" {
		write(w, http.StatusUnprocessableEntity, "check.html", view)
		return
	}

	explain := d.cfg.Explain
	if view.AsRefresh {
		explain = d.cfg.ExplainRefresh
	}
	e := explain(raw)
	view.Explanation = &e
	view.Verdict, view.Reason = verdictOf(e.Err)
	view.Class = classOfStatus(token.Status(e.Err))
	write(w, http.StatusOK, "check.html", view)
}

// verdictOf says what /v1/check answers, and why.
func verdictOf(err error) (verdict, reason string) {
	if refusal, ok := errors.AsType[*token.Error](err); ok {
		reason = reasonOf(refusal)
	}
	switch status := token.Status(err); status {
	case http.StatusOK:
		return "Accepted: 200",
			"the token's format, signature, claims and times are valid, and this node has no revocation that covers it"
	case http.StatusServiceUnavailable:
		return "Cannot be checked: 503", reason
	default:
		return fmt.Sprint("Rejected: ", status), reason
	}
}

// rejectedTokens says which tokens with the value of a finding are rejected. It gives a record's expiry only where
// tokens pass again afterwards. Other records just outlast the tokens that they reject.
func rejectedTokens(f token.Finding) string {
	namesFewTokens := f.Scope == rescind.ScopeJTI || f.Scope == rescind.ScopeSID
	switch cutoff := f.Record.IssuedBefore.Time(); {
	case !f.SuspendedUntil.IsZero():
		return "all, until " + showTime(f.SuspendedUntil)
	case !f.Held:
		return "-"
	case !cutoff.IsZero():
		return "those issued up to " + showTime(cutoff)
	case namesFewTokens:
		return "all"
	}
	return "all, until " + showTime(f.Record.ExpiresAt.Time())
}

// classOfStatus returns the CSS class for the answer to a check.
func classOfStatus(status int) string {
	switch status {
	case http.StatusOK:
		return "alive"
	case http.StatusServiceUnavailable:
		return "one-way"
	}
	return "silent"
}
