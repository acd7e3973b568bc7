package dashboard

// This file has the three steps of a revocation: the form, its summary, and the receipt. Each has an address at which
// a GET shows it again, as it is by then, and forms.js puts that address into the browser's history.

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"net/url"
	"time"

	"rescind"
)

// revokeView is the page of the revocation form.
type revokeView struct {
	head
	FormID  string
	Input   input
	Choices []choice
	Issuers issuerField
	Acks    []string // "" is the node's default
	Failure string
	Receipt *receipt
}

// summaryView is the page that asks for a confirmation.
type summaryView struct {
	head
	Plan
	summary
	Ticket, Cancel string
}

func formAddress(form string) string { return "/dashboard/revoke?form=" + url.QueryEscape(form) }

func summaryAddress(ticket string) string { return "/dashboard/revoke/confirm?plan=" + ticket }

func (d *Dashboard) revokeView(o Operator, form string, in input) revokeView {
	view := revokeView{
		head: d.head("Revoke", o.Name), FormID: form, Input: in, Choices: choices, Issuers: d.issuerField(in.Issuer),
		Acks: []string{"", "local", "majority", "all"},
	}
	view.Address = formAddress(form)
	return view
}

// revokePage shows an empty form, or the form in the query as it was last submitted.
func (d *Dashboard) revokePage(w http.ResponseWriter, r *http.Request, o Operator) {
	if sub := d.sessions.latestOfForm(sessionOf(r), r.URL.Query().Get("form")); sub != nil {
		d.showForm(w, o, sub)
		return
	}
	write(w, http.StatusOK, "revoke.html", d.revokeView(o, rand.Text(), input{}))
}

func (d *Dashboard) showForm(w http.ResponseWriter, o Operator, sub *submission) {
	view, status := d.revokeView(o, sub.form, sub.input), http.StatusOK
	if sub.failure != nil {
		view.Failure, status = refusalOf(sub.failure), http.StatusUnprocessableEntity
	}
	write(w, status, "revoke.html", view)
}

// review shows what the form would do, or why it is invalid.
func (d *Dashboard) review(w http.ResponseWriter, r *http.Request, o Operator) {
	in, f, err := d.readForm(r)
	sub := &submission{form: cmp.Or(field(r, "form"), rand.Text()), input: in, at: time.Now(), failure: err}
	if sub.failure == nil {
		sub.plan, err = d.cfg.Plan(f)
		sub.failure = inFormWords(err, in.Issuer)
	}
	if sub.failure != nil {
		d.sessions.keep(sessionOf(r), sub)
		d.showForm(w, o, sub)
		return
	}

	sub.ticket, sub.turn = rand.Text(), make(chan struct{}, 1)
	d.sessions.keep(sessionOf(r), sub)
	d.showSummary(w, o, sub)
}

func (d *Dashboard) showSummary(w http.ResponseWriter, o Operator, sub *submission) {
	view := summaryView{
		head: d.head("Revoke", o.Name), Plan: sub.plan, Ticket: sub.ticket, Cancel: formAddress(sub.form),
		summary: summaryOf(sub.plan, d.standingOf(sub.plan)),
	}
	view.Address = summaryAddress(sub.ticket)
	write(w, http.StatusOK, "confirm.html", view)
}

// confirm shows a summary until a POST has confirmed it, and from then on its outcome above a new form.
func (d *Dashboard) confirm(w http.ResponseWriter, r *http.Request, o Operator) {
	sub := d.sessions.withTicket(sessionOf(r), r.FormValue("plan"))
	if sub == nil {
		view := d.revokeView(o, rand.Text(), input{})
		view.Failure = "Your session does not have that summary any more, so this request has changed nothing. " +
			"To see whether an earlier one has, check the user or the token."
		write(w, http.StatusUnprocessableEntity, "revoke.html", view)
		return
	}

	var carryOut func() *outcome
	if r.Method == http.MethodPost {
		carryOut = func() *outcome { return d.carryOut(r, o, sub) }
	}
	out := sub.settle(carryOut)
	if out == nil {
		d.showSummary(w, o, sub)
		return
	}

	in, status := input{}, http.StatusOK
	if out.receipt == nil {
		in, status = sub.input, http.StatusUnprocessableEntity
	}
	if next := d.sessions.latestOfForm(sessionOf(r), sub.ticket); next != nil {
		in = next.input // The operator has come back from the next summary.
	}
	view := d.revokeView(o, sub.ticket, in)
	view.Address, view.Receipt, view.Failure = summaryAddress(sub.ticket), out.receipt, out.failure
	write(w, status, "revoke.html", view)
}

func (d *Dashboard) carryOut(r *http.Request, o Operator, sub *submission) *outcome {
	// A double click cancels its first request, whose outcome the second one shows.
	done, err := d.cfg.Revoke(r.WithContext(context.WithoutCancel(r.Context())), o.Name, sub.plan)
	if err != nil {
		return &outcome{failure: failureOf(sub.plan, err)}
	}
	return &outcome{receipt: receiptOf(sub.plan, done, d.standingOf(sub.plan), time.Now())}
}

// standingOf returns whether the user of p is suspended. That is unknown if p is not about a user, or if the node
// cannot tell, as while it is out of touch.
func (d *Dashboard) standingOf(p Plan) standing {
	if p.Revocation.Scope != rescind.ScopeSub || d.cfg.LookUp == nil {
		return standing{}
	}
	status, _, err := d.cfg.LookUp(p.Revocation.Issuer, p.Revocation.ID)
	return standing{isKnown: err == nil, suspendedUntil: status.SuspendedUntil}
}
