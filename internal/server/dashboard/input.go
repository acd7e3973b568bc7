package dashboard

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rescind"
	"rescind/internal/base/duration"
	"rescind/internal/base/misprint"
	"rescind/internal/base/userfile"
)

// Action is what a Form does with a subject instead of logging it out. The zero value revokes.
type Action string

// These are the actions. Their values are the values that the HTML form submits.
const (
	Suspend   Action = "suspend"
	Reinstate Action = "reinstate"
)

// choice is one line of "What to do". Claim names the claim that holds the identifier.
type choice struct{ Value, Name, Claim string }

var choices = []choice{
	{Value: "sub", Name: "Log this user out on every device", Claim: "sub"},
	{Value: string(Suspend), Name: "Suspend this user: reject new tokens too", Claim: "sub"},
	{Value: string(Reinstate), Name: "Reinstate this user: lift a suspension", Claim: "sub"},
	{Value: "sid", Name: "End one session: log out one device", Claim: "sid"},
	{Value: "jti", Name: "Reject one token", Claim: "jti"},
	{Value: "client_id", Name: "Reject all tokens of one application", Claim: "client_id or azp"},
	{Value: "kid", Name: "Reject all tokens signed with one key", Claim: "kid"},
	{Value: "iss", Name: "Log out all users of the issuer", Claim: "iss"},
}

// input is the revocation form as an operator has filled it in, without the token.
type input struct {
	Choice, Issuer, ID, Ack, Reason, Until string
	HadToken                               bool
}

var errUnreadableForm = errors.New("the form is malformed, or is larger than 80 KiB")

// field returns a field of the submitted form. The result is a copy, because a part of the request's body would keep
// all of it in memory, with the token.
func field(r *http.Request, name string) string {
	return strings.Clone(strings.TrimSpace(r.PostForm.Get(name)))
}

// repeatable returns a field that a page may show again. That is "" if the field has a token, which no page repeats.
func (d *Dashboard) repeatable(r *http.Request, name string) string {
	if text := field(r, name); !misprint.HasToken(text) && !d.cfg.HasAdminToken(text) {
		return text
	}
	return ""
}

// refuseAdminToken returns an error if one of the named fields contains an admin token.
func (d *Dashboard) refuseAdminToken(r *http.Request, names ...string) error {
	for _, name := range names {
		if d.cfg.HasAdminToken(field(r, name)) {
			return fmt.Errorf("%s contains an admin token, which must stay secret; enter it again without the token",
				fieldNames[name])
		}
	}
	return nil
}

// readForm returns what was typed into the revocation form, even if it is invalid, and what it means.
func (d *Dashboard) readForm(r *http.Request) (input, Form, error) {
	if err := r.ParseForm(); err != nil {
		return input{}, Form{}, errUnreadableForm
	}
	raw := userfile.Token(field(r, "token"))
	in := input{
		Choice: d.repeatable(r, "scope"), Issuer: d.repeatable(r, "iss"), ID: d.repeatable(r, "id"),
		Ack: d.repeatable(r, "ack"), Reason: d.repeatable(r, "reason"), Until: d.repeatable(r, "until"),
		HadToken: raw != "",
	}
	if err := d.refuseAdminToken(r, "id", "iss", "reason", "until"); err != nil {
		return in, Form{}, err
	}
	if misprint.HasToken(field(r, "id")) || misprint.HasToken(field(r, "iss")) {
		in.HadToken = true
		return in, Form{}, errors.New("that is a token and not an identifier; paste it into the field for a token")
	}

	f := Form{Token: raw, Issuer: in.Issuer, ID: in.ID, Reason: field(r, "reason")}
	err := f.choose(in.Choice, field(r, "until"))
	if err != nil {
		return in, f, err
	}
	if f.Ack, err = rescind.ParseAck(field(r, "ack")); err != nil {
		return in, f, errors.New("choose how many nodes must acknowledge the revocation")
	}
	switch {
	case f.Token != "" && f.ID != "": // A token names its issuer, whatever the list of issuers shows.
		return in, f, errors.New("give a token or an identifier, not both")
	case f.Token == "" && f.ID == "" && f.Scope != rescind.ScopeIss:
		return in, f, errors.New("give a token, or an identifier")
	case f.Scope == rescind.ScopeIss && f.Issuer != "" && f.ID != "" && f.ID != f.Issuer:
		return in, f, errors.New("logging out all users of the issuer takes no identifier; clear that field")
	}
	return in, f, nil
}

// choose sets what f does from the form's choice and its field until.
func (f *Form) choose(choice, until string) (err error) {
	if action := Action(choice); action == Suspend || action == Reinstate {
		f.Scope, f.Action = rescind.ScopeSub, action
	} else if f.Scope, err = rescind.ParseScope(choice); err != nil {
		return errors.New("choose what to do")
	}
	if until == "" {
		return nil
	}
	if f.Action != Suspend {
		return errors.New("only a suspension can have an end; clear that field")
	}
	now := time.Now()
	if f.Until = parseUntil(until, now); !f.Until.After(now) || f.Until.Sub(now) > rescind.MaxSuspension {
		return errors.New("give the end of the suspension as a duration such as 3d, or as a date and time in UTC " +
			"such as " + now.UTC().AddDate(0, 0, 3).Format(untilLayout) + ", within the next " + longestSuspension)
	}
	return nil
}

const untilLayout = "2006-01-02 15:04"

var longestSuspension = fmt.Sprintf("%d days", rescind.MaxSuspension/(24*time.Hour))

// parseUntil reads a duration from now, or a time that is in UTC unless it has an offset. It returns the zero time for
// anything else.
func parseUntil(text string, now time.Time) time.Time {
	if d, err := duration.Parse(text); err == nil {
		return now.Add(d).UTC()
	}
	text = strings.TrimSuffix(strings.TrimSuffix(text, "."), " UTC") // A receipt's sentence ends like this.
	for _, layout := range []string{untilLayout, "2006-01-02T15:04", time.DateTime, "2006-01-02T15:04:05", time.RFC3339} {
		if t, err := time.Parse(layout, text); err == nil {
			return t.UTC()
		}
	}
	return time.Time{}
}
