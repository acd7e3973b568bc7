package revoke

import (
	"net/http"
	"net/url"
	"rescind/httpapi/wire"
	"time"

	"rescind"
	"rescind/internal/duration"
)

// MaxWait is the maximum of the parameter ?timeout=. It bounds how long a client can keep a revocation request
// open.
const MaxWait = time.Minute

// Confirmation parses ?ack= and ?timeout=, which say on how many nodes a revocation must be durable and how long to
// wait for that. An omitted parameter yields the zero value. Asking for more nodes than exist is allowed and leads
// to 202, because a node may be about to join.
//
// Other parameters are refused, because a misspelt "ack" would silently weaken the guarantee. Errors are of type
// *rescind.InvalidError and never quote a value.
func Confirmation(r *http.Request) (ack rescind.Ack, timeout time.Duration, err error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return ack, 0, &rescind.InvalidError{Field: "query", Problem: "can't be parsed"}
	}
	for name, values := range query {
		if name != "ack" && name != "timeout" {
			return ack, 0, &rescind.InvalidError{
				Field: wire.PlainName(name), Problem: "is not a known parameter; the supported ones are " +
					"ack and timeout",
			}
		}
		if len(values) > 1 {
			return ack, 0, &rescind.InvalidError{Field: name, Problem: "is given twice"}
		}
	}
	ack, err = rescind.ParseAck(query.Get("ack"))
	if err != nil || query.Has("ack") && ack == rescind.AckDefault {
		return ack, 0, &rescind.InvalidError{
			Field: "ack", Problem: "must be local, majority, all or a number of other nodes up to 10000",
		}
	}
	if query.Has("timeout") {
		timeout, err = ParseWait(query.Get("timeout"))
	}
	return ack, timeout, err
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
