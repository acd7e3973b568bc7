package dashboard

import (
	"crypto/rand"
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

// userPage shows an empty form, or repeats the lookup in the query.
func (d *Dashboard) userPage(w http.ResponseWriter, r *http.Request, o Operator) {
	if l, isKept := d.sessions.findLookup(sessionOf(r), r.URL.Query().Get("lookup")); isKept {
		d.showUser(w, o, l)
		return
	}
	write(w, http.StatusOK, "user.html", d.userView(o, "", ""))
}

func (d *Dashboard) lookUpUser(w http.ResponseWriter, r *http.Request, o Operator) {
	unreadable := r.ParseForm()
	l := lookup{id: rand.Text(), issuer: d.repeatable(r, "iss"), subject: d.repeatable(r, "sub")}
	l.failure = d.refuseAdminToken(r, "sub", "iss")
	switch {
	case l.failure != nil:
	case unreadable != nil:
		l.failure = errUnreadableForm
	case misprint.HasToken(field(r, "sub")), misprint.HasToken(field(r, "iss")):
		l.failure = errors.New(`that is a token and not a user; paste it into "Check a token"`)
	case l.subject == "":
		l.failure = errors.New("enter a user")
	case d.cfg.LookUp == nil:
		l.failure = errors.New("this node cannot look users up")
	}

	d.sessions.keepLookup(sessionOf(r), l)
	d.showUser(w, o, l)
}

// showUser shows the present status of the user of l.
func (d *Dashboard) showUser(w http.ResponseWriter, o Operator, l lookup) {
	view := d.userView(o, l.issuer, l.subject)
	view.Address += "?lookup=" + l.id
	err := l.failure
	if err == nil {
		view.Status, view.Warnings, err = d.cfg.LookUp(l.issuer, l.subject)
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
