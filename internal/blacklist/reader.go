// Package blacklist turns an exported list of revoked tokens into the lines of a bulk revocation.
//
// It detects the format from the content: NDJSON, JSON arrays, tables with a header as databases and
// spreadsheets write them, and lists with one identifier or token on each line. It guarantees:
//
//   - A row is sent only if its meaning is certain; otherwise it fails with the cause. Later rows are still read.
//   - Memory does not grow with the file.
//   - No error or note contains a token or an identifier.
//
// The node decides what has expired, because only the node knows each issuer's refresh window.
package blacklist

import (
	"errors"
	"io"
	"regexp"
	"time"
)

// Options supply what a file does not state itself. The zero value suits a file with a well-known header.
type Options struct {
	// Scope and Issuer apply to rows that name none.
	Scope, Issuer string

	// IDColumn and ExpiresColumn are a column's name, or its position from 1. If they are empty, the
	// header decides.
	IDColumn, ExpiresColumn string

	// StripPrefix is removed from identifiers and tokens. If it is nil, an identifier fails if it seems
	// to have a key prefix; an empty prefix turns that test off.
	StripPrefix *string

	// Zone is the time zone of dates that have none. If it is nil, such dates fail.
	Zone *time.Location
}

// Row is one entry of a file. Either Request or Err is set.
type Row struct {
	Number  int    // the line on which the row starts, or its position in a JSON document; from 1
	Request []byte // a body for POST /v1/revocations, on one line
	Err     error
}

// ErrNotRevoked is the Err of a row whose own column says that it is not revoked. Such a row is skipped.
var ErrNotRevoked = errors.New("the row is marked as not revoked")

var (
	tokenMember = regexp.MustCompile(`"token":"(\\.|[^"\\])*"`)
	tokenText   = regexp.MustCompile(`eyJ[\w=.-]*`)
)

// Redacted returns the request with a placeholder for each token.
func (r Row) Redacted() []byte {
	request := tokenMember.ReplaceAll(r.Request, []byte(`"token":"(hidden)"`))
	return tokenText.ReplaceAll(request, []byte("(hidden)"))
}

// Reader reads the rows of one file.
type Reader struct {
	// Unit is what Row.Number counts: "line" or "item".
	Unit string

	// Notes tell the user how the file is understood.
	Notes []string

	// Warning is set if the first row's identifier may differ from the claim in its token. The rows of an export
	// have the same form, so the first one stands for all.
	Warning string

	lines *lines
	next  func() (Row, error)
}

// Open detects the format of in from its first lines. An error says what to change in the file or the options.
func Open(in io.Reader, opts Options) (*Reader, error) {
	lines := newLines(in)
	if err := lines.refuseBinary(); err != nil {
		return nil, err
	}
	r := &Reader{Unit: "line", lines: lines}
	var ifEmpty error
	switch {
	case lines.startsDocument():
		r.Unit, r.next = "item", newDocument(lines.in, &opts).next
	case lines.hasObjects():
		r.next = (&objects{opts: &opts}).from(lines)
	default:
		t, err := newTable(lines, &opts)
		if err != nil {
			return nil, err
		}
		r.next, r.Notes = t.next, t.notes
		ifEmpty = t.ifEmpty
	}
	if empty := r.inspectFirstRow(); empty && ifEmpty != nil {
		return nil, ifEmpty
	}
	return r, nil
}

// inspectFirstRow reads one row ahead, and adds the note or the warning that the row calls for.
func (r *Reader) inspectFirstRow() (empty bool) {
	rest := r.next
	first, err := rest()
	r.next = func() (Row, error) {
		r.next = rest
		return first, err
	}
	if err == io.EOF {
		r.Notes = append(r.Notes, "the file has no rows; check that the export has worked")
	}
	r.Warning = doubtAbout(first.Request)
	return err == io.EOF
}

// Next returns the next row, or io.EOF after the last one. After any other error, the rest of the file is unread.
func (r *Reader) Next() (Row, error) { return r.next() }
