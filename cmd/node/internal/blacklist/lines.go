package blacklist

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"rescind/internal/base/userfile"
)

const (
	// maxLine is the node's limit for a line of a bulk request.
	maxLine = 80 << 10

	// maxSkipped is how much of a longer line is read to find the next one.
	maxSkipped = 16 << 20

	// lookAhead is how many lines with text are searched for a header or for the end of a quoted field.
	lookAhead = 50
)

var errLongLine = errors.New("the row exceeds 80 KiB; put one entry on each line")

type line struct {
	number  int
	text    string // without the line's end
	tooLong bool   // then text is empty
}

// lines reads the lines of a file that are not blank, and can look ahead.
type lines struct {
	in     *bufio.Reader
	end    byte   // of a line
	number int    // of the last line that was read from in
	ahead  []line // read from in, but not yet taken
	err    error  // follows the lines in ahead
}

func newLines(in io.Reader) *lines {
	l := &lines{in: bufio.NewReaderSize(userfile.NewReader(in), maxLine+len("\r\n")), end: '\n'}
	start := l.start()
	if bytes.IndexByte(start, '\n') < 0 && bytes.IndexByte(bytes.TrimRight(start, "\r"), '\r') >= 0 {
		l.end = '\r' // Excel for the Mac can end lines so.
	}
	return l
}

// start returns the buffered start of the file. It waits until that has a whole line with text, or is all there is.
func (l *lines) start() []byte {
	for {
		start, _ := l.in.Peek(l.in.Buffered())
		if l.err != nil || bytes.IndexByte(bytes.TrimLeft(start, " \t\r\n"), '\n') >= 0 {
			return start
		}
		if _, err := l.in.Peek(len(start) + 1); err != nil {
			if err != io.EOF && !errors.Is(err, bufio.ErrBufferFull) {
				l.err = err
			}
			start, _ = l.in.Peek(l.in.Buffered())
			return start
		}
	}
}

// refuseBinary returns an error if the file is unreadable, or is something that people take for an export.
func (l *lines) refuseBinary() error {
	start := l.start()
	for signature, kind := range map[string]string{
		"PK\x03\x04": "a workbook or a ZIP archive", "\xd0\xcf\x11\xe0": "a workbook", "\x1f\x8b": "compressed",
		"SQLite format 3\x00": "an SQLite database", "PGDMP": "a PostgreSQL dump", "REDIS00": "a Redis snapshot",
	} {
		if bytes.HasPrefix(start, []byte(signature)) {
			return errors.New("the file is " + kind + "; export the list as CSV or plain text")
		}
	}
	return l.err
}

// isBlank reports whether the file has no text at all.
func (l *lines) isBlank() bool {
	if len(bytes.Trim(l.start(), " \t\r\n\uFEFF")) > 0 {
		return false
	}
	_, hasText := l.peek(0)
	return !hasText && l.err == io.EOF
}

var (
	documentStart = regexp.MustCompile(`^\s*(\[\s*([\[\]{"\d]|$)|\{[ \t]*[\r\n])`)
	objectStart   = regexp.MustCompile(`^\s*\{\s*(["}]|$)`)
)

// startsDocument reports whether the file starts with a JSON array, or with an object on several lines.
func (l *lines) startsDocument() bool { return documentStart.Match(l.start()) }

// hasObjects reports whether one of the first lines is a JSON object. Bad lines may precede it.
func (l *lines) hasObjects() bool {
	for i := range lookAhead {
		next, ok := l.peek(i)
		if !ok || objectStart.MatchString(next.text) {
			return ok
		}
	}
	return false
}

// peek returns the line that follows the next i lines, if there is one.
func (l *lines) peek(i int) (line, bool) {
	for len(l.ahead) <= i && l.err == nil {
		l.read()
	}
	if len(l.ahead) <= i {
		return line{}, false
	}
	return l.ahead[i], true
}

// skip drops n lines that peek has returned.
func (l *lines) skip(n int) { l.ahead = l.ahead[:copy(l.ahead, l.ahead[n:])] }

// take returns the next line, or the error that has ended the file.
func (l *lines) take() (line, error) {
	next, ok := l.peek(0)
	if !ok {
		return line{}, l.err
	}
	l.skip(1)
	return next, nil
}

func (l *lines) read() {
	raw, err := l.in.ReadSlice(l.end)
	l.number++
	next := line{number: l.number, tooLong: errors.Is(err, bufio.ErrBufferFull)}
	if !next.tooLong {
		// Files that were joined have a byte-order mark at the start of each part.
		next.text = strings.TrimPrefix(strings.TrimRight(string(raw), "\r\n"), "\uFEFF")
	}
	for skipped := 0; errors.Is(err, bufio.ErrBufferFull); {
		if skipped += len(raw); skipped > maxSkipped {
			l.err = fmt.Errorf("line %d does not end within 16 MiB; put one entry on each line", l.number)
			return
		}
		raw, err = l.in.ReadSlice(l.end)
	}
	l.err = err
	complete := err == nil || err == io.EOF
	if complete && (next.tooLong || strings.TrimSpace(next.text) != "") {
		l.ahead = append(l.ahead, next)
	}
}

// mayWait reports whether the next line has not arrived yet.
func (l *lines) mayWait() bool {
	buffered, _ := l.in.Peek(l.in.Buffered())
	return len(l.ahead) == 0 && bytes.IndexByte(bytes.TrimLeft(buffered, " \t\r\n"), l.end) < 0
}
