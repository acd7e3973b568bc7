package wire

import (
	"bytes"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// Write answers with v as JSON. The body is complete before the first byte leaves, so that no answer breaks off in the
// middle with a status that promised success.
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

// millis shows a duration as a number of milliseconds with the precision of a
// microsecond, the unit that every member called *_ms has.
func Millis(d time.Duration) float64 {
	return float64(d.Microseconds()) / 1000
}

// millisOrNull is null where nothing has been measured: 0 would claim that
// there was no delay.
func MillisOrNull(d time.Duration, known bool) *float64 {
	if !known {
		return nil
	}
	ms := Millis(d)
	return &ms
}

// accepts reports whether the values of Accept name mediaType, other than to
// exclude it.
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
