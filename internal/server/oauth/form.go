package oauth

import (
	"net/http"
	"net/url"
	"unicode/utf8"

	"rescind/internal/base/problem"
	"rescind/internal/server/access"
	"rescind/internal/server/wire"
)

// Answered returns a handler that calls next, and writes any error from it in the format of RFC 6749. A caller that
// exceeds a rate limit gets the same 429 response as at other endpoints.
func (e *Endpoints) Answered(next func(http.ResponseWriter, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		err := next(w, r)
		switch {
		case err == nil:
		case problem.Of(err) == problem.TooMany:
			access.TooMany(w)
		default:
			problem.Log(e.Log, r, err)
			problem.WriteOAuth(w, err)
		}
	}
}

// Resource is the name of the one form parameter that may be repeated (RFC 8707 section 2).
const Resource = "resource"

// Form parses the form in the request body, which must contain the named parameter. It ignores parameters in the
// URL, because URLs end up in logs. Errors are of type *problem.Error.
func Form(w http.ResponseWriter, r *http.Request, required string) (url.Values, error) {
	form, err := wire.ReadForm(w, r)
	if err != nil {
		return nil, err
	}
	for name, values := range form {
		// A repeated parameter is ambiguous, so RFC 6749, section 3.2, forbids it. The exception is resource, which RFC
		// 8707 repeats for each audience.
		if len(values) > 1 && name != Resource {
			return nil, &problem.Error{Kind: problem.Malformed, Detail: "a parameter is repeated"}
		}
	}
	token := form.Get(required)
	if token == "" || !utf8.ValidString(token) {
		return nil, &problem.Error{Kind: problem.Malformed, Detail: "the parameter " + required + " is missing"}
	}
	return form, nil
}
