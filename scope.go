package rescind

import "fmt"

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
