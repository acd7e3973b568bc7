package logouttest

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"testing"
)

// WantBodyLimit posts a large file without credentials. A handler that reads all of a form writes its files to disk.
func WantBodyLimit(t *testing.T, handler http.Handler, path string) {
	t.Helper()
	const size, limit = 2 << 20, 1 << 20
	form := bytes.NewBufferString("--x\r\nContent-Disposition: form-data; name=file; filename=large\r\n\r\n")
	form.Write(make([]byte, size))
	form.WriteString("\r\n--x--\r\n")

	r := httptest.NewRequest(http.MethodPost, path, form)
	r.Header.Set("Content-Type", "multipart/form-data; boundary=x")
	handler.ServeHTTP(httptest.NewRecorder(), r)
	if read := size - form.Len(); read > limit {
		t.Errorf("%s reads %d bytes of an anonymous form, want at most %d", path, read, limit)
	}
}
