package blacklist

import (
	"bytes"
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"rescind/internal/base/problem"
	"rescind/internal/base/telemetry"
)

const (
	// maxRepeats is how often the same failure or warning is printed for one file. One mistake often affects every
	// row, and must not hide another.
	maxRepeats = 5

	// maxMessages bounds the distinct failures, and the distinct warnings, that are printed and remembered.
	maxMessages = 100

	// progressEvery is after how many rows a report prints its progress.
	progressEvery = 10_000
)

// Answer is a line of the node's response: the result of one row, or the summary if Line is 0.
type Answer struct {
	Line, Status int
	Done         bool
	Problem      struct{ Type, Title, Detail, Reason string }
	Warnings     []string
}

// PlainSuccess reports whether line is an answer with status 201 and no warning. It is much faster than decoding.
func PlainSuccess(line []byte) bool {
	rest, ok := bytes.CutPrefix(line, []byte(`{"line":`))
	return ok && bytes.HasPrefix(bytes.TrimLeft(rest, "0123456789"), []byte(`,"status":201,`)) &&
		!bytes.Contains(rest, []byte(`"warnings"`))
}

// Counts are the results of an import. Rows is the sum of the next five fields.
type Counts struct {
	Rows      int
	Revoked   int
	Unmatched int // stored as given, although the node knows that they match no token
	Skipped   int // expired, or marked as not revoked
	Pending   int // held by a follower that has reached no member
	Failed    int

	Unconfirmed int // stored, but on fewer nodes than were asked for
	Warned      int
}

// Report prints what becomes of the rows of one file. Set its exported fields before the first row.
type Report struct {
	Out, Log io.Writer // for results, and for warnings, progress and the summary
	Unit     string    // see Reader.Unit
	JSON     bool      // print every result as JSON, not only the failures in words
	Progress bool

	Counts
	failures, warnings repeats
}

// Unsent reports a row that has an error.
func (r *Report) Unsent(row Row) {
	var answer Answer
	body := problem.BodyOf(&problem.Error{Kind: problem.Malformed, Detail: row.Err.Error()})
	if errors.Is(row.Err, ErrNotRevoked) {
		body.Reason = reasonNotRevoked
	}
	answer.Status, answer.Problem.Detail, answer.Problem.Reason = body.Status, body.Detail, body.Reason
	var raw []byte
	if r.JSON {
		encoded, _ := json.Marshal(body) // The text of every error is UTF-8.
		raw = fmt.Appendf(nil, `{"line":0,"status":%d,"problem":%s}`, body.Status, encoded)
	}
	r.Answered(row.Number, answer, raw)
}

// The values of a problem's reason for which a row is skipped.
const (
	reasonExpired    = "expired"
	reasonNotRevoked = "not_revoked"
)

// Answered reports the result of the row with this number. raw is the answer as JSON, and is needed only with r.JSON.
func (r *Report) Answered(number int, answer Answer, raw []byte) {
	number = cmp.Or(number, answer.Line)
	if r.JSON {
		fmt.Fprintf(r.Out, "%s\n", renumbered(raw, number))
	}
	r.warn(number, answer.Warnings)
	switch {
	case answer.Status < 300 && slices.ContainsFunc(answer.Warnings, matchesNothing):
		r.Unmatched++
	case answer.Status < 300:
		r.Revoked++
	case answer.Problem.Reason == reasonExpired || answer.Problem.Reason == reasonNotRevoked:
		r.Skipped++
	case answer.Problem.Type == problem.Pending.Type():
		r.Pending++
		r.printFailure(number, answer)
	default:
		r.Failed++
		r.printFailure(number, answer)
	}
	if answer.Status == http.StatusAccepted {
		r.Unconfirmed++
	}
	if r.Rows++; r.Progress && r.Rows%progressEvery == 0 {
		fmt.Fprintf(r.Log, "%d %ss\n", r.Rows, r.Unit)
	}
}

// matchesNothing reports whether a node's warning is about a flaw in the identifier or an untrusted issuer.
func matchesNothing(warning string) bool {
	return strings.Contains(warning, "match no token") || strings.Contains(warning, "matches no token") ||
		strings.Contains(warning, "that token stays valid")
}

// renumbered returns an answer with the file's number in place of the request's.
func renumbered(raw []byte, number int) []byte {
	rest, ok := bytes.CutPrefix(raw, []byte(`{"line":`))
	if !ok {
		return raw
	}
	return append(strconv.AppendInt([]byte(`{"line":`), int64(number), 10), bytes.TrimLeft(rest, " 0123456789")...)
}

func (r *Report) printFailure(number int, answer Answer) {
	cause := cmp.Or(answer.Problem.Detail, answer.Problem.Title)
	if r.JSON {
		return
	}
	if times := r.failures.add(cause); times > 0 && times <= maxRepeats {
		fmt.Fprintf(r.Out, "%s %d: %s\n", r.Unit, number, cause)
	}
}

func (r *Report) warn(number int, warnings []string) {
	if len(warnings) > 0 {
		r.Warned++
	}
	for _, warning := range warnings {
		switch times := r.warnings.add(warning); {
		case times > 0 && times <= maxRepeats:
			fmt.Fprintf(r.Log, "warning: %s %d: %s\n", r.Unit, number, warning)
		case times == maxRepeats+1:
			fmt.Fprintf(r.Log, "warning: %s %d and possibly later %[1]ss (--json prints all): %[3]s\n",
				r.Unit, number, warning)
		}
	}
}

// PrintHidden prints how many failures were left out.
func (r *Report) PrintHidden() {
	for _, cause := range r.failures.order {
		if more := r.failures.times[cause] - maxRepeats; more > 0 {
			fmt.Fprintf(r.Out, "%d more (--json prints all): %s\n", more, cause)
		}
	}
	if r.failures.others > 0 {
		fmt.Fprintf(r.Out, "%d more with other causes (--json prints all)\n", r.failures.others)
	}
}

// Summarize prints the counts. done says whether the whole file was read and answered.
func (r *Report) Summarize(done bool) {
	r.PrintHidden()
	if r.JSON {
		fmt.Fprintf(r.Out, `{"done":%t,"lines":%d,"accepted":%d,"failed":%d`, done, r.Rows, r.Revoked+r.Unmatched,
			r.Failed+r.Pending)
		if r.Skipped > 0 {
			fmt.Fprintf(r.Out, `,"skipped":%d`, r.Skipped)
		}
		fmt.Fprintln(r.Out, "}")
	}
	fmt.Fprintf(r.Log, "%s, %d revoked, %d failed", telemetry.Plural(r.Rows, r.Unit), r.Revoked, r.Failed)
	for _, count := range []struct {
		rows int
		what string
	}{
		{r.Pending, "pending"}, {r.Skipped, "skipped (expired or not revoked)"},
		{r.Unmatched, "stored but matching no token"}, {r.Warned, "with warnings"},
	} {
		if count.rows > 0 {
			fmt.Fprintf(r.Log, ", %d %s", count.rows, count.what)
		}
	}
	fmt.Fprintln(r.Log)
}

// repeats counts messages.
type repeats struct {
	times  map[string]int
	order  []string // by first occurrence
	others int      // messages that came after maxMessages distinct ones
}

// add returns how often message has occurred, or 0 if there are too many distinct messages to know.
func (r *repeats) add(message string) int {
	if r.times[message] == 0 {
		if len(r.order) == maxMessages {
			r.others++
			return 0
		}
		if r.order = append(r.order, message); r.times == nil {
			r.times = make(map[string]int)
		}
	}
	r.times[message]++
	return r.times[message]
}
