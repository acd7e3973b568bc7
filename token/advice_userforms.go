package token

// This file classifies the IDs of users by their form, such as a number or an email address. If all tokens name their
// users by numbers, an operator who revokes "alice" in place of 7 revokes nothing, and should get a warning.

import "strings"

// userForms has the fact of each form, and its name in warnings.
var userForms = []struct {
	fact facts
	name string
}{
	{fact: numericUser, name: "a number"},
	{fact: uuidUser, name: "a UUID"},
	{fact: emailUser, name: "an email address"},
	{fact: otherUser, name: "a name or other text"},
}

const anyUserForm = numericUser | uuidUser | emailUser | otherUser

// formOf classifies a subject of t. It does not allocate.
func (t *trusted) formOf(subject string) facts {
	switch user := t.withoutPrefix(subject); {
	case !strings.ContainsFunc(user, func(r rune) bool { return r < '0' || r > '9' }):
		return numericUser
	case len(user) == 36 && strings.Count(user, "-") == 4 && strings.TrimLeft(user, "-0123456789abcdefABCDEF") == "":
		return uuidUser
	case strings.Contains(user, "@"):
		return emailUser
	}
	return otherUser
}

// describeForms names the forms of users among the facts f.
func describeForms(f facts) string {
	var parts []string
	for _, form := range userForms {
		if f.has(form.fact) {
			parts = append(parts, form.name)
		}
	}
	return strings.Join(parts, " or ")
}

// userForms returns the forms of all subjects under which a check looks up a, an access or refresh token.
func (a *signedToken) userForms() (forms facts) {
	if a.Token.Subject != "" {
		forms = a.issuer.formOf(a.Token.Subject)
	}
	if a.names == nil {
		return forms
	}

	for i := range a.names.ids {
		if subject := a.names.ids[i].Subject; subject != "" && subject != a.Token.Subject {
			forms |= a.issuer.formOf(subject)
		}
	}
	return forms
}

// hasOnlyOtherForms reports whether the tokens of t have had subjects, and none had the form of this one.
func (t *trusted) hasOnlyOtherForms(known facts, subject string) bool {
	return known&anyUserForm != 0 && !known.has(t.formOf(subject))
}
