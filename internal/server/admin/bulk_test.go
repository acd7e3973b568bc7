package admin_test

import (
	"bufio"
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/server/admin"
	"rescind/internal/server/wire"
	"rescind/internal/testing/apitest"
)

// bulkLines sends lines and returns the answers.
func bulkLines(t *testing.T, r *apitest.Rig, body string) ([]admin.BulkResult, admin.BulkSummary) {
	t.Helper()
	rec := r.Do("POST", "/v1/revocations/bulk?ack=local", apitest.AdminToken, "application/x-ndjson", body)
	apitest.WantStatus(t, rec, http.StatusOK)
	var results []admin.BulkResult
	var sum admin.BulkSummary
	lines := strings.Split(strings.TrimSpace(rec.Body.String()), "\n")
	for i, line := range lines {
		if i == len(lines)-1 {
			if err := json.Unmarshal([]byte(line), &sum, json.RejectUnknownMembers(true)); err != nil {
				t.Fatalf("%v in %s", err, line)
			}
			break
		}
		var one admin.BulkResult
		if err := json.Unmarshal([]byte(line), &one, json.RejectUnknownMembers(true)); err != nil {
			t.Fatalf("%v in %s", err, line)
		}
		results = append(results, one)
	}
	return results, sum
}

func TestBulkReportsEachLine(t *testing.T) {
	r := apitest.New(t)
	results, sum := bulkLines(t, r, `{"scope":"jti","id":"a","reason":"leaked"}
{"scope":"nope","id":"b"}

{"scope":"sid","id":"c"}
not json
{"scope":"jti","id":"a"}
{"token":"x"}`)
	want, numbers := []int{201, 400, 201, 400, 201, 400}, []int{1, 2, 4, 5, 6, 7}
	for i, one := range results {
		if one.Line != numbers[i] || one.Status != want[i] || (one.Problem != nil) != (want[i] == 400) ||
			(one.Digest == "") != (want[i] == 400) {
			t.Errorf("line %d: %+v", i+1, one)
		}
	}
	if (sum != admin.BulkSummary{Done: true, Lines: 6, Accepted: 3, Failed: 3}) || len(results) != 6 {
		t.Errorf("%+v after %d results", sum, len(results))
	}
	if results[1].Problem.Field != "scope" || len(r.Node.Calls()) != 3 || !strings.Contains(r.Log.String(), "leaked") {
		t.Errorf("problem %+v, %d revocations", results[1].Problem, len(r.Node.Calls()))
	}
	r.Node.Err = rescind.ErrFull
	if results, sum := bulkLines(t, r, `{"scope":"jti","id":"a"}`); results[0].Status != 503 ||
		sum.Failed != 1 || !sum.Done {
		t.Errorf("%+v %+v", results, sum)
	}
	r.Node.Err = nil
	if _, sum := bulkLines(t, r, ""); sum != (admin.BulkSummary{Done: true}) {
		t.Errorf("nothing: %+v", sum)
	}
	apitest.WantProblem(t, r.Do("POST", "/v1/revocations/bulk", apitest.AdminToken, "application/json", "{}"),
		problem.MediaType, "")
	apitest.WantProblem(t, r.Do("POST", "/v1/revocations/bulk?ack=x", apitest.AdminToken, "application/x-ndjson", "{}"),
		problem.InvalidField, "ack")
	apitest.WantProblem(t, r.Do("POST", "/v1/revocations/bulk", "", "application/x-ndjson", "{}"), problem.Admin, "")
}

// TestBulkStreams: an answer comes while the body is still being sent, by HTTP/1.1
// and HTTP/2, and 20,000 lines come back in order.
func TestBulkStreams(t *testing.T) {
	t.Parallel()
	r := apitest.New(t)
	for _, http2 := range []bool{false, true} {
		server := httptest.NewUnstartedServer(r.API.Handler())
		server.EnableHTTP2 = http2
		server.StartTLS()
		in, out := io.Pipe()
		req, err := http.NewRequestWithContext(t.Context(), "POST", server.URL+"/v1/revocations/bulk?ack=local", in)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+apitest.AdminToken)
		req.Header.Set("Content-Type", "application/x-ndjson")
		sent := make(chan error, 1)
		answered := make(chan struct{})
		const lines = 20_000
		go func() {
			defer out.Close()
			for i := range lines {
				if _, err := fmt.Fprintf(out, "{\"scope\":\"jti\",\"id\":\"%d\"}\n", i%100); err != nil {
					sent <- err
					return
				}
				if i == 0 {
					<-answered
				}
			}
			sent <- nil
		}()
		resp, err := server.Client().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		answers := bufio.NewScanner(resp.Body)
		for i := 1; i <= lines; i++ {
			var one admin.BulkResult
			if !answers.Scan() || json.Unmarshal(answers.Bytes(), &one) != nil || one.Line != i || one.Status != 201 {
				t.Fatalf("line %d: %s %v", i, answers.Text(), answers.Err())
			}
			if i == 1 {
				close(answered)
			}
		}
		if !answers.Scan() || answers.Text() != `{"done":true,"lines":20000,"accepted":20000,"failed":0}` {
			t.Errorf("at the end: %s", answers.Text())
		}
		if err := <-sent; err != nil {
			t.Error(err)
		}
		resp.Body.Close()
		server.Close()
		r.Node.Forget()
	}
}

