package token

import (
	"fmt"
	"strings"
)

// userForm is a set of the ways in which applications name their users. An operator who knows a user by another kind
// of name than the tokens have, such as alice for user 7, revokes nothing.
type userForm uint32

const (
	numericUser userForm = 1 << iota
	uuidUser
	emailUser
	otherUser
)

var userFormNames = []string{"a number", "a UUID", "an email address", "a name or other text"}

// formOf classifies a subject without its prefix. It does not allocate.
func formOf(user string) userForm {
	switch {
	case strings.Trim(user, "0123456789") == "":
		return numericUser
	case len(user) == 36 && strings.Count(user, "-") == 4 && strings.Trim(user, "-0123456789abcdefABCDEF") == "":
		return uuidUser
	case strings.Contains(user, "@"):
		return emailUser
	}
	return otherUser
}

func (f userForm) String() string {
	var parts []string
	for i, name := range userFormNames {
		if f&(1<<i) != 0 {
			parts = append(parts, name)
		}
	}
	return strings.Join(parts, " or ")
}

// noteUserForms records the form of each subject under which a, an access or refresh token, is looked up.
func (t *trusted) noteUserForms(a *signedToken) {
	var forms userForm
	add := func(subject string) {
		if subject != "" {
			forms |= formOf(t.withoutPrefix(subject))
		}
	}
	add(a.Token.Subject)
	if a.names != nil {
		for i := range a.names.ids {
			add(a.names.ids[i].Subject)
		}
	}
	if forms&^userForm(t.seen.userForms.Load()) != 0 {
		t.seen.userForms.Or(uint32(forms))
	}
}

// userFormWarnings returns a warning if no token of t has named its user in the way that subject does.
func (t *trusted) userFormWarnings(subject string) []string {
	known, given := userForm(t.seen.userForms.Load()), formOf(t.withoutPrefix(subject))
	if known == 0 || known&given != 0 {
		return nil
	}
	claim := "sub"
	if t.SubjectClaim != "" {
		claim = t.SubjectClaim
	}
	return []string{fmt.Sprintf("Every token of %q that this node has seen names its user by %v, but this subject is "+
		"%v, so it may be no user. Give the value of the claim %s.", t.Issuer, known, given, claim)}
}
