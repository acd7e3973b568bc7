package blacklist

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// objects turns JSON values into requests. An object is either a revocation as the node takes it, or a table's row.
type objects struct {
	opts *Options

	// These fields describe the current object, and are reused for the next one.
	decoder jsontext.Decoder
	names   []string
	values  []string // strings without their quotes, other values as they are written
	kinds   []jsontext.Kind

	// verbatim says that the last object was a revocation as the node takes it.
	verbatim bool

	// The columns are chosen again only if the names change.
	header     []string
	columns    columns
	columnsErr error
}

// The decoder's own errors may quote the text, where a token may be.
var errNotJSON = errors.New("the line is not one JSON object in UTF-8, or has a member twice")

// from returns a function that reads one object from each line.
func (o *objects) from(lines *lines) func() (Row, error) {
	return func() (Row, error) {
		next, err := lines.take()
		if err != nil {
			return Row{}, err
		}
		row := Row{Number: next.number, Err: errLongLine}
		if !next.tooLong {
			row.Request, row.Err = o.request([]byte(next.text))
		}
		return row, nil
	}
}

func (o *objects) request(text []byte) ([]byte, error) {
	if !o.parse(text) {
		return nil, errNotJSON
	}
	if o.verbatim = o.isRevocation(); o.verbatim {
		return o.revocation()
	}
	if !slices.Equal(o.names, o.header) {
		o.header = slices.Clone(o.names)
		o.columns, o.columnsErr = chooseColumns(o.header, o.opts)
	}
	if o.columnsErr != nil {
		return nil, o.columnsErr
	}
	if kind := o.kinds[o.columns.id-1]; kind != '"' && kind != '0' && kind != 'n' {
		return nil, errors.New("the identifier is neither a string nor a number; choose another with --id-column")
	}
	for i, value := range o.values {
		o.values[i] = strings.TrimSpace(value)
	}
	return o.columns.request(o.values, o.opts)
}

// parse reads the members of text, and reports whether text is one object.
func (o *objects) parse(text []byte) bool {
	o.names, o.values, o.kinds = o.names[:0], o.values[:0], o.kinds[:0]
	o.decoder.Reset(bytes.NewBuffer(text))
	if start, err := o.decoder.ReadToken(); err != nil || start.Kind() != '{' {
		return false
	}
	for o.decoder.PeekKind() == '"' {
		name, err := o.decoder.ReadToken()
		if err != nil {
			return false
		}
		o.names = append(o.names, name.String())
		value, err := o.decoder.ReadValue()
		if err != nil {
			return false
		}
		o.values, o.kinds = append(o.values, textOf(value)), append(o.kinds, value.Kind())
	}
	if _, err := o.decoder.ReadToken(); err != nil {
		return false
	}
	_, err := o.decoder.ReadToken()
	return err == io.EOF
}

// mongoDate matches a time as mongoexport writes it: a date, or milliseconds with or without $numberLong.
var mongoDate = regexp.MustCompile(`^\{\s*"\$date"\s*:\s*(?:\{\s*"\$numberLong"\s*:\s*)?"?([\w:.+-]+)"?[\s}]*$`)

// textOf returns a valid value as a field of a table.
func textOf(value jsontext.Value) string {
	switch value.Kind() {
	case '"':
		value, _ = jsontext.AppendUnquote(nil, value)
	case '{':
		if date := mongoDate.FindSubmatch(value); date != nil {
			value = date[1]
		}
	}
	return string(value)
}

var revocationMembers = []string{"scope", "id", "iss", "issued_before", "expires_at", "reason", "token", "withdraw"}

func isForeign(name string) bool { return !slices.Contains(revocationMembers, name) }

// isRevocation reports whether the object is written for the node. In such an object, an unknown member is
// probably misspelt, and must be an error.
func (o *objects) isRevocation() bool {
	has := func(name string) bool { return slices.Contains(o.names, name) }
	switch {
	case o.opts.IDColumn != "" || o.opts.ExpiresColumn != "" || has("jti"):
		return false
	case has("scope"):
		return true
	case has("token") && (has("id") || has("expires_at")):
		return false
	case has("id") && o.opts.Scope != "" && o.kinds[slices.Index(o.names, "id")] == '0':
		return false // It may be a primary key.
	}
	return !slices.ContainsFunc(o.names, isForeign)
}

// revocation returns the object with the options applied and its times as the node takes them. The identifier keeps
// its bytes, so NDJSON can name any identifier; the node warns of a suspicious one.
func (o *objects) revocation() (_ []byte, err error) {
	body := make(object, 0, 160)
	hasScope, hasIssuer, hasToken := false, false, false
	for i, name := range o.names {
		value, kind := o.values[i], o.kinds[i]
		switch {
		case isForeign(name):
			return nil, fmt.Errorf("%s is not a known field; the fields are %s", safeName(name),
				strings.Join(revocationMembers, ", "))
		case kind == 'n' && name == "expires_at", kind == 'n' && name == "reason":
			continue
		case name == "expires_at" || name == "issued_before" && !o.isEarlyUnix(i):
			body, err = o.appendTime(body, timeKind(name), value)
		case name == "id" && isRounded(value) && !isDigits(value):
			err = errRounded
		case kind == '"' || name == "id" && isDigits(value):
			body, _ = jsontext.AppendQuote(body.name(name), o.cleaned(name, value))
		case kind == '{' || kind == '[':
			err = fmt.Errorf("%s must not be an object or a list", name)
		default:
			body = append(body.name(name), value...)
		}
		if err != nil {
			return nil, err
		}
		hasScope, hasToken = hasScope || name == "scope", hasToken || name == "token"
		hasIssuer = hasIssuer || name == "iss" || name == "scope" && value == "iss"
	}
	if !hasScope && (!hasToken || o.opts.Scope == "sid") {
		body = body.text("scope", o.opts.Scope)
	}
	if !hasIssuer && !hasToken {
		body = body.text("iss", o.opts.Issuer)
	}
	return body.close()
}

// isEarlyUnix reports whether member i is a Unix time before 2001. The node accepts such a number as issued_before,
// so it is passed on unchanged.
func (o *objects) isEarlyUnix(i int) bool {
	whole, _, _ := strings.Cut(o.values[i], ".")
	return o.kinds[i] == '0' && len(whole) < 10
}

func (o *objects) appendTime(body object, kind timeKind, value string) (object, error) {
	if kind == cutoff && isNull(value) {
		return nil, errors.New("issued_before is empty; give a time, or leave the field out to mean now")
	}
	return body.time(kind, value, o.opts.Zone)
}

func (o *objects) cleaned(name, value string) string {
	if prefix := o.opts.StripPrefix; prefix != nil && (name == "id" || name == "token") {
		value = strings.TrimPrefix(value, *prefix)
	}
	if name == "token" {
		token, _ := wholeToken(value)
		return cmp.Or(token, value)
	}
	return value
}

func safeName(name string) string {
	if !columnName.MatchString(name) {
		return "a member"
	}
	return name
}
