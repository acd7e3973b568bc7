package apiclient

// This file tells the reader of a verdict what it rests on. It names places, and never values.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"rescind/bench/internal/report"
)

// refreshName matches the names of refresh tokens.
var refreshName = regexp.MustCompile(`(?i)refresh|renew|(^|[^a-z])rt$`)

// Evidence says what the thief held, sent and left out. It is empty until [Client.Acquire] has returned a token.
func (c *Client) Evidence() []report.Fact {
	s := c.survey.Load()
	if s == nil {
		return nil
	}

	sent := fmt.Sprintf("%v with %s", c.Check, strings.Join(c.describeWays(s), "; with "))
	if c.HasRefresh() {
		sent += fmt.Sprintf("; after each window, %v", c.refresh)
	}
	if c.RenewsItself() {
		sent += " with the token itself"
	}
	controls := "before a logout, every URL accepted the token, and none accepted a request without a login"
	if c.HasRefresh() {
		controls += "; --refresh gave a working token"
	}
	if len(s.refused) > 0 {
		controls += "; these did not pass even then: " + strings.Join(s.refused, "; ")
	}
	leftOut := "other routes, or replicas that these URLs did not reach"
	if untried, _ := c.untriedRefresh(); untried != "" {
		leftOut = fmt.Sprintf("%s at a route that renews tokens; %s", untried, leftOut)
	}

	return []report.Fact{
		{Name: "The thief held", Value: c.describeHeld(s.token)},
		{Name: "It sent", Value: sent},
		{Name: "It did not try", Value: leftOut},
		{Name: "Controls", Value: controls},
	}
}

func (c *Client) describeHeld(t Token) string {
	held := t.source
	if c.tokens != nil {
		held = "the tokens of --tokens-file"
	}

	var others []field
	for _, f := range slices.Concat(t.credentials, fieldsOfCookies(t.jar.all())) {
		if _, isListed := findField(others, f.place); !isListed && f.place != t.from {
			others = append(others, f)
		}
	}
	if len(others) > 0 {
		held += ", and " + listPlaces(others)
	}
	return held
}

func (c *Client) describeWays(s *survey) []string {
	main := "the token in " + c.carrierOf(s.token)
	if s.token.isCookie() && len(s.token.jar.all()) > 1 {
		main += ", and all other cookies"
	}
	if s.token.isRenewed() {
		main += ", both as the login set them and as checks renewed them"
	}
	return append([]string{main}, s.passed...)
}

// carrierOf names the part of a check that has the token.
func (c *Client) carrierOf(t Token) string {
	switch {
	case c.Check.has(theToken):
		return "the place of {token}"
	case slices.ContainsFunc(c.headers, header.placesToken):
		return bearer.String()
	}
	var names []string
	for _, p := range t.places {
		names = append(names, p.String())
	}
	return strings.Join(names, " and ")
}

// CheckCaveat returns a clause for the verdict if --check returns a new token outside of a cookie. The thief
// keeps only cookies, so that token may outlive the logout unseen. Otherwise it returns "".
func (c *Client) CheckCaveat() string {
	s := c.survey.Load()
	if s == nil || len(s.offered) == 0 {
		return ""
	}
	return fmt.Sprintf("the new token that --check returns (%s) was not tried", listPlaces(s.offered))
}

// RefreshCaveat returns a clause for the verdict if the login returns what may be a refresh token, and
// --refresh does not get it. Otherwise it returns "".
func (c *Client) RefreshCaveat() string {
	switch untried, isNamed := c.untriedRefresh(); {
	case untried == "":
		return ""
	case isNamed:
		return fmt.Sprintf("the refresh token (%s) was not tried", untried)
	default:
		return fmt.Sprintf("what may be a refresh token (%s) was not tried", untried)
	}
}

// untriedRefresh returns the place of a refresh token, and whether its name says that it is one. A cookie that is
// hidden from scripts may be one under any name, if it comes beside a bearer token or has a path of its own.
func (c *Client) untriedRefresh() (where string, isNamed bool) {
	s := c.survey.Load()
	if s == nil {
		return "", false
	}
	t := s.token
	if c.HasRefresh() {
		return listPlaces(c.secretsBesideRefresh(t)), false
	}
	if p, exists := t.namedRefreshToken(); exists {
		return p.String(), true
	}
	for _, held := range t.original {
		isApart := !t.isCookie() || !held.coversPath(c.Check.Path())
		if held.isHTTPOnly && isApart && !t.isIn(held) {
			return place{kind: inCookie, name: held.name}.String(), false
		}
	}
	return "", false
}

// secretsBesideRefresh returns the login's other secrets, if --refresh gets the token itself and none of them.
func (c *Client) secretsBesideRefresh(t Token) []field {
	sent := c.refresh.holes()
	for _, h := range c.refreshHeaders {
		sent = slices.Concat(sent, h.value.holes)
	}
	getsToken := c.RenewsItself() || slices.Contains(sent, theToken)
	if !getsToken || slices.ContainsFunc(t.secrets, func(f field) bool { return slices.Contains(sent, f.place) }) {
		return nil
	}
	return t.secrets
}

// namedRefreshToken returns the place of another value of the login whose name says that it is a refresh token.
func (t Token) namedRefreshToken() (p place, exists bool) {
	for _, f := range slices.Concat(t.credentials, fieldsOfCookies(t.original)) {
		if f.place != t.from && refreshName.MatchString(f.name) {
			return f.place, true
		}
	}
	return place{}, false
}
