package revoke

import (
	"net/http"

	"rescind"
	"rescind/internal/logout"
)

// withheldReason stands in the audit log for a client's reason that contains an admin token.
const withheldReason = "(withheld, because it contains an admin token)"

// Reason returns what the audit log may show of the reason that the sender of r has given, or the error that refuses
// the request. Every entrance that takes a reason calls it before it stores anything.
//
// Only an administrator is refused for an admin token. Any other caller could test guesses by that answer, so its
// request goes on without the reason.
func (v *Revoker) Reason(r *http.Request, given string) (string, error) {
	if err := logout.CheckReason(given); err != nil {
		return "", err
	}
	switch {
	case !v.Access.HasAdminToken(given):
		return given, nil
	case rescind.ByAdministrator(r.Context()):
		return "", errAdminToken("reason")
	}
	return withheldReason, nil
}

// CheckName returns an error if an administrator has put an admin token into the named field. Answers, log lines or
// security events may repeat such a field.
func (v *Revoker) CheckName(r *http.Request, field, name string) error {
	if rescind.ByAdministrator(r.Context()) && v.Access.HasAdminToken(name) {
		return errAdminToken(field)
	}
	return nil
}

func errAdminToken(field string) error {
	return &rescind.InvalidError{
		Field: field, Problem: "contains an admin token, which must stay secret; remove the token from it",
	}
}
