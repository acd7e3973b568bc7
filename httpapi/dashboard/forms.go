package dashboard

import (
	"cmp"
	"errors"
	"net/http"
	"strings"
	"time"

	"rescind"
	"rescind/internal/userfile"
	"rescind/token"
)

// revokeChoice is one line of "what to revoke".
type revokeChoice struct {
	Value, Name, Note string
	Checked           bool
}

// effects describes what each kind of revocation does to users.
var effects = map[rescind.Scope]string{
	rescind.ScopeJTI:      "This one token will be rejected.",
	rescind.ScopeSID:      "One session will end, with all its tokens.",
	rescind.ScopeSub:      "This user will be logged out on every device, and can log in again.",
	rescind.ScopeClientID: "All users of this application will be locked out: its new tokens will be rejected too.",
	rescind.ScopeKID: "All tokens signed with this key will be rejected, including new ones. The issuer will " +
		"need another key.",
	rescind.ScopeIss: "All users of this issuer will be logged out, and can log in again.",
}

func revokeChoices(chosen rescind.Scope) []revokeChoice {
	out := []revokeChoice{
		{Value: "jti", Name: "This token", Note: "jti"},
		{Value: "sid", Name: "Its session: log out this device", Note: "sid"},
		{Value: "sub", Name: "Its subject: log out everywhere; later tokens stay valid", Note: "sub"},
		{Value: "client_id", Name: "Its client: all users of one application", Note: "client_id or azp"},
		{Value: "kid", Name: "Its key: all tokens signed with that key", Note: "kid"},
		{Value: "iss", Name: "Its issuer: log out all users; later tokens stay valid", Note: "iss"},
	}
	for i := range out {
		out[i].Checked = out[i].Value == chosen.String()
	}
	return out
}

// revokeView is the page of the form for revocations.
type revokeView struct {
	head
	Choices         []revokeChoice
	Issuers         issuerField
	ID, Ack         string // as they were typed; an empty Ack is the node's default
	Acks            []string
	Action          Action
	Until           time.Time
	Reason, Failure string
	Unconfirmed     string // why Config.Revoke has failed; a Failure comes before it is called
	Receipt         *Revoked
	Result          string  // what the receipt means, in words
	Slowest         float64 // in seconds, for the bars
}

func (d *Dashboard) revokeView(o Operator, f Form) revokeView {
	if f.Scope == 0 {
		f.Scope = rescind.ScopeJTI // as for a token in POST /v1/revocations
	}
	ack := f.Ack.String()
	if f.Ack == rescind.AckDefault {
		ack = ""
	}
	choices := revokeChoices(f.Scope)
	if f.Action != "" {
		choices = revokeChoices(0)
	}
	return revokeView{
		head: d.head("Revoke", o.Name), Choices: append(choices, actionChoices(f.Action)...),
		Action: f.Action, Until: f.Until,
		Issuers: d.issuerField(f.Issuer), ID: f.ID, Reason: f.Reason, Ack: ack,
		Acks: []string{"", "local", "majority", "all"},
	}
}

func (d *Dashboard) revokePage(w http.ResponseWriter, _ *http.Request, o Operator) {
	write(w, http.StatusOK, "revoke.html", d.revokeView(o, Form{}))
}

// review shows what the form would revoke, and keeps that in the session until it is confirmed.
func (d *Dashboard) review(w http.ResponseWriter, r *http.Request, o Operator) {
	f, err := formOf(r)
	var p Plan
	if err == nil {
		p, err = d.cfg.Plan(f)
	}
	if err != nil {
		d.refuse(w, o, f, err)
		return
	}
	effect := cmp.Or(actionEffects[p.Action], effects[p.Revocation.Scope])
	write(w, http.StatusOK, "confirm.html", struct {
		head
		Plan
		Effect, Ticket string
	}{d.head("Revoke", o.Name), p, effect, d.sessions.propose(sessionOf(r), p, time.Now())})
}

var errNoPlan = errors.New("that summary was already confirmed, has expired, or was replaced by a later one")

