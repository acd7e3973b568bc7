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

// parseNATSURLs checks a list of URLs, and gives the scheme nats to each one that has none.
func parseNATSURLs(list string) (string, error) {
	want := "nats://host:port (or tls, ws, wss), several separated by commas"
	if strings.Contains(list, "@") {
		want += "; percent-encode special characters in a password"
	}
	var urls []string
	for _, part := range settingtext.Split(list) {
		hasLogin := strings.Contains(part, "@")
		if !strings.Contains(part, "://") {
			if hasLogin && len(urls) > 0 && !strings.Contains(urls[len(urls)-1], "@") {
				return "", errors.New(want) // The comma may be part of a password, whose start would become a host.
			}
			part = "nats://" + part
		}
		u, err := url.Parse(part)
		if err != nil || !slices.Contains([]string{"nats", "tls", "ws", "wss"}, u.Scheme) || !address(withPort(u), false) ||
			strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") || strings.HasSuffix(u.Host, ":") && u.Path != "" {
			return "", errors.New(want)
		}
		urls = append(urls, part)
	}
	if urls == nil {
		return "", errors.New(want)
	}
	return strings.Join(urls, ","), nil
}

// withPort returns the URL's host:port, with NATS's usual port if it has none.
func withPort(u *url.URL) string {
	if u.Port() == "" {
		return net.JoinHostPort(u.Hostname(), natsPort)
	}
	return u.Host
}
