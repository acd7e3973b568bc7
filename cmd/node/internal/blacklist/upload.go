package blacklist

import (
	"bytes"
	"io"
	"sync"
)

// Upload is the body of a bulk request. It sends the rows that could be read, and remembers their numbers, because
// the node answers them in order. One goroutine may call Read while another calls the other methods.
type Upload struct {
	rows   *Reader
	buffer bytes.Buffer // requests that Read has not returned yet
	ended  bool

	mu       sync.Mutex // guards the fields below, and is held during calls of unsent
	unsent   func(Row)
	waiting  []Row // without Request. The first row awaits its answer; rows with Err wait for their turn.
	failure  error
	finished bool
}

// NewUpload returns the body for rows. It passes each row that has an error to unsent. The calls of unsent and those
// that Answer makes are in the order of the file, and never concurrent.
func NewUpload(rows *Reader, unsent func(Row)) *Upload {
	return &Upload{rows: rows, unsent: unsent}
}

// Read implements io.Reader. If the file cannot be read to its end, the body still ends properly, so that the node
// answers the earlier rows; Finish returns the error.
func (u *Upload) Read(p []byte) (int, error) {
	for !u.ended && u.buffer.Len() < len(p) && (u.buffer.Len() == 0 || !u.rows.mayWait()) {
		row, err := u.rows.Next()
		u.add(row, err)
	}
	if u.buffer.Len() == 0 && u.ended {
		return 0, io.EOF
	}
	return u.buffer.Read(p)
}

func (u *Upload) add(row Row, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.ended = err != nil || u.finished; u.ended {
		if err != io.EOF {
			u.failure = err
		}
		return
	}
	// A row with an error becomes an empty line. The node ignores it, and sees that the client is alive.
	u.buffer.Write(row.Request)
	u.buffer.WriteByte('\n')
	u.waiting = append(u.waiting, Row{Number: row.Number, Err: row.Err})
	u.reportUnsentLocked()
}

func (u *Upload) reportUnsentLocked() {
	for len(u.waiting) > 0 && u.waiting[0].Err != nil {
		u.unsent(u.waiting[0])
		u.waiting = u.waiting[1:]
	}
}

// Answer calls report with the number of the row that the node's next answer is about, or with 0 if no row awaits one.
func (u *Upload) Answer(report func(number int)) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.waiting) == 0 {
		report(0)
		return
	}
	report(u.waiting[0].Number)
	u.waiting = u.waiting[1:]
	u.reportUnsentLocked()
}

// Finish ends the calls of unsent. It returns the error that kept the rest of the file from being read.
func (u *Upload) Finish() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.finished = true
	return u.failure
}