// revoke carries out the plan of a confirmed summary, and shows the receipt above a new form.
func (d *Dashboard) revoke(w http.ResponseWriter, r *http.Request, o Operator) {
	p, ok := d.sessions.confirm(sessionOf(r), r.PostFormValue("plan"), time.Now())
	if !ok {
		d.refuse(w, o, Form{}, errNoPlan)
		return
	}
	f := Form{Scope: p.Revocation.Scope, Ack: p.Ack, Action: p.Action}
	done, err := d.cfg.Revoke(r, o.Name, p)
	if err != nil {
		f.Issuer, f.ID, f.Reason = p.Revocation.Issuer, p.Revocation.ID, p.Reason
		if p.Action == Suspend {
			f.Until = p.Until
		}
		view := d.revokeView(o, f)
		view.Unconfirmed = err.Error() // a node applies a revocation before it makes it durable
		write(w, http.StatusUnprocessableEntity, "revoke.html", view)
		return
	}
	view := d.revokeView(o, f)
	view.Receipt, view.Result, view.Slowest = &done, resultOf(p, done), done.Window().Seconds()
	write(w, http.StatusOK, "revoke.html", view)
}

// refuse shows the error above the form, which keeps every field except the token.
func (d *Dashboard) refuse(w http.ResponseWriter, o Operator, f Form, err error) {
	view := d.revokeView(o, f)
	view.Failure = err.Error()
	write(w, http.StatusUnprocessableEntity, "revoke.html", view)
}

func formOf(r *http.Request) (Form, error) {
	if err := r.ParseForm(); err != nil {
		return Form{}, errors.New("the form is malformed, or is larger than 80 KiB")
	}
	get := func(name string) string { return strings.TrimSpace(r.PostForm.Get(name)) }
	f := Form{Token: userfile.Token(get("token")), Issuer: get("iss"), ID: get("id"), Reason: get("reason")}
	err := f.choose(get("scope"), get("until"))
	if err != nil {
		return f, err
	}
	if f.Ack, err = rescind.ParseAck(get("ack")); err != nil {
		return f, errors.New("choose how many nodes must acknowledge the revocation")
	}
	switch {
	case f.Token != "" && f.ID != "": // A token names its issuer, whatever the list of issuers shows.
		return f, errors.New("give a token or an identifier, not both")
	case f.Token == "" && f.ID == "" && f.Scope != rescind.ScopeIss:
		return f, errors.New("give a token, or an identifier")
	}
	return f, nil
}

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

func (d *Dashboard) checkPage(w http.ResponseWriter, _ *http.Request, o Operator) {
	write(w, http.StatusOK, "check.html", checkView{head: d.head("Check a token", o.Name)})
}

func (d *Dashboard) check(w http.ResponseWriter, r *http.Request, o Operator) {
	view := checkView{head: d.head("Check a token", o.Name)}
	raw := userfile.Token(r.PostFormValue("token"))
	if raw == "" {
		view.Failure = "paste a token"
		write(w, http.StatusUnprocessableEntity, "check.html", view)
		return
	}
	explain := d.cfg.Explain
	if r.PostFormValue("require_type") == "refresh" && d.cfg.ExplainRefresh != nil {
		explain, view.AsRefresh = d.cfg.ExplainRefresh, true
	}
	e := explain(raw)
	view.Explanation = &e
	view.Verdict, view.Class, view.Reason = verdictOf(e.Err)
	write(w, http.StatusOK, "check.html", view)
}

// verdictOf says what /v1/check answers, and why.
func verdictOf(err error) (verdict, class, reason string) {
	refusal, ok := errors.AsType[*token.Error](err)
	if ok {
		reason = refusal.Reason
	}
	switch token.Status(err) {
	case http.StatusOK:
		return "Accepted: 200",
			"alive", "the token's format, signature, claims and times are valid, and this node has no revocation " +
				"that covers it"
	case http.StatusServiceUnavailable:
		return "Cannot be checked right now: 503", "one-way", reason
	default:
		return "Rejected: 401", "silent", reason
	}
}
