// Package blacklist turns an exported list of revoked tokens into the lines of a bulk revocation.
//
// It detects the format from the content: NDJSON, JSON arrays, tables with a header as databases and
// spreadsheets write them, and lists with one identifier or token on each line. It guarantees:
//
//   - A row is sent only if its meaning is certain; otherwise it fails with the cause. Later rows are still read.
//   - No row is dropped as a header or a title unless it cannot be data.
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

	// StripPrefix is removed from identifiers and tokens. An identifier fails if it still seems to have a key
	// prefix; an empty prefix turns that test off.
	StripPrefix *string

	// Zone is the time zone of dates that have none. If it is nil, such dates fail.
	Zone *time.Location

	// Insist accepts a table that seems to list valid tokens, and identifiers that seem to have a key prefix or are
	// words that repeat.
	Insist bool

	// AllowEmpty accepts a file without any text. Such a file usually comes from an export that has failed.
	AllowEmpty bool

	stripped string // StripPrefix, once a row has had it

	randomLength int // see base64Sample.usualLength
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

	// Warning is set if the first row's identifier may differ from the claim in its token. It stands for all rows
	// of that form, and Doubts names the others.
	Warning string

	// Verbatim is set if the file starts with revocations that are written for the node, and so is no export.
	Verbatim bool

	judge   judge
	lines   *lines
	next    func() (Row, error)
	sampled []result // rows that Open has read, and that come before those of next

	inspect  func(token string) (Claims, error) // see NarrowTokens
	narrowed []result                           // rows that come before those in sampled
	asked    bool                               // the last row has come from narrowed
}

// result is a row, or the error that has ended the file.
type result struct {
	Row
	err error
}

// Open detects the format of in from its first lines. An error says what to change in the file or the options.
func Open(in io.Reader, opts Options) (*Reader, error) {
	lines := newLines(in)
	if err := lines.refuseBinary(); err != nil {
		return nil, err
	}
	if lines.isBlank() && !opts.AllowEmpty {
		return nil, errors.New("the file is empty, so the export may have failed; if the list has no entries, pass " +
			"--allow-empty")
	}

	r := &Reader{Unit: "line", lines: lines, judge: judge{opts: &opts}}
	objects := &objects{opts: &opts}
	switch {
	case lines.startsDocument():
		r.Unit, r.next = "item", newDocument(lines.in, objects).next
	case lines.hasObjects():
		r.next = objects.from(lines)
	default:
		t, err := newTable(lines, &opts)
		if err != nil {
			return nil, err
		}
		r.next, r.Notes = t.next, t.notes
	}
	// Revocations that are written for the node keep their identifiers, and are sent as they arrive.
	var random base64Sample
	for more := true; more; {
		row, err := r.next()
		r.sampled, r.Verbatim = append(r.sampled, result{row, err}), objects.verbatim
		random.add(row)
		more = err == nil && !r.Verbatim && (len(r.sampled) < lookAhead || random.mayBeSortedStart())
	}
	opts.randomLength = random.usualLength()
	if err := r.judgeSample(&opts); err != nil {
		return nil, err
	}
	return r, nil
}

// judgeSample returns an error if the first rows show that nothing must be sent. Otherwise it adds the note or the
// warning that they call for.
func (r *Reader) judgeSample(opts *Options) error {
	switch err := r.sampled[0].err; {
	case err == io.EOF:
		r.Notes = append(r.Notes, "the file has no rows")
	case err != nil:
		return err
	}
	ids := make(map[string][]string)
	for i, row := range r.sampled {
		if errors.Is(row.Err, errValidTokens) {
			return row.Err
		}
		id, scope := row.identifier()
		if id == "" {
			continue
		}
		if ids[scope] = append(ids[scope], id); namesTokens(scope) {
			r.judge.learn(id)
		}
		if doubt := doubtAbout(id, scope); i == 0 && doubt != "" {
			r.judge.firstDoubt, r.Warning = doubt, "the first identifier "+doubt
		}
	}
	if r.Verbatim {
		return nil
	}
	for _, scope := range []string{"jti", "sid", "sub", "client_id", "kid"} {
		if err := findCategories(ids[scope], scope, opts); err != nil {
			return err
		}
		if err := findSharedPrefix(ids[scope], scope, opts); err != nil {
			return err
		}
	}
	return nil
}

// Next returns the next row, or io.EOF after the last one. After any other error, the rest of the file is unread.
func (r *Reader) Next() (Row, error) {
	if r.asked = len(r.narrowed) > 0; !r.asked {
		next := r.take()
		if r.inspect == nil || !hasToken(next.Row) {
			return next.Row, next.err
		}
		r.narrowAhead(next.Row)
	}
	next := r.narrowed[0]
	r.narrowed, r.asked = r.narrowed[1:], true
	return next.Row, next.err
}

// take returns the next row of the file, once the judge has examined it.
func (r *Reader) take() (next result) {
	if len(r.sampled) > 0 {
		next, r.sampled = r.sampled[0], r.sampled[1:]
	} else {
		next.Row, next.err = r.next()
	}
	if !r.Verbatim {
		next.Row = r.judge.examine(next.Row, r.Unit)
	}
	return next
}

// mayWait reports whether Next may have to wait, for a slow pipe or for the node.
func (r *Reader) mayWait() bool { return len(r.narrowed) == 0 && (r.asked || r.fileMayWait()) }

func (r *Reader) fileMayWait() bool {
	return len(r.sampled) == 0 && r.Unit == "line" && r.lines.mayWait()
}
