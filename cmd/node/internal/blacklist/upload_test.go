package blacklist

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"
)

// TestResultsFollowTheFile: rows that were not sent are reported between the node's answers, under the file's numbers.
func TestResultsFollowTheFile(t *testing.T) {
	text := "jti\n7.0\na\n\n7.0\nb\n" + strings.Repeat("7.0\n", 6) + "c\n"
	for asJSON, want := range map[bool][]string{
		false: {"line 2: the id", "line 5: the id", "line 6: full", "line 7:", "line 8:", "line 9:", "3 more"},
		true: {
			`{"line":2,"status":400,`, `{"line":3,"x"`, `{"line":5,`, `{"line":6,"x"`, "", "", "", "", "", `{"line":12,`,
			`{"line":13,"x"`, `{"done":true,"lines":11,"accepted":1,"failed":9,"skipped":1}`,
		},
	} {
		rows, err := Open(strings.NewReader(text), Options{})
		if err != nil {
			t.Fatal(err)
		}
		var out, log strings.Builder
		report := &Report{Out: &out, Log: &log, Unit: rows.Unit, JSON: asJSON}
		upload := NewUpload(rows, report.Unsent)
		if sent, err := io.ReadAll(upload); err != nil || len(strings.Fields(string(sent))) != 3 {
			t.Fatalf("sent %q, %v", sent, err)
		}
		answers := []Answer{{Status: 201}, {Status: 503}, {Status: 400}}
		answers[1].Problem.Title, answers[2].Problem.Reason = "full", "expired"
		for i, answer := range answers {
			upload.Answer(func(n int) { report.Answered(n, answer, fmt.Appendf(nil, `{"line":%d,"x":1}`, i+1)) })
		}
		report.Summarize(upload.Finish() == nil)
		got := strings.Split(strings.TrimSpace(out.String()), "\n")
		for i := range got {
			if len(got) != len(want) || !strings.HasPrefix(got[i], want[i]) {
				t.Fatalf("got\n%s\nwant %q", &out, want)
			}
		}
		if !strings.HasPrefix(log.String(), "11 lines, 1 revoked, 9 failed, 1 skipped") {
			t.Errorf("the summary is %s", &log)
		}
	}
}

// TestNDJSONIsSentAsItArrives would hang if a row waited for the next one.
func TestNDJSONIsSentAsItArrives(t *testing.T) {
	const line = `{"scope":"jti","id":"a"}` + "\n"
	in, pipe := io.Pipe()
	defer pipe.Close()
	rows, err := Open(io.MultiReader(strings.NewReader(line+"\n"), in), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := bufio.NewReader(NewUpload(rows, nil)).ReadString('\n'); got != line {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestRedactedHidesTokens(t *testing.T) {
	row := Row{Request: []byte(`{"token":"x\"y","id":"` + jwt + `"}`)}
	if got := string(row.Redacted()); got != `{"token":"(hidden)","id":"(hidden)"}` {
		t.Errorf("got %s", got)
	}
}
