package blacklist

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// role is what a column holds. The roles of identifiers are spelled like their scopes.
type role string

const (
	roleJTI       role = "jti"
	roleSID       role = "sid"
	roleSub       role = "sub"
	roleClientID  role = "client_id"
	roleKID       role = "kid"
	roleToken     role = "token"
	roleTokenID   role = "token_id" // a jti, or the key of another table
	roleID        role = "id"       // an identifier of any scope, or the table's primary key
	roleHash      role = "hash"
	roleScope     role = "scope"
	roleIssuer    role = "iss"
	roleExpires   role = "expires_at"
	roleCutoff    role = "issued_before"
	roleReason    role = "reason"
	roleRevoked   role = "revoked"
	roleRevokedAt role = "revoked_at"
	roleOther     role = "other" // a known column that the import ignores
)

// roles has the role of each known column name, as plainName spells it.
var roles = func() map[string]role {
	all := make(map[string]role)
	for r, names := range map[role]string{ // #nosec G101 -- names of columns
		roleJTI:      "jti jtis jwtid tokenjti jwtjti accessjti refreshjti accesstokenjti refreshtokenjti",
		roleSID:      "sid sessionid",
		roleSub:      "sub subject userid",
		roleClientID: "clientid",
		roleKID:      "kid keyid",
		roleToken:    "token tokens jwt jwttoken accesstoken refreshtoken tokenvalue blacklistedtoken revokedtoken",
		roleTokenID:  "tokenid",
		roleID:       "id ids identifier key",
		roleHash:     "hash tokenhash jtihash hashedtoken digest tokendigest sha256",
		roleScope:    "scope",
		roleIssuer:   "iss issuer",
		roleExpires: "exp expires expiresat expireat expiredat expireson expiry expiryat expirydate expirytime " +
			"expiration expirationdate expirationtime expiretime expiredate expiresutc validuntil",
		roleCutoff:    "issuedbefore",
		roleReason:    "reason",
		roleRevoked:   "revoked isrevoked blacklisted isblacklisted",
		roleRevokedAt: "revokedat revokedon revokeddate revocationdate blacklistedat blacklistedon invalidatedat",
		roleOther:     "createdat updatedat ttl",
	} {
		for name := range strings.FieldsSeq(names) {
			all[name] = r
		}
	}
	return all
}()

// plainName returns a column's name without its table, letter case and punctuation.
func plainName(name string) string {
	return strings.Map(func(c rune) rune {
		if !unicode.IsLetter(c) && !unicode.IsDigit(c) {
			return -1
		}
		return unicode.ToLower(c)
	}, name[strings.LastIndexByte(strings.TrimRight(name, "."), '.')+1:])
}

// columnName matches a field that can be the name of a column, and is safe to print.
var columnName = regexp.MustCompile(`^[#'"` + "`" + `\[ ]*[\pL_][\pL\d_. -]{0,40}[\]'"` + "`" + `]?$`)

func roleOf(name string) role {
	if !columnName.MatchString(name) {
		return ""
	}
	return roles[plainName(name)]
}

func isNamed(field, name string) bool {
	return name != "" && !isDigits(name) && plainName(field) == plainName(name)
}

// columns are the positions of a row's fields, from 1. Zero means that the table has no such column.
type columns struct {
	id, scope, issuer, expires, cutoff, reason, revoked, revokedAt int

	scopeName string // for rows without a scope of their own; "" if nobody has named one
	tokens    bool   // the id column is expected to hold whole tokens
	mayBeKey  bool   // a number in the id column is probably a key of the database
}

// positionalColumns returns the columns of a table without a header.
func positionalColumns(width int, opts *Options) (c columns, err error) {
	c = columns{id: 1, scopeName: opts.Scope}
	unnamed := make([]string, width)
	if opts.IDColumn != "" {
		c.id, err = findColumn(unnamed, "--id-column", opts.IDColumn)
	}
	if opts.ExpiresColumn != "" && err == nil {
		c.expires, err = findColumn(unnamed, "--expires-column", opts.ExpiresColumn)
	}
	return c, err
}

// findColumn returns the position of the column that the user has chosen with flag.
func findColumn(header []string, flag, choice string) (int, error) {
	if i := slices.IndexFunc(header, func(name string) bool { return isNamed(name, choice) }); i >= 0 {
		return i + 1, nil
	}
	if position, err := strconv.Atoi(choice); err == nil && position >= 1 && position <= len(header) {
		return position, nil
	}
	return 0, fmt.Errorf("%s %q matches no column; the columns are %s", flag, choice, listColumns(header))
}

func listColumns(header []string) string {
	names := make([]string, min(len(header), 20))
	for i := range names {
		names[i] = nameOf(header, i+1)
	}
	return strings.Join(names, ", ")
}

// nameOf returns the name of a column for a message, or its position if the name does not look like one. The
// supposed header may be a row of data, whose tokens must not be printed.
func nameOf(header []string, position int) string {
	if position <= len(header) && columnName.MatchString(header[position-1]) {
		return header[position-1]
	}
	return strconv.Itoa(position)
}

// positions lists the columns of each role.
type positions map[role][]int

func (p positions) first(r role) int {
	if len(p[r]) == 0 {
		return 0
	}
	return p[r][0]
}

