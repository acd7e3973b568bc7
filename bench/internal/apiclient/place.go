package apiclient

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The kinds of place. Only an answer has the first three.
const (
	inBody   = "body"
	inJSON   = "json"
	inHTML   = "html"
	inHeader = "header"
	inCookie = "cookie"
)

// place is where a request or an answer carries a value. The zero value is no place.
type place struct{ kind, name string }

var bearer = place{kind: inHeader, name: "Authorization"}

// parsePlace reads "kind:name" with one of the given kinds. An empty text is the zero place.
func parsePlace(flag, text string, kinds ...string) (place, error) {
	if text == "" {
		return place{}, nil
	}
	kind, name, _ := strings.Cut(text, ":")
	p := place{kind: strings.ToLower(kind), name: strings.TrimSpace(name)}

	isNameValid := p.name != ""
	switch p.kind {
	case inHeader:
		isNameValid = nameForm.MatchString(p.name)
	case inCookie:
		isNameValid = isOneWord(p.name) && !strings.ContainsAny(p.name, "=;")
	}
	if !slices.Contains(kinds, p.kind) || !isNameValid {
		return place{}, fmt.Errorf("--%s: give %s:NAME", flag, strings.Join(kinds, ":NAME or "))
	}
	if p.kind == inHeader {
		p.name = http.CanonicalHeaderKey(p.name)
	}
	return p, nil
}

// longWord matches a word that may be random, if it also has a digit.
var longWord = regexp.MustCompile(`[A-Za-z0-9+/=-]{16,}`)

// String returns the place as a flag takes it. The API has chosen the name, so String escapes it, and hides one that
// may itself be a token, or the echo of a request's body.
func (p place) String() string {
	const longestName = 80
	hasDigit := func(word string) bool { return strings.ContainsAny(word, "0123456789") }
	hasRandomKey := p.kind == inJSON && slices.ContainsFunc(longWord.FindAllString(p.name, -1), hasDigit)
	mayBeEcho := strings.ContainsAny(p.name, `"'{=`) // An API that reads JSON as a form takes all of it for one name.
	switch {
	case p.kind == inBody:
		return "the body"
	case p.name == "":
		return p.kind
	case len(p.name) > longestName || strings.Contains(p.name, "eyJ") || hasRandomKey || mayBeEcho:
		return p.kind + ":" + hidden
	}
	return p.kind + ":" + strings.Trim(strconv.Quote(p.name), `"`)
}
