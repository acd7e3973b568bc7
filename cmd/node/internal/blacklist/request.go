package blacklist

import (
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"strings"
	"time"
	"unicode/utf8"

	"rescind"
	"rescind/internal/logout"
)

// request returns the revocation that a row of fields asks for.
func (c *columns) request(fields []string, opts *Options) ([]byte, error) {
	field := func(position int) string {
		if position == 0 || position > len(fields) || isNull(fields[position-1]) {
			return ""
		}
		return fields[position-1]
	}
	if err := c.checkRevoked(field(c.revoked), field(c.revokedAt)); err != nil {
		return nil, err
	}
	scope := cmp.Or(strings.ToLower(field(c.scope)), c.scopeName)
	issuer := cmp.Or(field(c.issuer), opts.Issuer)
	id, isToken, err := cleanIdentifier(field(c.id), opts)
	if err != nil {
		return nil, err
	}
	body := make(object, 0, 128+len(id)).text("reason", shortened(field(c.reason)))
	switch {
	case isToken && !namesTokens(scope):
		return nil, errors.New("the row has a whole token, but its scope is not jti or sid; give the value of that claim")
	case isToken && scope == "sid":
		return body.text("scope", scope).text("token", id).close()
	case isToken:
		return body.text("token", id).close()
	case id == "" && scope != "iss":
		return nil, errors.New("the row has no identifier")
	case c.lacksCutoff(scope, field(c.cutoff)):
		return nil, errors.New("issued_before is empty, which would log the user out as of now; export only users " +
			"who have logged out")
	}
	if err := c.checkIdentifier(id, scope, opts); err != nil {
		return nil, err
	}
	if !utf8.ValidString(issuer) {
		return nil, errEncoding
	}
	body = body.text("scope", cmp.Or(scope, "jti")).text("id", id).text("iss", issuer)
	if body, err = body.time(expiry, field(c.expires), opts.Zone); err != nil {
		return nil, err
	}
	if body, err = body.time(cutoff, field(c.cutoff), opts.Zone); err != nil {
		return nil, err
	}
	return body.close()
}

// checkRevoked returns an error unless the row's own columns, if it has them, confirm that its token is revoked. A
// table of all issued tokens lists valid ones too, and a revocation cannot be undone.
func (c *columns) checkRevoked(flag, at string) error {
	switch strings.ToLower(unwrap(flag)) {
	case "f", "false", "0", "0.0", "n", "no", `\0`, "\x00": // mysql prints a BIT column as a byte.
		return ErrNotRevoked
	case "t", "true", "1", "1.0", "y", "yes", "\x01":
		return nil
	case "":
		if c.revoked == 0 && c.revokedAt == 0 || at != "" {
			return nil
		}
		return errors.New("the column revoked or revoked_at is empty, so the token may be valid; export only " +
			"revoked tokens, without that column")
	}
	if t, err := cutoff.parse(flag, time.UTC); err != nil || t.IsZero() {
		return errors.New("the column revoked is not true, false or a time; export only revoked tokens, without " +
			"that column")
	}
	return nil
}

// lacksCutoff reports whether a row of a table of users has no time of logout, although the table has such a column.
func (c *columns) lacksCutoff(scope, value string) bool {
	return scope == "sub" && c.scope == 0 && c.cutoff > 0 && value == ""
}

// checkIdentifier returns an error if id is damaged, or does not fit its column or scope.
func (c *columns) checkIdentifier(id, scope string, opts *Options) error {
	if scope != "" {
		if _, err := rescind.ParseScope(strings.ToValidUTF8(scope, "?")); err != nil {
			return errors.New("scope must be jti, sid, sub, client_id, kid or iss")
		}
	}
	if err := findDamage(id); err != nil {
		return err
	}
	switch {
	case c.tokens:
		return errors.New("the token column holds no JWT; if it holds the jti, pass --id-column with " +
			"--scope jti. A hash of a token cannot be revoked")
	case c.mayBeKey && isDigits(id):
		return errors.New("the identifier is a number, probably a key of the database and no token's claim; export " +
			"the jti (with simplejwt, join token_blacklist_outstandingtoken), or confirm the column with --id-column")
	case scope == "" && (isDigits(id) || strings.Contains(id, "@")):
		return errors.New("the identifier looks like a user or a row number; say what it is with --scope sub or " +
			"--scope jti, or choose another column with --id-column")
	case strings.Contains(id, " ") && namesTokens(scope):
		return errors.New("the identifier contains a blank; remove titles and totals, or write the row as NDJSON")
	case scope == "iss":
		return nil
	}
	return findKeyPrefix(id, scope, opts)
}

// shortened cuts reason to the node's limit. A reason is only for the log, so its length must not fail its row.
func shortened(reason string) string {
	return strings.ToValidUTF8(reason[:min(len(reason), logout.MaxReason)], "")
}

// object is a JSON object that is being written. Empty values are left out.
type object []byte

func (o object) name(name string) object {
	if len(o) == 0 {
		return append(append(append(o, `{"`...), name...), `":`...)
	}
	return append(append(append(o, `,"`...), name...), `":`...)
}

// text adds a member. The caller has checked that value is UTF-8.
func (o object) text(name, value string) object {
	if value == "" {
		return o
	}
	o, _ = jsontext.AppendQuote(o.name(name), value)
	return o
}

// time adds the member that kind names.
func (o object) time(kind timeKind, value string, zone *time.Location) (object, error) {
	t, err := kind.parse(value, zone)
	if err != nil || t.IsZero() {
		return o, err
	}
	return append(t.UTC().AppendFormat(append(o.name(string(kind)), '"'), time.RFC3339Nano), '"'), nil
}

func (o object) close() ([]byte, error) {
	switch {
	case len(o) == 0:
		return []byte("{}"), nil
	case len(o) >= maxLine:
		return nil, errLongLine
	}
	return append(o, '}'), nil
}