// TestBulkSurvivesAPanic: a bug that one line meets is the failure of that line. It used
// to end the process, since each line has a goroutine of its own.
func TestBulkSurvivesAPanic(t *testing.T) {
	r := apitest.New(t)
	results, sum := bulkLines(t, r, `{"scope":"jti","id":"a"}
{"scope":"jti","id":"`+apitest.PanicID+`"}
{"scope":"jti","id":"b"}`)
	if (sum != admin.BulkSummary{Done: true, Lines: 3, Accepted: 2, Failed: 1}) || results[1].Status != 500 ||
		results[2].Status != 201 {
		t.Errorf("%+v %+v", results, sum)
	}
	if log := r.Log.String(); !strings.Contains(log, "panic") || strings.Contains(log, "a bug") {
		t.Errorf("the log: %s", log)
	}
}

func TestBulkReadsEveryLine(t *testing.T) {
	const good = `{"scope":"jti","id":"a"}`
	expired := fmt.Sprintf(`{"scope":"jti","id":"a","expires_at":%d}`, time.Now().Add(-time.Hour).Unix())
	r := apitest.New(t)
	for name, c := range map[string]struct{ body, want string }{
		"byte-order mark":    {"\uFEFF" + good, "1:201 "},
		"blank lines":        {"\r\n \t\n" + good + "\r\n\n{}\n\n", "3:201 5:400 "},
		"a long line":        {good + "\n" + strings.Repeat("x", 3*wire.MaxBody) + "\n" + good, "1:201 2:400 3:201 "},
		"a long last line":   {strings.Repeat("x", wire.MaxBody+2), "1:400 "},
		"expired is flagged": {expired + "\n" + `{"scope":"jti","id":"a","expires_at":4e9}`, "1:400expired 2:400 "},
	} {
		results, sum := bulkLines(t, r, c.body)
		got := ""
		for _, one := range results {
			if got += fmt.Sprintf("%d:%d", one.Line, one.Status); one.Problem != nil {
				got += one.Problem.Reason
			}
			got += " "
		}
		if got != c.want || !sum.Done || sum.Lines != len(results) || sum.Failed != strings.Count(c.want, ":400") {
			t.Errorf("%s: got %s%+v, want %s", name, got, sum, c.want)
		}
	}
}

func TestBulkCarriesOutTheLinesOfAClientThatHasGone(t *testing.T) {
	r := apitest.New(t)
	ctx, hangUp := context.WithCancel(t.Context())
	hangUp()
	const lines = 20
	body := strings.Repeat(`{"scope":"jti","id":"a"}`+"\n", lines)
	req := apitest.NewRequest(t, "POST", "/v1/revocations/bulk", body, "application/x-ndjson")
	req.Header.Set("Authorization", "Bearer "+apitest.AdminToken)
	r.Send(req.WithContext(ctx))
	const repeats = 1 // The wait for the other nodes repeats one line.
	if got := len(r.Node.Calls()) - repeats; got != lines {
		t.Errorf("%d of %d lines have reached the node", got, lines)
	}
}

// TestBulkLeavesABodyUnread: the server does not panic if the handler returns before the body's end.
func TestBulkLeavesABodyUnread(t *testing.T) {
	var serverLog strings.Builder
	server := httptest.NewUnstartedServer(apitest.New(t).API.Handler())
	server.Config.ErrorLog = log.New(&serverLog, "", 0)
	server.Start()
	unmarkedUTF16 := strings.Repeat("x\x00", 8000)
	for range 20 {
		req, _ := http.NewRequest("POST", server.URL+"/v1/revocations/bulk", strings.NewReader(unmarkedUTF16))
		req.Header.Set("Authorization", "Bearer "+apitest.AdminToken)
		req.Header.Set("Content-Type", "application/x-ndjson")
		resp, err := server.Client().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		answer, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if !strings.Contains(string(answer), `"done":false`) {
			t.Fatalf("the answer is %s", answer)
		}
	}
	server.Close()
	if serverLog.Len() > 0 {
		t.Errorf("the server logs %.200s", &serverLog)
	}
}

func TestBulkIsSummarizedInTheAuditLog(t *testing.T) {
	r := apitest.New(t)
	tokens := strings.Repeat(`{"scope":"jti","id":"a","reason":"moved"}`+"\n", 500)
	bulkLines(t, r, tokens+"{}\n"+`{"scope":"client_id","id":"c"}`)
	audit := strings.NewReplacer(`"`, "", ":", "=").Replace(r.Log.String())
	for text, want := range map[string]int{
		"scope=jti": 20, "scope=client_id": 1, "bulk revocation": 1, "lines=502": 1, "accepted=501": 1,
		"reasons=[moved]": 1,
	} {
		if got := strings.Count(audit, text); got != want {
			t.Errorf("the log has %q %d times, want %d", text, got, want)
		}
	}
}

func TestBulkBoundsTheLinesInProgress(t *testing.T) {
	for padding, want := range map[int]int{0: 1024, 64 << 10: 63} {
		synctest.Test(t, func(t *testing.T) {
			r := apitest.New(t)
			r.Node.Hang = true
			line := `{"scope":"jti",` + strings.Repeat(" ", padding) + `"id":"a"}` + "\n"
			lines := want + 10

			done := make(chan admin.BulkSummary)
			go func() {
				_, sum := bulkLines(t, r, strings.Repeat(line, lines))
				done <- sum
			}()
			synctest.Wait()

			const atTheWriter = 1 // The writer has taken the first line from the queue, and waits for its result.
			if got := len(r.Node.Calls()); got < want || got > want+atTheWriter {
				t.Errorf("%d lines of %d bytes are in progress, want %d", got, len(line), want)
			}
			if sum := <-done; !sum.Done || sum.Accepted != lines {
				t.Errorf("the summary is %+v", sum)
			}
		})
	}
}