// chooseColumns returns the columns of a table with a header.
func chooseColumns(header []string, opts *Options) (c columns, err error) {
	at := make(positions)
	for i, name := range header {
		at[roleOf(name)] = append(at[roleOf(name)], i+1)
	}
	c = columns{
		issuer: at.first(roleIssuer), expires: at.first(roleExpires), cutoff: at.first(roleCutoff),
		reason: at.first(roleReason), revoked: at.first(roleRevoked), revokedAt: at.first(roleRevokedAt),
		scopeName: opts.Scope,
	}
	if opts.IDColumn != "" {
		c.id, err = findColumn(header, "--id-column", opts.IDColumn)
	} else {
		c.id, err = guessIDColumn(header, at, role(opts.Scope))
	}
	if err != nil {
		return c, err
	}
	c.takeScopeFrom(roleOf(header[c.id-1]), at, opts)
	if err := c.refuseValidTokens(header, opts); err != nil {
		return c, err
	}
	if opts.ExpiresColumn != "" {
		c.expires, err = findColumn(header, "--expires-column", opts.ExpiresColumn)
	} else if len(at[roleExpires]) > 1 {
		err = fmt.Errorf("several of the columns %s may be the expiry; choose one with --expires-column",
			listColumns(header))
	}
	return c, err
}

// takeScopeFrom decides where the scope of a row comes from, given the role of the id column.
func (c *columns) takeScopeFrom(r role, at positions, opts *Options) {
	guessed := opts.IDColumn == ""
	switch r {
	case roleJTI, roleSID, roleSub, roleClientID, roleKID:
		// The column's name gives the scope. If the table also has a column named scope, that holds OAuth scopes.
		if guessed || c.scopeName == "" {
			c.scopeName = string(r)
		}
	case roleToken:
		c.tokens = guessed || c.scopeName == ""
	case roleTokenID:
		c.scopeName, c.mayBeKey = cmp.Or(c.scopeName, "jti"), guessed
	default:
		c.scope = at.first(roleScope)
		c.mayBeKey = guessed && c.scope == 0 && (c.scopeName == "jti" || c.scopeName == "sid")
	}
}

// guessIDColumn returns the column with the identifier. It prefers the narrowest scope, because a blacklist of tokens
// often names their users too, and a logout cannot be undone.
func guessIDColumn(header []string, at positions, scope role) (int, error) {
	preferred := []role{roleJTI, roleToken, roleTokenID, roleSID}
	i := slices.IndexFunc(preferred, func(r role) bool { return len(at[r]) > 0 })
	unknownToken := len(at[roleHash]) > 0 || slices.ContainsFunc(header, isAboutTokens)
	var found []int
	switch {
	case scope != "" && scope != roleJTI && len(at[scope]) > 0:
		found = at[scope]
		if i >= 0 && preferred[i] != scope {
			found = slices.Concat(found, at[preferred[i]])
		}
	case scope == roleSID && len(at[roleToken]) > 0: // A token names its session, and a jti does not.
		found = at[roleToken]
	case i >= 0:
		found = at[preferred[i]]
	case len(at[roleHash]) > 0:
		return 0, errors.New("the table has hashes, and a hash cannot be revoked; export the jti or the whole token, " +
			"or choose another column with --id-column")
	case unknownToken, mayBePrimaryKey(header, at, scope):
	case len(at[roleID]) > 0:
		found = at[roleID]
	case scope == "" && isListOfBroadScope(header, at):
		found = slices.Concat(at[roleSub], at[roleClientID], at[roleKID])
	}
	if len(found) != 1 {
		return 0, fmt.Errorf("it is not clear which of the columns %s has the identifier; choose one with --id-column",
			listColumns(header))
	}
	return found[0], nil
}

// mayBePrimaryKey reports whether a column named id may be the table's own key, while an unknown column identifies
// the token. A key that is a UUID looks like a jti, so the rows would not reveal the mistake.
func mayBePrimaryKey(header []string, at positions, scope role) bool {
	listsTokens := len(at[roleScope]) == 0 && (scope == "" || scope == roleJTI || scope == roleSID)
	namedID := len(at[roleID]) > 0 && plainName(header[at.first(roleID)-1]) == "id"
	return listsTokens && namedID && hasUnknownColumn(header, at)
}

func hasUnknownColumn(header []string, at positions) bool {
	return slices.ContainsFunc(at[""], func(position int) bool { return header[position-1] != "" })
}

// isListOfBroadScope reports whether the table lists users, clients or keys. A table with such a column may instead
// list tokens, which an unknown column identifies.
func isListOfBroadScope(header []string, at positions) bool {
	return !hasUnknownColumn(header, at) || len(at[roleCutoff]) > 0 || plainName(header[0]) == "sub"
}

// isAboutTokens reports whether an unknown column may hold the real identifier.
func isAboutTokens(name string) bool {
	plain := plainName(name)
	return roleOf(name) == "" && (strings.HasSuffix(plain, "token") || strings.Contains(plain, "jti") ||
		strings.HasSuffix(plain, "jwt") || strings.HasSuffix(plain, "hash"))
}

// describe returns the notes that tell the user how the columns are read.
func (c *columns) describe(header []string) []string {
	note := "reading each line as "
	if len(header) > 0 || c.id > 1 || c.expires > 0 {
		note = "reading column " + nameOf(header, c.id) + " as "
	}
	switch {
	case c.tokens && c.scopeName == "sid":
		return []string{note + "a whole token, and ending its session"}
	case c.tokens:
		return []string{note + "a whole token, and ending only that token (--scope sid ends its session)"}
	case c.scope > 0:
		note += "an identifier of the scope in column " + nameOf(header, c.scope)
	case c.scopeName == "":
		note += "a whole token or a jti (--scope chooses another scope)"
	default:
		note += "a " + c.scopeName
	}
	if c.expires > 0 {
		note += ", and column " + nameOf(header, c.expires) + " as its expiry"
	} else if len(header) > 1 {
		note += "; no column is the expiry, so the revocations last for tokens.max-lifetime (see --expires-column)"
	}
	if c.scopeName == "sub" && c.cutoff == 0 {
		return []string{note, "no column is named issued_before, so each user is logged out everywhere as of now"}
	}
	return []string{note}
}
