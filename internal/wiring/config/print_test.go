package config

import (
	"slices"
	"strings"
	"testing"
)

// withQueries returns a settings file in which each address that the node calls has this query.
func withQueries(query string) string {
	return strings.ReplaceAll(`
tracing: {otlp-endpoint: "https://collector.example/v1?QUERY"}
tokens:
  issuers:
    - issuer: https://login.example
      algorithms: [ES256]
      jwks-url: https://login.example/keys?QUERY
      events-audience: [api]
      events-poll-url: https://login.example/events?QUERY
      status-lists: ["https://login.example/lists?QUERY"]
      status-jwks-url: https://login.example/status?QUERY
`, "QUERY", query)
}

func TestTheQueryOfAURLIsNotPrinted(t *testing.T) {
	c := mustLoad(t, nil, nil, withQueries("code=hunter2"))
	var shown strings.Builder
	c.Print(&shown, false)
	c.PrintJSON(&shown, false)
	if text := shown.String(); strings.Contains(text, "hunter2") || strings.Count(text, "?...") != 10 {
		t.Errorf("want five hidden queries in each form, got\n%s", text)
	}

	changed := c.Changed(mustLoad(t, nil, nil, withQueries("code=rotated")))
	if !slices.Contains(changed, "tokens.issuers") {
		t.Errorf("a reload misses a new key: only %v have changed", changed)
	}
}

func TestAHiddenQueryIsNotLoaded(t *testing.T) {
	_, err := load(nil, nil, withQueries("..."))
	if err == nil || strings.Count(err.Error(), "config print") != 4 {
		t.Errorf("got %v, want advice for each of the issuer's four URLs", err)
	}
}

func TestAProblemRepeatsNoQuery(t *testing.T) {
	_, err := load(nil, nil, strings.ReplaceAll(withQueries("code=hunter2"), "https:", "ftp:"))
	if err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v, want problems without the key", err)
	}
}
