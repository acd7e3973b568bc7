package logout

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"rescind"
	"rescind/internal/base/defaults"
	"rescind/internal/base/problem"
	"rescind/internal/base/userfile"
)

// refreshTokenNames are the names under which clients send a refresh token: OAuth's, that of most JavaScript code, and
// that of Simple JWT.
var refreshTokenNames = []string{"refresh_token", "refreshToken", "refresh"}

// ErrBodyTooLarge is the error of RefreshTokenOf for a body of more than defaults.MaxBody bytes.
var ErrBodyTooLarge = errors.New("the body is too large")

// refreshTokenOf is RefreshTokenOf, but turns an unusable body into a 400 that says that the token was not revoked.
func refreshTokenOf(r *http.Request) (string, error) {
	raw, err := RefreshTokenOf(r)
	if err != nil && !errors.Is(err, problem.ErrNoToken) {
		return "", &rescind.InvalidError{Field: "refresh_token", Problem: "was not revoked: " + err.Error()}
	}
	return raw, err
}

// RefreshTokenOf returns the refresh token in the body of a request, or "" if there is none. The body is optional and
// may belong to the application, so other fields are ignored. An unreadable, oversized or compressed body is an error,
// whose text quotes nothing from the request.
func RefreshTokenOf(r *http.Request) (string, error) {
	var body bytes.Buffer
	fields, err := bodyFields(r, &body)
	if err != nil {
		return "", err
	}
	var found []string
	for _, name := range refreshTokenNames {
		for _, value := range slices.Concat(fields[name], r.PostForm[name]) { // Middleware may have read the form.
			if raw := userfile.Token(value); raw != "" && !slices.Contains(found, raw) {
				found = append(found, raw)
			}
		}
	}
	switch len(found) {
	case 0:
		rest := body.String() + r.PostForm.Encode()
		hasOtherJWT := strings.Contains(rest, ".eyJ") // A JWT's claims begin with eyJ.
		wasConsumed := rest == "" && r.ContentLength != 0
		if hasOtherJWT || wasConsumed {
			return "", problem.Refuse(problem.ErrNoToken, "request",
				"the body has no refresh_token, or a middleware has consumed the body")
		}
		return "", nil
	case 1:
		return found[0], nil
	}
	return "", errors.New("it is given more than once")
}

// bodyFields parses a body in JSON or as a form. It recognises JSON by the first character, because curl, fetch and
// sendBeacon label JSON as a form or as text unless they are told otherwise. It copies what it reads to seen.
func bodyFields(r *http.Request, seen io.Writer) (url.Values, error) {
	if r.Body == nil || r.Body == http.NoBody || len(r.PostForm) > 0 {
		return nil, nil
	}
	body, err := io.ReadAll(io.TeeReader(io.LimitReader(r.Body, defaults.MaxBody+1), seen))
	mediaType, params, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	text := bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\ufeff")))
	switch encoding := r.Header.Get("Content-Encoding"); {
	case errors.Is(err, http.ErrBodyReadAfterClose):
		return nil, nil
	case err != nil:
		return nil, errors.New("the body could not be read completely")
	case len(body) > defaults.MaxBody:
		return nil, ErrBodyTooLarge
	case len(body) > 0 && encoding != "" && encoding != "identity":
		return nil, errors.New("compressed bodies are not supported; omit Content-Encoding")
	case !bytes.Contains(body, []byte("refresh")):
		return nil, nil
	case mediaType == "multipart/form-data":
		form, err := multipart.NewReader(bytes.NewReader(body), params["boundary"]).ReadForm(defaults.MaxBody)
		if err != nil {
			return nil, errors.New("the body is not a valid multipart form")
		}
		return form.Value, nil
	case text[0] == '{' || mediaType == "application/json":
		return jsonFields(text)
	}
	form, err := url.ParseQuery(string(text))
	if err != nil {
		return nil, errors.New("the body is neither a JSON object nor a form")
	}
	return form, nil
}

// jsonFields returns the members of a JSON object that have one of the refreshTokenNames.
func jsonFields(body []byte) (url.Values, error) {
	var members map[string]json.RawMessage
	if json.Unmarshal(body, &members) != nil {
		return nil, errors.New("the body is not a valid JSON object")
	}
	fields := url.Values{}
	for _, name := range refreshTokenNames {
		var value string
		if raw := members[name]; raw != nil && json.Unmarshal(raw, &value) != nil && name != "refresh" {
			return nil, errors.New("it must be a string") // An application may well have a flag named refresh.
		}
		fields.Add(name, value)
	}
	return fields, nil
}
