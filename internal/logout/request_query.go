package logout

import (
	"maps"
	"net/http"
	"net/url"
	"time"

	"rescind"
	"rescind/internal/base/duration"
	"rescind/internal/base/problem"
)

// ReadWait parses ?ack= and ?timeout=, which say on how many nodes a revocation must be durable and how long to
// wait for that. An omitted parameter yields the zero value. Asking for more nodes than exist is allowed and leads
// to 202, because a node may be about to join.
//
// Other parameters are refused, because a misspelt "ack" would silently weaken the guarantee. Errors are of type
// *rescind.InvalidError and never quote a value.
func ReadWait(r *http.Request) (wait Wait, err error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return Wait{}, &rescind.InvalidError{Field: "query", Problem: "can't be parsed"}
	}
	for name, values := range query {
		if name != "ack" && name != "timeout" {
			return Wait{}, &rescind.InvalidError{
				Field: problem.PlainName(name), Problem: "is not a known parameter; the supported ones are " +
					"ack and timeout",
			}
		}
		if len(values) > 1 {
			return Wait{}, &rescind.InvalidError{Field: name, Problem: "is given twice"}
		}
	}
	wait.Ack, err = rescind.ParseAck(query.Get("ack"))
	if err != nil || query.Has("ack") && wait.Ack == rescind.AckDefault {
		return Wait{}, &rescind.InvalidError{
			Field: "ack", Problem: "must be local, majority, all or a number of other nodes up to 10000",
		}
	}
	if query.Has("timeout") {
		wait.Timeout, err = ParseWait(query.Get("timeout"))
	}
	return wait, err
}

// ParseWait parses a duration such as 500ms, or a plain number of seconds.
func ParseWait(s string) (time.Duration, error) {
	d, err := duration.ParseOrSeconds(s)
	if err != nil || d <= 0 || d > MaxWait {
		return 0, &rescind.InvalidError{
			Field: "timeout", Problem: "must be a duration such as 500ms, or a number of seconds, above 0 and at most 60s",
		}
	}
	return d, nil
}

// defaultWait returns how long to wait for other nodes, or 0 for the default of the node.
func (s *Service) defaultWait(r *http.Request) time.Duration {
	if r.Header["X-Forwarded-For"] == nil {
		return 0
	}
	return min(s.AckTimeout, proxiedWait)
}

// withoutParameters returns r without the query parameters for which drop is true.
func withoutParameters(r *http.Request, drop func(name string) bool) *http.Request {
	query := r.URL.Query()
	maps.DeleteFunc(query, func(name string, _ []string) bool { return drop(name) })
	r = r.Clone(r.Context())
	r.URL.RawQuery = query.Encode()
	return r
}
