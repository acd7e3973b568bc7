package admin

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"rescind"
	"rescind/httpapi/revoke"
	"rescind/httpapi/wire"
	"rescind/internal/logout"
	"rescind/internal/problem"
)

const (
	// bulkAhead is how many revocations of one request are under way at once:
	// enough that many share a commit to disk.
	bulkAhead = 256

	// bulkIdle is how long the client may take for the next line, or to read an
	// answer.
	bulkIdle = 30 * time.Second
)

// BulkResult is the answer to one line.
type BulkResult struct {
	Line      int           `json:"line"` // from 1
	Status    int           `json:"status"`
	Digest    string        `json:"digest,omitempty"`
	Version   string        `json:"version,omitempty"`
	Confirmed bool          `json:"confirmed,omitzero"`
	Problem   *problem.Body `json:"problem,omitempty"`
}

// bulkLine is a BulkResult with the warnings of its receipt.
type bulkLine struct {
	BulkResult
	Warnings []string `json:"warnings,omitempty"`
}

// BulkSummary is the last line: without it the answer is not complete.
type BulkSummary struct {
	Done     bool `json:"done"`
	Lines    int  `json:"lines"`
	Accepted int  `json:"accepted"` // 201 and 202
	Failed   int  `json:"failed"`
}

// PostBulk revokes what each line of the body names, as postRevocation does, and
// answers each with a line, in order, while the body still arrives. A line that
// fails stops no other. Sending lines again is harmless: a revocation is
// idempotent by nature.
func (e *Endpoints) PostBulk(w http.ResponseWriter, r *http.Request) error {
	ack, timeout, err := revoke.Confirmation(r)
	if err == nil {
		err = wire.CheckType(r.Header, "application/x-ndjson")
	}
	if err != nil {
		return err
	}
	control := http.NewResponseController(w)
	if err := control.EnableFullDuplex(); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return err
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.WriteHeader(http.StatusOK)
	b := &bulk{api: e, r: r, ack: ack, timeout: timeout, control: control, pending: make(chan chan bulkLine, bulkAhead)}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	read := make(chan struct{})
	go func() {
		defer close(read)
		defer close(b.pending)
		defer problem.Survive(e.Log, r, func() { b.failure = errPanic })
		b.read(ctx)
	}()
	b.answer(w)
	cancel() // who can't be answered need not be read
	<-read
	b.running.Wait()
	return nil
}

// bulk is one request: a reader that starts revocations and a writer that
// answers them in their order.
type bulk struct {
	api     *Endpoints
	r       *http.Request
	ack     rescind.Ack
	timeout time.Duration
	control *http.ResponseController
	pending chan chan bulkLine // in the order of the lines
	failure error              // why reading ended early; set before pending is closed
	running sync.WaitGroup     // revocations, whether awaited by answer or by nobody
}

// read starts a revocation for each line.
func (b *bulk) read(ctx context.Context) {
	lines := bufio.NewScanner(io.Reader(b.r.Body))
	lines.Buffer(make([]byte, 4<<10), wire.MaxBody)
	for n := 1; ; n++ {
		b.control.SetReadDeadline(time.Now().Add(bulkIdle)) // not supported: then nothing is slow
		if !lines.Scan() {
			b.failure = lines.Err()
			return
		}
		if len(lines.Bytes()) == 0 {
			n--
			continue
		}
		line, result := append([]byte(nil), lines.Bytes()...), make(chan bulkLine, 1)
		select {
		case b.pending <- result: // waits while bulkAhead are under way
		case <-ctx.Done():
			return
		}
		b.running.Go(func() { result <- b.one(n, line) })
	}
}

// errPanic stands for what the log says.
var errPanic = &problem.Error{Kind: problem.Unexpected, Detail: "the request failed unexpectedly; see the node's log"}

// one is revoke, of which a panic concerns that line alone.
func (b *bulk) one(n int, line []byte) (result bulkLine) {
	defer problem.Survive(b.api.Log, b.r, func() {
		p := problem.BodyOf(errPanic)
		result.BulkResult = BulkResult{Line: n, Status: p.Status, Problem: &p}
	})
	return b.revoke(n, line)
}

// revoke handles one line.
func (b *bulk) revoke(n int, line []byte) bulkLine {
	req, err := b.api.parseRevocation(b.api.Issuer, line)
	var done logout.Outcome
	if err == nil {
		req.Ack, req.Timeout = b.ack, b.timeout
		done, err = b.api.Logout.Revoke(b.r.Context(), b.api.Asked(b.r, req))
		err = describeWithdrawal(req, err)
	}
	if err != nil {
		problem.Log(b.api.Log, b.r, err)
		p := problem.BodyOf(err)
		return bulkLine{BulkResult: BulkResult{Line: n, Status: p.Status, Problem: &p}}
	}
	return bulkLine{BulkResult{
		Line: n, Status: done.Status, Digest: done.Digest.String(), Version: done.Version, Confirmed: done.Confirmed,
	}, done.Warnings}
}

// answer writes the results in order, and flushes when none is waiting.
func (b *bulk) answer(w io.Writer) {
	var sum BulkSummary
	out := bufio.NewWriterSize(w, 16<<10)
	for result := range b.pending {
		one := <-result
		sum.Lines++
		if one.Status < 300 {
			sum.Accepted++
		} else {
			sum.Failed++
		}
		if b.write(out, one) != nil || len(b.pending) == 0 && b.flush(out) != nil {
			return
		}
	}
	if b.failure != nil { // the body broke off, or a line was too long
		p := problem.BodyOf(&problem.Error{
			Kind: problem.Malformed, Detail: "the body is truncated, or a line exceeds 64 KiB; the results already " +
				"returned remain valid",
		})
		b.write(out, BulkResult{Line: sum.Lines + 1, Status: http.StatusBadRequest, Problem: &p})
	}
	sum.Done = b.failure == nil
	b.write(out, sum)
	b.flush(out)
}

func (b *bulk) write(out *bufio.Writer, v any) error {
	line, err := json.Marshal(v)
	if err != nil {
		return err
	}
	b.control.SetWriteDeadline(time.Now().Add(bulkIdle))
	out.Write(line)
	return out.WriteByte('\n') // tells also if what came before failed
}

func (b *bulk) flush(out *bufio.Writer) error {
	if err := out.Flush(); err != nil {
		return err
	}
	return b.control.Flush()
}
