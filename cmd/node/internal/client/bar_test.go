package client

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"
)

// TestBar: what it shows, and that it is still where there is no terminal.
func TestBar(t *testing.T) {
	var out bytes.Buffer
	now := time.Now()
	b := &bar{w: &out, now: func() time.Time { return now }, began: now, size: 1000}
	r := b.reading(strings.NewReader(strings.Repeat("x", 1000)))
	part := make([]byte, 250)
	for _, want := range []string{
		"[#######.......................]  25 %, 30s left", "[###############...............]  50 %, 20s left",
		"[######################........]  75 %, 10s left", "[##############################] 100 %",
	} {
		now = now.Add(10 * time.Second)
		out.Reset()
		if _, err := r.Read(part); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%q, %v; want %q", out.String(), err, want)
		}
	}
	b.end()
	b.end()
	out.Reset()
	if b.add(1); out.Len() > 0 {
		t.Errorf("after its end: %q", out.String())
	}
	f, err := os.Open("bar.go")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if none := newBar(&out, f); none != nil || none.reading(f) != f {
		t.Error("a bar where there is no terminal")
	}
	(*bar)(nil).end()
}
