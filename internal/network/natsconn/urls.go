package natsconn

import (
	"errors"
	"net/url"
	"slices"
	"strings"
)

var errURLs = errors.New("nats.url is malformed; write nats://host:port (or tls, ws, wss), separate several " +
	"with commas, and percent-encode special characters in a password or a token (in Go: cluster.Config.NATS.URL)")

// ParseURLs parses the addresses of servers, and gives each one a scheme if it has none. It refuses a list in which the
// client could take a part of a login for an address, because the client's errors quote addresses. The error quotes
// nothing.
func ParseURLs(list []string) ([]*url.URL, error) {
	var urls []*url.URL
	for _, text := range list {
		hasScheme := strings.Contains(text, "://")
		if !hasScheme {
			text = defaultScheme(urls) + "://" + text
		}

		u, err := url.Parse(text)
		if err != nil || !isServer(u) {
			return nil, errURLs
		}
		if !hasScheme && len(urls) > 0 && mayContinueLogin(urls[len(urls)-1], u) {
			return nil, errURLs
		}
		urls = append(urls, u)
	}
	return urls, nil
}

// defaultScheme returns the scheme of an address that follows earlier. The client connects to all servers by WebSocket
// or to none, and the first address decides.
func defaultScheme(earlier []*url.URL) string {
	if len(earlier) > 0 && slices.Contains([]string{"ws", "wss"}, earlier[0].Scheme) {
		return earlier[0].Scheme
	}
	return "nats"
}

// isServer reports whether u names a server, and has no rest of a login that a "/", "?" or "#" has cut in two.
func isServer(u *url.URL) bool {
	hasKnownScheme := slices.Contains([]string{"nats", "tls", "ws", "wss"}, u.Scheme)
	hasRestOfLogin := strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") || strings.HasSuffix(u.Host, ":") && u.Path != ""
	return hasKnownScheme && !hasRestOfLogin
}

// mayContinueLogin reports whether the comma between two addresses may instead stand inside a password or a token.
func mayContinueLogin(previous, next *url.URL) bool {
	switch {
	case next.User == nil:
		return false
	case previous.User == nil:
		return true
	}

	// The password may also have an "@" before its comma.
	return previous.Port() == "" && previous.User.String() != next.User.String()
}

// checkURLs is ParseURLs for a list with commas, which it splits as the client does.
func checkURLs(list string) error {
	var texts []string
	for text := range strings.SplitSeq(list, ",") {
		if text = strings.TrimSpace(text); text != "" {
			texts = append(texts, text)
		}
	}
	_, err := ParseURLs(texts)
	return err
}
