package response

import (
	"net/http"
	"reflect"
	"strings"
)

// No method of net/http reports a response's status, so this file reads fields. If a release of Go renames one, the
// state is unknown, and EndIncomplete breaks the transfer of errors too. The tests would notice that.

// state is what the server's own ResponseWriter has been given.
type state struct {
	status     int // The status is 0 until the response begins.
	isHijacked bool
}

// mayMislead reports whether a client would take the response's body for the result that it has asked for.
func (s state) mayMislead() bool {
	return s.status < http.StatusMultipleChoices && s.status != http.StatusNoContent
}

// stateOf returns the state of w, if w belongs to net/http or to golang.org/x/net/http2.
func stateOf(w http.ResponseWriter) (_ state, isKnown bool) {
	writer := reflect.Indirect(reflect.ValueOf(w))
	if path := writer.Type().PkgPath(); path != "net/http" && !strings.HasSuffix(path, "/http2") {
		return state{}, false
	}

	if status := field(writer, "rws", "status"); status.CanInt() { // This is HTTP/2.
		return state{status: int(status.Int())}, true
	}
	status, isHijacked := field(writer, "status"), field(writer, "conn", "hijackedv")
	if !status.CanInt() || isHijacked.Kind() != reflect.Bool {
		return state{}, false
	}
	return state{status: int(status.Int()), isHijacked: isHijacked.Bool()}, true
}

// innermost returns the writer that w wraps. Many wrappers only embed that writer, and have no method Unwrap.
func innermost(w http.ResponseWriter) http.ResponseWriter {
	var inner http.ResponseWriter
	if wrapper, ok := w.(interface{ Unwrap() http.ResponseWriter }); ok {
		inner = wrapper.Unwrap()
	} else if embedded := field(reflect.ValueOf(w), "ResponseWriter"); embedded.IsValid() && embedded.CanInterface() {
		inner, _ = embedded.Interface().(http.ResponseWriter)
	}

	if inner == nil {
		return w
	}
	return innermost(inner)
}

// answersLater reports whether w is Echo's, and has been given nothing. Echo writes an error only after all middleware
// has returned.
func answersLater(w http.ResponseWriter) bool {
	isCommitted := field(reflect.ValueOf(w), "Committed")
	return isCommitted.Kind() == reflect.Bool && !isCommitted.Bool()
}

// field follows a path of field names through structs and pointers. It returns the zero Value if a field is missing.
func field(v reflect.Value, path ...string) reflect.Value {
	for _, name := range path {
		v = reflect.Indirect(v)
		if v.Kind() != reflect.Struct {
			return reflect.Value{}
		}
		found, exists := v.Type().FieldByName(name)
		if !exists {
			return reflect.Value{}
		}
		v, _ = v.FieldByIndexErr(found.Index) // Below an embedded nil pointer, the result is the zero Value.
	}
	return v
}
