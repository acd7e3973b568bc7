package rescind

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Scope names the claim that a revocation matches. Its number is part of the
// stored and transmitted form and never changes.
type Scope uint8

const (
	ScopeJTI      Scope = 1 // jti: one token
	ScopeSID      Scope = 2 // sid: one session, that is, one login and its refresh tokens
	ScopeSub      Scope = 3 // sub: all tokens of a subject
	ScopeClientID Scope = 4 // client_id, else azp: all tokens of an application
	ScopeKID      Scope = 5 // kid of the JOSE header: all tokens signed with a key
	ScopeIss      Scope = 6 // iss: all tokens of an issuer
)

// numScopes is one more than the largest Scope: the length of an array that
// is indexed by scope.
const numScopes = 7

var scopeNames = [numScopes]string{"", "jti", "sid", "sub", "client_id", "kid", "iss"}

// Scopes returns every scope in the order in which a check looks them up, with the most often revoked first.
func Scopes() [6]Scope {
	return [...]Scope{ScopeJTI, ScopeSID, ScopeSub, ScopeClientID, ScopeKID, ScopeIss}
}

// ParseScope returns the scope for a claim name, such as "jti". The name must match exactly.
func ParseScope(name string) (Scope, error) {
	for s, n := range scopeNames {
		if s > 0 && n == name {
			return Scope(s), nil
		}
	}
	return 0, &InvalidError{
		Field: "scope", Problem: fmt.Sprintf("%.40q is not a scope; use jti, sid, sub, client_id, kid or iss", name),
	}
}

// Valid reports whether s is one of the declared scopes.
func (s Scope) Valid() bool { return s > 0 && s < numScopes }

// String returns the name of the claim, or "scope(n)" for an undeclared scope.
func (s Scope) String() string {
	if !s.Valid() {
		return fmt.Sprintf("scope(%d)", uint8(s))
	}
	return scopeNames[s]
}

// coversEver reports whether IssuedBefore defaults to Ever for this scope. Subjects and issuers get new, valid
// tokens after "log out everywhere". A revoked token, session, application or key is never used again.
func (s Scope) coversEver() bool { return s != ScopeSub && s != ScopeIss }

// Key identifies the target of a revocation. Identifiers are compared byte for byte and never normalised. They are
// scoped by issuer, because two issuers may use the same jti or sub.
type Key struct {
	Scope  Scope
	Issuer string
	ID     string // the claim's value; for ScopeIss, empty or equal to Issuer
}

// Validate returns an [*InvalidError] for the first invalid field of k, or nil.
func (k Key) Validate() error {
	if !k.Scope.Valid() {
		return &InvalidError{Field: "scope", Problem: "must be jti, sid, sub, client_id, kid or iss"}
	}
	if err := validIdentifier("iss", k.Issuer); err != nil {
		return err
	}
	if k.Scope == ScopeIss {
		if k.ID != "" && k.ID != k.Issuer {
			return &InvalidError{Field: "id", Problem: "must be omitted or equal to iss when the scope is iss"}
		}
		return nil
	}
	if strings.Contains(k.ID, "rsn_") && sessionRefreshToken.MatchString(k.ID) {
		return &InvalidError{Field: "id", Problem: "is a refresh token, so revoking it would end nothing; give the " +
			"session's ID, which is the claim sid of its access tokens, or send the token to the application's logout route"}
	}
	return validIdentifier("id", k.ID)
}

// sessionRefreshToken matches a refresh token of package sessions, also within a cookie, a header or quotes.
var sessionRefreshToken = regexp.MustCompile(`(^|[^\w-])rsn_[\w-]{72}($|[^\w-])`)

func validIdentifier(field, s string) error {
	switch {
	case s == "":
		return &InvalidError{Field: field, Problem: "must not be empty"}
	case len(s) > MaxIDLen:
		return &InvalidError{Field: field, Problem: fmt.Sprintf("has %d bytes; at most %d are allowed", len(s), MaxIDLen)}
	case !utf8.ValidString(s):
		return &InvalidError{Field: field, Problem: "is not valid UTF-8"}
	case strings.HasPrefix(s, DerivedIDPrefix) && field == "id":
		return nil
	case strings.IndexByte(s, 0) >= 0:
		return &InvalidError{Field: field, Problem: "contains a NUL character"}
	}
	return nil
}

// DerivedIDPrefix starts the ID of a token that has no jti. The rest of the ID is a digest of the token's signing
// input. A real jti cannot collide with such an ID, because claims that contain NUL are rejected.
const DerivedIDPrefix = "\x00sha256:"

// Warnings returns sentences that explain why k may match no token, such as an invisible character in the issuer or
// the identifier. It examines only the text of k. The sentences never contain the identifier.
func (k Key) Warnings() []string {
	var warnings []string
	if flaw := invisibleFlaw(k.Issuer); flaw != "" {
		warnings = append(warnings, "The issuer "+flaw+". It is compared byte for byte, so it may match no token.")
	}
	if k.Scope == ScopeIss || strings.HasPrefix(k.ID, DerivedIDPrefix) {
		return warnings
	}
	if flaw := invisibleFlaw(k.ID); flaw != "" {
		warnings = append(warnings, "The identifier "+flaw+". It is compared byte for byte, so it may match no token.")
	}
	return warnings
}

var characterNames = map[rune]string{
	'\r': "a carriage return", '\n': "a line feed", '\t': "a tab", '\uFEFF': "a byte order mark",
}

// invisibleFlaw describes the first character of s that a person would overlook, or returns "".
func invisibleFlaw(s string) string {
	for _, r := range s {
		if r >= ' ' && r <= '~' {
			continue
		}
		if name, ok := characterNames[r]; ok {
			return "contains " + name
		}
		if unicode.IsControl(r) {
			return fmt.Sprintf("contains the control character %U", r)
		}
		if unicode.Is(unicode.Cf, r) {
			return fmt.Sprintf("contains the invisible character %U", r)
		}
	}
	if s != strings.TrimSpace(s) {
		return "starts or ends with a space"
	}
	return ""
}
