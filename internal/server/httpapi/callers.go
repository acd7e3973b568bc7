package httpapi

import "strings"

// callers is a set of the kinds of caller that a route accepts.
type callers uint8

const (
	byBearer   callers = 1 << iota // a user, with an access token
	byProvider                     // an identity provider
	byClient                       // an OAuth client
	byToken                        // the holder of the token in the request's body
	byReceiver                     // a receiver of security events
	byFollower                     // a reader of the feed
	byAdmin                        // an operator

	byAnyone callers = 0 // the route needs no credentials
)

// String lists the callers for the index page, as in "provider, client or admin".
func (c callers) String() string {
	var names []string
	for i, name := range []string{"bearer", "provider", "client", "token", "receiver", "follower", "admin"} {
		if c&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " or " + names[last]
	}
	return strings.Join(names, "")
}
