package client

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/base/telemetry"
)

func TestUploadShowsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		r := &progressReader{
			r: strings.NewReader(strings.Repeat("x", 1000)), bar: telemetry.NewBar(&out), size: 1000, began: time.Now(),
		}
		for _, want := range []string{
			"[#######.......................]  25 %, 30s left", "[###############...............]  50 %, 20s left",
			"[######################........]  75 %, 10s left", "[##############################] 100 %",
		} {
			time.Sleep(10 * time.Second) // on the test's virtual clock
			out.Reset()
			if _, err := r.Read(make([]byte, 250)); err != nil || !strings.Contains(out.String(), want) {
				t.Errorf("%q, %v; want %q", out.String(), err, want)
			}
		}
	})
}

func TestUploadShowsNoBarWithoutATerminal(t *testing.T) {
	f, err := os.Open("upload.go")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var out strings.Builder
	r, bar, shown := withProgress(f, &out)
	bar.End()
	if shown || r != f || out.Len() > 0 {
		t.Errorf("shown is %v, and the output is %q", shown, out.String())
	}
}
