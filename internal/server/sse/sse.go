// Package sse writes server-sent events.
//
// This package is not for applications, which use [rescind/guard].
//
// A write fails if the client has disconnected or reads too slowly. An event's data can never start a new field or
// event.
package sse

import (
	"encoding/json/v2"
	"errors"
	"net/http"
	"strings"
	"time"
)

const (
	// PingEvery is how often the caller should send a comment on an idle stream. The comment keeps proxies from
	// closing the stream, and detects a client that has disconnected.
	PingEvery = 15 * time.Second

	// writeTime is how long a reader may take to receive one write.
	writeTime = 10 * time.Second
)

// Event is one event. Its data may have several lines.
type Event struct{ Kind, Data string }

// Stream is a response that carries events. It is not safe for concurrent use.
type Stream struct {
	w       http.ResponseWriter
	control *http.ResponseController
}

// New returns a Stream that writes to w. It sets the response headers, which the first write sends.
func New(w http.ResponseWriter) Stream {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would keep events until it has a page of them
	return Stream{w, http.NewResponseController(w)}
}

// Send writes the events and flushes them to the client.
func (s Stream) Send(events ...Event) error {
	var out strings.Builder
	for _, e := range events {
		out.WriteString("event: " + e.Kind + "\ndata: " + dataLines.Replace(e.Data) + "\n\n")
	}
	return s.write(out.String())
}

// JSON sends an event whose data is v encoded as JSON.
func (s Stream) JSON(kind string, v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return s.Send(Event{kind, string(data)})
}

// Comment sends a line that clients ignore. The text must not contain a line break.
func (s Stream) Comment(text string) error { return s.write(": " + text + "\n\n") }

// dataLines starts a new data line at every line break that an event stream recognises.
var dataLines = strings.NewReplacer("\r\n", "\ndata: ", "\r", "\ndata: ", "\n", "\ndata: ")

// write extends the server's deadlines, which are meant for finite responses.
func (s Stream) write(text string) error {
	deadline := s.control.SetWriteDeadline(time.Now().Add(writeTime))
	if deadline != nil && !errors.Is(deadline, http.ErrNotSupported) {
		return deadline
	}
	if _, err := s.w.Write([]byte(text)); err != nil {
		return err
	}
	return s.control.Flush()
}
