package wire

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Write responds with v as JSON. It encodes the whole body before it sends the status, so an encoding failure
// cannot truncate a successful response. It panics if v cannot be encoded.
func Write(w http.ResponseWriter, status int, v any) {
	// Names come from other members, and an odd byte in one of them must not
	// hide all the rest.
	body, err := json.Marshal(v, jsontext.AllowInvalidUTF8(true))
	if err != nil {
		panic(err) // every type that is passed here can be written
	}
	WriteEncoded(w, status, "application/json", body)
}

// WriteEncoded answers with JSON that is already encoded. It ends the body with a newline, so that a shell's prompt
// starts on a line of its own. It does not change body.
func WriteEncoded(w http.ResponseWriter, status int, mediaType string, body []byte) {
	body = bytes.TrimSuffix(body, newline)
	h := w.Header()
	h.Set("Content-Type", mediaType)
	h.Set("Content-Length", strconv.Itoa(len(body)+len(newline)))
	w.WriteHeader(status)
	w.Write(body) // #nosec G705 -- JSON, and sent as such; a client that has gone needs no answer
	w.Write(newline)
}

var newline = []byte("\n")

// Millis converts a duration to milliseconds with microsecond precision, the unit of every JSON member named *_ms.
func Millis(d time.Duration) float64 {
	return float64(d.Microseconds()) / 1000
}

// MillisOrNull is like [Millis], but returns nil if the duration is not known. A 0 would claim that there was no
// delay.
func MillisOrNull(d time.Duration, known bool) *float64 {
	if !known {
		return nil
	}
	ms := Millis(d)
	return &ms
}

// Accepts reports whether the values of an Accept header list mediaType with a quality above 0. Wildcards do not
// match.
func Accepts(values []string, mediaType string) bool {
	for one := range strings.SplitSeq(strings.Join(values, ","), ",") {
		got, params, err := mime.ParseMediaType(one)
		if err == nil && got == mediaType {
			q, err := strconv.ParseFloat(params["q"], 64)
			return params["q"] == "" || err == nil && q > 0
		}
	}
	return false
}
