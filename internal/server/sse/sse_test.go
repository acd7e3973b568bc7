package sse_test

import (
	"errors"
	"net/http/httptest"
	"testing"
	"time"

	"rescind/internal/server/sse"
)

func TestStreamWritesAndFlushesEvents(t *testing.T) {
	rec := httptest.NewRecorder()
	s := sse.New(rec)
	err := errors.Join(
		s.Send(sse.Event{Kind: "a", Data: "1"}, sse.Event{Kind: "b"}),
		s.JSON("c", map[string]int{"n": 2}),
		s.Comment("ping"))
	const want = "event: a\ndata: 1\n\nevent: b\ndata: \n\nevent: c\ndata: {\"n\":2}\n\n: ping\n\n"
	if got := rec.Body.String(); err != nil || got != want || !rec.Flushed {
		t.Errorf("wrote %q, want %q; flushed %v, error %v", got, want, rec.Flushed, err)
	}
	if h := rec.Header(); h.Get("Content-Type") != "text/event-stream" || h.Get("X-Accel-Buffering") != "no" {
		t.Errorf("headers %v", h)
	}
}

func TestDataCannotStartAnEvent(t *testing.T) {
	for _, newline := range []string{"\n", "\r", "\r\n"} {
		rec := httptest.NewRecorder()
		err := sse.New(rec).Send(sse.Event{Kind: "a", Data: "x" + newline + newline + "event: forged"})
		const want = "event: a\ndata: x\ndata: \ndata: event: forged\n\n"
		if got := rec.Body.String(); err != nil || got != want {
			t.Errorf("with %q: wrote %q, error %v", newline, got, err)
		}
	}
}

// goneClient is a response whose writes fail.
type goneClient struct {
	*httptest.ResponseRecorder
	deadline time.Time
}

var errGone = errors.New("the client has disconnected")

func (c *goneClient) Write([]byte) (int, error)          { return 0, errGone }
func (c *goneClient) SetWriteDeadline(t time.Time) error { c.deadline = t; return nil }

func TestWritesHaveADeadlineAndReportFailure(t *testing.T) {
	client := &goneClient{ResponseRecorder: httptest.NewRecorder()}
	start := time.Now()
	if err := sse.New(client).Comment("ping"); !errors.Is(err, errGone) {
		t.Errorf("error %v, want %v", err, errGone)
	}
	if !client.deadline.After(start) {
		t.Errorf("the write deadline is %v", client.deadline)
	}
}
