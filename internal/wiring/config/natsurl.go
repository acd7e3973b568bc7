package config

import (
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"

	"rescind/internal/network/natsconn"
	"rescind/internal/wiring/settingtext"
)

// natsURLs is nats.url. The field keeps the credentials in the URLs, but they are never shown.
func natsURLs(field *string) codec { return single(field, showNATSURLs, optional(parseNATSURLs)) }

func showNATSURLs(list string) string {
	urls := settingtext.Split(list)
	for i, u := range urls {
		urls[i] = natsconn.Redact(u)
	}
	return strings.Join(urls, ",")
}

// parseNATSURLs checks a list of URLs, and gives each one a scheme if it has none.
func parseNATSURLs(list string) (string, error) {
	want := "nats://host:port (or tls, ws, wss), several separated by commas"
	if strings.Contains(list, "@") {
		want += "; percent-encode special characters in a password"
	}

	texts := settingtext.Split(list)
	urls, err := natsconn.ParseURLs(texts)
	lacksAddress := func(u *url.URL) bool { return !address(withPort(u), false) }
	if err != nil || len(urls) == 0 || slices.ContainsFunc(urls, lacksAddress) {
		return "", errors.New(want)
	}

	for i, text := range texts {
		if !strings.Contains(text, "://") {
			texts[i] = urls[i].Scheme + "://" + text
		}
	}
	return strings.Join(texts, ","), nil
}

// withPort returns the URL's host:port, with NATS's usual port if it has none.
func withPort(u *url.URL) string {
	if u.Port() == "" {
		return net.JoinHostPort(u.Hostname(), natsPort)
	}
	return u.Host
}
