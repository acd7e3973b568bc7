package propagation

import (
	"fmt"
	"strconv"
	"strings"

	"rescind"
	"rescind/bench/internal/measure"
)

// ScopeMix lists the scopes by which tokens are revoked, each repeated according to its weight. An empty mix revokes by
// jti.
type ScopeMix []rescind.Scope

// mixable are the scopes that name a token or its user. Revoking a client or a
// key would end every token of the bench at once.
var mixable = map[string]rescind.Scope{"jti": rescind.ScopeJTI, "sid": rescind.ScopeSID, "sub": rescind.ScopeSub}

// ParseScopeMix reads "jti=8,sid=1,sub=1".
func ParseScopeMix(text string) (m ScopeMix, err error) {
	for part := range strings.SplitSeq(text, ",") {
		name, weight, _ := strings.Cut(part, "=")
		scope, known := mixable[name]
		n, err := strconv.Atoi(weight)
		weightValid := err == nil && n >= 0 && n <= 1000
		if !known || !weightValid {
			return nil, fmt.Errorf("scopes: %q is not one of jti, sid and sub with a weight up to 1000, as in jti=8",
				part)
		}
		for range n {
			m = append(m, scope)
		}
	}
	if len(m) == 0 {
		return nil, fmt.Errorf("scopes: the weights of %q are all 0", text)
	}
	return m, nil
}

// Key returns the key that revokes the i-th token. Its scope is a pseudo-random pick from the mix.
func (m ScopeMix) Key(i int, t rescind.Token) rescind.Key {
	scope := rescind.ScopeJTI
	if len(m) > 0 {
		scope = m[measure.Scramble(uint64(i))%uint64(len(m))]
	}
	k := rescind.Key{Scope: scope, Issuer: t.Issuer, ID: t.ID}
	switch scope {
	case rescind.ScopeSID:
		k.ID = t.Session
	case rescind.ScopeSub:
		k.ID = t.Subject
	}
	return k
}
