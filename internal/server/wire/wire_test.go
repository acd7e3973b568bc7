package wire_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/server/wire"
)

const (
	jsonType = "application/json"
	formType = "application/x-www-form-urlencoded"
)

func post(contentType, body string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	r.Header.Set("Content-Type", contentType)
	return r
}

func TestRead(t *testing.T) {
	largest := strings.Repeat("x", wire.MaxBody)
	compressed, chunked := post(jsonType, "{}"), post(jsonType, largest+"x")
	compressed.Header.Set("Content-Encoding", "gzip")
	chunked.ContentLength = -1
	for name, c := range map[string]struct {
		request *http.Request
		status  int
	}{
		"the largest body":   {post(jsonType, largest), http.StatusOK},
		"UTF-8":              {post(jsonType+"; charset=UTF-8", "ä"), http.StatusOK},
		"too large":          {post(jsonType, largest+"x"), http.StatusRequestEntityTooLarge},
		"too large, chunked": {chunked, http.StatusRequestEntityTooLarge},
		"compressed":         {compressed, http.StatusUnsupportedMediaType},
		"another type":       {post("text/plain", "{}"), http.StatusUnsupportedMediaType},
		"a wrong charset":    {post(jsonType+"; charset=latin1", "ä"), http.StatusUnsupportedMediaType},
	} {
		status := http.StatusOK
		if _, err := wire.Read(httptest.NewRecorder(), c.request, jsonType); err != nil {
			status = problem.Of(err).Status
		}
		if status != c.status {
			t.Errorf("%s: status %d, want %d", name, status, c.status)
		}
	}
}

func TestReadFormConvertsLatin1(t *testing.T) {
	form, err := wire.ReadForm(httptest.NewRecorder(), post(formType+"; charset=ISO-8859-1", "name=%E4"))
	if err != nil || form.Get("name") != "ä" {
		t.Errorf("form %q, error %v", form, err)
	}
}

type request struct {
	ID   wire.Text     `json:"id"`
	Aud  wire.TextList `json:"aud"`
	At   wire.Instant  `json:"at"`
	Life wire.Lifetime `json:"life"`
}

func TestDecode(t *testing.T) {
	for body, want := range map[string]request{
		`{}`:                {},
		`{"id":""}`:         {ID: wire.Text{Set: true}},
		`{"aud":"a"}`:       {Aud: wire.TextList{"a"}},
		`{"aud":["a","b"]}`: {Aud: wire.TextList{"a", "b"}},
		`{"at":90.5}`:       {At: wire.Instant{Value: time.UnixMilli(90_500).UTC(), Set: true}},
		`{"life":"5m"}`:     {Life: wire.Lifetime(5 * time.Minute)},
		`{"life":300}`:      {Life: wire.Lifetime(5 * time.Minute)},
	} {
		var got request
		if err := wire.Decode([]byte(body), &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v; error %v", body, got, want, err)
		}
	}
}

// Each error names the field at fault, if there is one, and does not quote the body.
func TestDecodeRefuses(t *testing.T) {
	const secret = "eyJ.secret.123"
	for body, want := range map[string]string{
		`{"id":null}`:                      "id",
		`{"id":"a","id":"` + secret + `"}`: "id",
		`{"other":1}`:                      "other",
		`{"` + secret + `":1}`:             "(unnamed)",
		`{"aud":[1]}`:                      "aud",
		`{"at":"` + secret + `"}`:          "at",
		`{"at":0}`:                         "at",
		`{"at":1e9}`:                       "at",
		`{"life":-1}`:                      "life",
		`{"id":"` + secret:                 "",
		`{}` + secret:                      "",
		`[]`:                               "",
	} {
		err := wire.Decode([]byte(body), new(request))
		var field string
		if invalid, ok := errors.AsType[*rescind.InvalidError](err); ok {
			field = invalid.Field
		}
		if err == nil || field != want || strings.Contains(err.Error(), secret) {
			t.Errorf("%s: error %v about field %q, want field %q", body, err, field, want)
		}
	}
}

func TestWriteEndsWithOneNewline(t *testing.T) {
	for _, body := range []string{"{}", "{}\n"} {
		rec := httptest.NewRecorder()
		wire.WriteEncoded(rec, http.StatusCreated, jsonType, []byte(body))
		if rec.Code != http.StatusCreated || rec.Body.String() != "{}\n" || rec.Header().Get("Content-Length") != "3" {
			t.Errorf("%q: %d %v %q", body, rec.Code, rec.Header(), rec.Body)
		}
	}
}

func TestAccepts(t *testing.T) {
	for header, want := range map[string]bool{
		"text/html, " + jsonType: true, jsonType + ";q=0.1": true, jsonType + ";q=0": false, "*/*": false, "": false,
	} {
		if got := wire.Accepts([]string{header}, jsonType); got != want {
			t.Errorf("%q: %v, want %v", header, got, want)
		}
	}
}
