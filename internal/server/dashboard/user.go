package dashboard

import (
	"net/http"
	"strings"

	"rescind/token"
)

// userView is the page of the form that looks a user up.
type userView struct {
	head
	Issuers  issuerField
	Subject  string
	Failure  string
	Status   *token.SubjectStatus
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
	return userView{head: d.head("Check a user", o.Name), Issuers: d.issuerField(issuer), Subject: subject}
}

func (d *Dashboard) userPage(w http.ResponseWriter, _ *http.Request, o Operator) {
	write(w, http.StatusOK, "user.html", d.userView(o, "", ""))
}

func (d *Dashboard) lookUpUser(w http.ResponseWriter, r *http.Request, o Operator) {
	view := d.userView(o, strings.TrimSpace(r.PostFormValue("iss")), strings.TrimSpace(r.PostFormValue("sub")))
	if d.cfg.LookUp == nil {
		view.Failure = "this node cannot look users up"
	} else if s, warnings, err := d.cfg.LookUp(view.Issuers.Chosen, view.Subject); err != nil {
		view.Failure = err.Error()
	} else {
		view.Status, view.Warnings = &s, warnings
		write(w, http.StatusOK, "user.html", view)
		return
	}
	write(w, http.StatusUnprocessableEntity, "user.html", view)
}
