package wire

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"os"

	"rescind/internal/base/defaults"
	"rescind/internal/base/problem"
)

// MaxBody is the maximum size of a request body in bytes. It holds two tokens of 32 KiB, and 16 KiB of other fields.
const MaxBody = defaults.MaxBody

// Read returns the whole request body, which must have the given media type. It refuses a compressed body, because
// a few bytes of gzip can expand to gigabytes. Errors are of type *problem.Error.
func Read(w http.ResponseWriter, r *http.Request, mediaType string) ([]byte, error) {
	body, label, err := readLabelled(w, r, mediaType)
	if err == nil && label != charsetUTF8 && !isASCII(string(body)) {
		return nil, errNotASCII() // JSON is always UTF-8, so either the label or the body is wrong
	}
	return body, err
}

// ReadJSON is [Read] for a body of type application/json, followed by [Decode].
func ReadJSON(w http.ResponseWriter, r *http.Request, dst any) error {
	body, err := Read(w, r, "application/json")
	if err != nil {
		return err
	}
	return Decode(body, dst)
}

// readLabelled returns the body as it was sent, and the charset that Content-Type names.
func readLabelled(w http.ResponseWriter, r *http.Request, mediaType string) ([]byte, charset, error) {
	label, err := checkType(r.Header, mediaType)
	if err != nil {
		return nil, label, err
	}
	body, err := readBounded(w, r)
	return body, label, err
}

func readBounded(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	if r.ContentLength > MaxBody {
		w.Header().Set("Connection", "close") // the rest will not be read
		return nil, errTooLarge()
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxBody))
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		return nil, errTooLarge()
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, &problem.Error{Kind: problem.SlowBody, Detail: "the body did not arrive in time"}
	case err != nil:
		return nil, &problem.Error{Kind: problem.Malformed, Detail: "the body could not be read completely"}
	}
	return body, nil
}

func errTooLarge() error {
	return &problem.Error{Kind: problem.TooLarge, Detail: fmt.Sprintf(
		"the body exceeds the limit of %d bytes", MaxBody)}
}

// CheckType checks the headers of a body that the caller reads as a stream. Such a body must be in UTF-8.
func CheckType(h http.Header, want string) error {
	label, err := checkType(h, want)
	if err == nil && label != charsetUTF8 {
		return errCharset()
	}
	return err
}

func checkType(h http.Header, want string) (charset, error) {
	if len(h.Values("Content-Encoding")) > 0 {
		return 0, &problem.Error{Kind: problem.MediaType, Detail: "compressed bodies are not supported; omit " +
			"Content-Encoding"}
	}
	types := h.Values("Content-Type")
	if len(types) == 1 {
		got, params, err := mime.ParseMediaType(types[0])
		if err == nil && got == want {
			return parseCharset(params["charset"])
		}
	}
	return 0, &problem.Error{Kind: problem.MediaType, Detail: "send the body with one header Content-Type: " + want}
}
