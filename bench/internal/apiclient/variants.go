package apiclient

// This file has the other ways in which a thief can use what a login returns. A logout that ends a bearer token may
// leave a session cookie alive, and an API that sees both may look only at the dead one.

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
)

// variantsOf returns the parts of a session that may pass on their own.
func (c *Client) variantsOf(t Token) []Token {
	variants := c.cookieVariantsOf(t)
	if len(c.Check.holes()) > 0 { // Introspection calls a refresh token active, although no route would accept it.
		return variants
	}

	to := bearer
	if c.tokenTo.kind == inHeader {
		to = c.tokenTo
	}
	isListed := map[string]bool{t.value: !t.isCookie()}
	for _, f := range t.credentials {
		if isListed[f.value] {
			continue
		}
		isListed[f.value] = true

		other := t.withoutToken()
		other.value = f.value
		other.places = []place{to}
		other.checksWithCookies = false
		way := f.place.String() + " in " + to.String()
		variants = append(variants, other.asPart(way, way))
	}
	return variants
}

func (c *Client) cookieVariantsOf(t Token) (variants []Token) {
	cookies := t.jar.all()
	isInHeader := slices.ContainsFunc(t.places, func(p place) bool { return p.kind == inHeader })
	isPlaced := c.Check.has(theToken) || slices.ContainsFunc(c.headers, header.placesToken)
	if len(cookies) > 0 && (isInHeader || isPlaced) {
		all := t.withoutToken()
		all.jar = t.jar.with()
		all.checksWithCookies = true
		variants = append(variants, all.asPart("all cookies", "only "+listCookies(cookies)))
	}

	if t.isCookie() && len(cookies) > 1 {
		alone := t // A balancer's cookie would keep every check at the replica that has got the logout.
		alone.checksWithCookies = false
		others := t.withoutToken() // A cookie for "remember me" may open a new session.
		variants = append(variants, alone.asPart("the token's cookie", "only "+c.carrierOf(t)))
		variants = append(variants, others.asPart("the other cookies", "only "+listCookies(others.jar.all())))
	}
	return variants
}

func (t Token) asPart(part, way string) Token {
	t.part = part
	t.way = way
	return t
}

func listCookies(cookies []cookie) string { return listPlaces(fieldsOfCookies(cookies)) }

// withOriginalCookies returns a copy of the token as the login has returned it. The copy has a jar of its own.
func (t Token) withOriginalCookies() Token {
	t.way = "the login's original cookies (" + listCookies(t.original) + ")"
	t.jar = &jar{cookies: t.original}
	return t
}

// survey is what the client has learnt from its first token.
type survey struct {
	token           Token
	passed, refused []string // These are the ways of the variants, by their fate before the logout.
	usableParts     []string // These are the parts of the variants that have passed.
	offered         []field  // A check has returned these tokens, which the login had not.

	acceptsOutdated bool // A check has renewed the login's cookies, and the original ones have still passed.
}

// surveyVariants finds out which variants of a live token pass. Only those can show a logout.
func (c *Client) surveyVariants(ctx context.Context, at *Replica, t Token) error {
	check := c.awaitPass(ctx, at, t)
	if !check.Accepted() && !check.Refused() {
		return check.Err()
	}

	s := &survey{token: t, offered: t.newTokensIn(check)}
	for _, variant := range t.variants() {
		var a Answer
		for range BalancerConnections { // Perhaps only the worker that has served the login knows the session.
			a = c.persist(ctx, Answer.Failed, func() Answer { return c.Ask(ctx, at.Spread(), variant) })
			if !a.Refused() {
				break
			}
		}

		switch {
		case a.Accepted():
			s.passed = append(s.passed, variant.way)
			s.usableParts = append(s.usableParts, variant.part)
		case a.Unavailable() || a.Status == http.StatusTooManyRequests:
			return a.Err()
		default:
			s.refused = append(s.refused, variant.way)
		}
	}

	if t.isRenewed() {
		a := c.persist(ctx, Answer.Failed, func() Answer { return c.Ask(ctx, at, t.withOriginalCookies()) })
		if a.Unavailable() || a.Status == http.StatusTooManyRequests {
			return a.Err()
		}
		s.acceptsOutdated = a.Accepted()
	}
	c.survey.Store(s)
	return nil
}

// newTokensIn returns the tokens in a check's body and headers that the login has not returned.
func (t Token) newTokensIn(check Answer) (tokens []field) {
	for _, f := range fieldsOf(check) {
		isAtTokensPlace := f.place == t.from && f.kind != inBody && f.value != ""
		isToken := f.kind != inCookie && (isJWT(f.value) || isAtTokensPlace)
		isSame := func(held field) bool { return held.value == f.value }
		isHeld := f.value == t.value || slices.ContainsFunc(t.credentials, isSame)
		if isToken && !isHeld {
			tokens = append(tokens, f)
		}
	}
	return tokens
}

// waysOf returns the token, and those of its variants that the API accepts.
func (c *Client) waysOf(t Token) []Token {
	ways := []Token{t}
	s := c.survey.Load()
	if s == nil || len(s.passed) == 0 {
		return ways
	}
	for _, variant := range t.variants() {
		if slices.Contains(s.usableParts, variant.part) {
			ways = append(ways, variant)
		}
	}
	return ways
}

// AskEveryWay checks a token whose logout has been sent. It returns a refusal only if the replica refuses the token,
// each of its variants, and the login's cookies as they were before a check renewed them.
func (c *Client) AskEveryWay(ctx context.Context, at *Replica, t Token) (a Answer) {
	ways := c.waysOf(t)
	if t.isRenewed() { // This way comes last, because an API may end a session when it sees an outdated cookie.
		ways = append(ways, t.withOriginalCookies())
	}

	// With a fixed number of requests, a balancer that takes turns would show each way to the same replica every time.
	if len(ways) > 1 && at == at.Spread() && rand.N(2) == 0 {
		ways = slices.Insert(ways, 0, t)
	}
	at = at.pinned()
	for _, way := range ways {
		if a = c.Ask(ctx, at, way); !a.Refused() {
			break
		}
	}
	return a
}
