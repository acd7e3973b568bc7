package blacklist

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// errValidTokens marks a table that lists valid tokens. Importing it would log every user out, and cannot be undone.
var errValidTokens = errors.New("the table seems to list valid tokens")

// validTables describes the tables of valid tokens by columns that each has, as plainName spells them.
var validTables = []struct{ columns, advice string }{
	{"jti token createdat expiresat userid", outstandingAdvice},
	{"jti token createdat expiresat user", outstandingAdvice},
	{"jti aud exp", "it has the columns of devise-jwt's allowlist, from which a logout deletes the token. Only a " +
		"denylist can be imported: select jti, exp from jwt_denylist. Without one, keep checking the allowlist until " +
		"the older tokens have expired"},
	{"jti encryptedpassword", "it is a table of users, in which devise-jwt keeps the jti that is still valid. Keep " +
		"checking that column until the older tokens have expired"},
}

const outstandingAdvice = "it has the columns of simplejwt's token_blacklist_outstandingtoken. Export the blacklist " +
	"with: select o.jti, o.expires_at from token_blacklist_outstandingtoken o join token_blacklist_blacklistedtoken b " +
	"on b.token_id = o.id"

// stateColumns are the names of columns that say whether a token is valid. The import cannot interpret their values.
var stateColumns = strings.Fields("active isactive valid isvalid enabled isenabled status state")

// refuseValidTokens returns an error if the header is that of a table with valid tokens, and no column says which
// rows are revoked.
func (c *columns) refuseValidTokens(header []string, opts *Options) error {
	if opts.Insist || c.revoked > 0 || c.revokedAt > 0 || !namesTokens(c.scopeName) {
		return nil
	}
	refuse := func(advice string) error {
		return fmt.Errorf("%w: %s. If every row is revoked, pass --insist", errValidTokens, advice)
	}
	names := make([]string, len(header))
	for i, name := range header {
		names[i] = plainName(name)
	}
	lacks := func(name string) bool { return !slices.Contains(names, name) }
	for _, table := range validTables {
		if !slices.ContainsFunc(strings.Fields(table.columns), lacks) {
			return refuse(table.advice)
		}
	}
	if i := slices.IndexFunc(names, func(name string) bool { return slices.Contains(stateColumns, name) }); i >= 0 {
		return refuse("it has the column " + nameOf(header, i+1) + ". Export only the revoked rows, without that column")
	}
	return nil
}

// namesTokens reports whether scope is that of tokens or sessions, whose identifiers are random.
func namesTokens(scope string) bool { return scope == "" || scope == "jti" || scope == "sid" }
