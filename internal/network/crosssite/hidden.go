package crosssite

import (
	"net/http"

	"rescind/internal/base/problem"
)

var errHiddenOrigin = &problem.Error{
	Kind: problem.CrossSite,
	Detail: "the cookies are ignored, because the request may come from another site (Origin: null); " +
		"if that is your own page, serve it over HTTPS, or replace its Referrer-Policy no-referrer by same-origin",
}

// Explain returns refusal, which answers the foreign request r, or an equivalent error that names a likelier cause.
//
// Over plain HTTP, a form on a page with "Referrer-Policy: no-referrer" sends "Origin: null" and no Sec-Fetch-Site.
// Any other site can send the same request, so it must stay refused, and no trusted origin can admit it.
func Explain(r *http.Request, refusal error) error {
	if originOf(r) == "null" && len(r.Header["Sec-Fetch-Site"]) == 0 {
		return hiddenOrigin{refusal: refusal}
	}
	return refusal
}

// hiddenOrigin has the description of errHiddenOrigin, and still matches all that refusal matches.
type hiddenOrigin struct{ refusal error }

func (hiddenOrigin) Error() string     { return errHiddenOrigin.Error() }
func (e hiddenOrigin) Unwrap() []error { return []error{errHiddenOrigin, e.refusal} }
