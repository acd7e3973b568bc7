package dashboard

import (
	"errors"
	"net/http"
	"time"

	"rescind"
	"rescind/internal/base/misprint"
	"rescind/internal/protocol/recordfmt"
	"rescind/token"
)

// userView is the page of the form that looks a user up.
type userView struct {
	head
	Issuers  issuerField
	Subject  string
	Failure  string
	Verdict  string // "" unless the user was looked up
	Class    string
	Status   token.SubjectStatus
	Warnings []string
}

// issuerField is the part of a form that chooses an issuer.
type issuerField struct {
	Names  []string // the trusted issuers; without any, the field is free text
	Chosen string
}

func (d *Dashboard) issuerField(chosen string) issuerField {
	if d.cfg.IssuerNames == nil {
		return issuerField{Chosen: chosen}
	}
	return issuerField{d.cfg.IssuerNames(), chosen}
}

func (d *Dashboard) userView(o Operator, issuer, subject string) userView {
	view := userView{head: d.head("Check a user", o.Name), Issuers: d.issuerField(issuer), Subject: subject}
	view.Address = "/dashboard/user"
	return view
}

func (d *Dashboard) userPage(w http.ResponseWriter, _ *http.Request, o Operator) {
	write(w, http.StatusOK, "user.html", d.userView(o, "", ""))
}

func (d *Dashboard) lookUpUser(w http.ResponseWriter, r *http.Request, o Operator) {
	unreadable := r.ParseForm()
	view := d.userView(o, d.repeatable(r, "iss"), d.repeatable(r, "sub"))
	err := d.refuseAdminToken(r, "sub", "iss")
	switch {
	case err != nil:
	case unreadable != nil:
		err = errUnreadableForm
	case misprint.HasToken(field(r, "sub")), misprint.HasToken(field(r, "iss")):
		err = errors.New(`that is a token and not a user; paste it into "Check a token"`)
	case view.Subject == "":
		err = errors.New("enter a user")
	case d.cfg.LookUp == nil:
		err = errors.New("this node cannot look users up")
	default:
		view.Status, view.Warnings, err = d.cfg.LookUp(view.Issuers.Chosen, view.Subject)
	}
	if err != nil {
		view.Failure = inFormWords(err, view.Issuers.Chosen).Error()
		write(w, http.StatusUnprocessableEntity, "user.html", view)
		return
	}

	view.Verdict, view.Class = verdictOfUser(view.Status, time.Now())
	write(w, http.StatusOK, "user.html", view)
}

// verdictOfUser returns the heading for a user's status, and its CSS class.
func verdictOfUser(s token.SubjectStatus, now time.Time) (verdict, class string) {
	switch {
	case !s.SuspendedUntil.IsZero():
		return "Suspended", "silent"
	case s.Logout == nil:
		return "Not suspended", "alive"
	case s.Logout.Record.IssuedBefore.Time().IsZero():
		return "Locked out", "silent"
	case s.Logout.Scope == rescind.ScopeSub && recordfmt.IncludesDecision(s.Logout.Record, rescind.MillisOf(now)):
		return "No longer suspended", "alive"
	}
	return "Logged out everywhere", "one-way"
}
