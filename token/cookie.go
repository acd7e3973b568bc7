package token

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"rescind/internal/base/userfile"
	"rescind/token/internal/strict"
)

// maxChunks bounds the cookies of one request that belong to one name. A browser holds about 4 KiB in each.
const maxChunks = 32

var (
	errTooManyChunks = refuse(ErrRequest, "request",
		fmt.Sprintf("the token's cookie has more than %d chunks and repetitions", maxChunks))
	errMissingChunk = refuse(ErrRequest, "request", "a chunk of the token's cookie is missing")
	errNestedCookie = refuse(ErrRequest, "request", "the token's cookie does not follow a semicolon")
)

// FromCookie takes the token from a cookie. It joins a token that is split into the cookies name.0, name.1 and so on,
// and ignores the chunks that an earlier, longer token has left behind.
// It refuses cookies that hold different tokens, because a backend might use any of them. A logout through
// [Places.ReadLogoutFrom] ends them all.
//
// A browser sends cookies with requests that other sites make. [Middleware] and the logouts ignore those cookies, but
// the Extractor itself and [Places.Read] do not.
func FromCookie(name string) Extractor {
	name = strings.Clone(name)
	return func(r *http.Request) (string, error) {
		var c tokenCookie
		if err := c.read(r, name); err != nil {
			return "", err
		}
		return c.token()
	}
}

// ambiguousCookie is the ErrRequest of cookies that are not exactly one token. An Extractor can return only one token,
// so the error carries the others to [Places].
type ambiguousCookie struct {
	error
	candidates []string // not empty
}

func (e *ambiguousCookie) Unwrap() error { return e.error }

// tokenCookie holds the values that a request has for one cookie and its chunks. A browser repeats a name if it holds
// that cookie for several paths or domains.
type tokenCookie struct {
	whole  []string
	chunks [][]string // by the chunk's number
	count  int        // of all values, also the empty ones

	// nested is set if a value came from within another cookie. Some backends read it, so it must be checked. Whoever
	// can set that other cookie has chosen it, so it must identify nobody.
	nested bool
}

// read collects the values of the cookie name. It does not use net/http's parser, which silently drops a value with a
// quote or a backslash that other frameworks decode.
func (c *tokenCookie) read(r *http.Request, name string) error {
	for _, line := range r.Header["Cookie"] {
		for pair := range strings.SplitSeq(line, ";") {
			pair = strings.TrimSpace(pair)
			key, value, _ := strings.Cut(pair, "=")
			key = strings.TrimSpace(key)
			if number, belongs := chunkNumber(key, name); belongs {
				if err := c.add(number, value); err != nil {
					return err
				}
				noteCookie(r, key)
			}
			if err := c.readNested(pair, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// readNested collects the values of the cookie name that follow a comma or a space within pair. Python's http.cookies
// starts a new cookie there, and some proxies join Cookie headers with commas.
func (c *tokenCookie) readNested(pair, name string) error {
	const separators = ", \t"
	for {
		before, after, found := strings.Cut(pair, "=")
		if !found {
			return nil
		}
		before, pair = strings.TrimRight(before, " \t"), after
		last := strings.LastIndexAny(before, separators)
		number, belongs := chunkNumber(before[last+1:], name)
		if last < 0 || !belongs {
			continue
		}
		value := strings.TrimSpace(after)
		if end := strings.IndexAny(value, separators); end >= 0 {
			value = value[:end]
		}
		c.nested = c.nested || unquote(value) != ""
		if err := c.add(number, value); err != nil {
			return err
		}
	}
}

// notSplit is the chunk number of a cookie that holds a whole token.
const notSplit = -1

// chunkNumber reports whether key names the cookie name or one of its chunks.
func chunkNumber(key, name string) (number int, belongs bool) {
	suffix, ok := strings.CutPrefix(key, name)
	if !ok || suffix == "" {
		return notSplit, ok
	}
	digits, ok := strings.CutPrefix(suffix, ".")
	if !ok || digits == "" || strings.Trim(digits, "0123456789") != "" {
		return 0, false
	}
	number, _ = strconv.Atoi(digits) // An overflow yields the largest int.
	return number, true
}

func unquote(value string) string {
	if len(value) > 1 && value[0] == '"' && value[len(value)-1] == '"' {
		return value[1 : len(value)-1]
	}
	return value
}

func (c *tokenCookie) add(number int, value string) error {
	if c.count++; c.count > maxChunks || number >= maxChunks {
		return errTooManyChunks
	}
	switch value = unquote(strings.TrimSpace(value)); {
	case value == "": // Some servers delete a cookie by emptying it.
	case number == notSplit:
		c.whole = append(c.whole, value)
	default:
		for len(c.chunks) <= number {
			c.chunks = append(c.chunks, nil)
		}
		c.chunks[number] = append(c.chunks[number], value)
	}
	return nil
}

// token returns the one token that c holds. Repetitions of that token count once.
func (c *tokenCookie) token() (string, error) {
	c.dropStaleChunks()
	var found Presented
	found.add(c.whole...)
	found.add(c.joined()...)
	switch {
	case c.nested:
		return "", &ambiguousCookie{errNestedCookie, found.All()}
	case slices.ContainsFunc(c.chunks, func(copies []string) bool { return len(copies) == 0 }):
		return "", &ambiguousCookie{errMissingChunk, found.All()}
	case len(found.Others) > 0:
		return "", &ambiguousCookie{errSeveralTokens, found.All()}
	case found.Token == "":
		return "", errNoToken
	}
	return found.Token, nil
}

// joined returns the tokens that the chunks may form. A browser sends the copies of each chunk in the same order, so
// the n-th copies belong together. Where the next chunk has fewer copies, any of the tokens may have ended, and each is
// a candidate. Only a real token has a valid signature.
func (c *tokenCookie) joined() (candidates []string) {
	tokens := 0
	for _, copies := range c.chunks {
		tokens = max(tokens, len(copies))
	}
	for n := range tokens {
		var text strings.Builder
		for i, copies := range c.chunks {
			if len(copies) == 0 {
				continue
			}
			text.WriteString(copies[min(n, len(copies)-1)])
			if i+1 == len(c.chunks) || len(c.chunks[i+1]) < len(copies) || isComplete(text.String()) {
				candidates = append(candidates, text.String())
			}
		}
	}
	return candidates
}

// The code below recognises stale chunks. A server that replaces a long token with a shorter one often leaves the last
// cookies of the long token in the browser.

// dropStaleChunks removes the chunks that follow a complete token. A backend that appends them gets an invalid
// signature, so they can hide no revoked token. Repeated chunks stay, because they may belong to another token.
func (c *tokenCookie) dropStaleChunks() {
	if len(c.chunks) < 2 || slices.ContainsFunc(c.chunks, func(copies []string) bool { return len(copies) > 1 }) {
		return
	}
	text := func(chunks [][]string) string { return strings.Join(slices.Concat(chunks...), "") }
	if rest := text(c.chunks); len(c.chunks[0]) == 0 {
		if len(c.whole) > 0 && strings.Count(rest, ".") < 2 && !strings.ContainsAny(rest, `%\`) {
			c.chunks = nil // The token now fits into one cookie, and the rest cannot be a token.
		}
		return
	}
	for n := len(c.chunks); n > 0; n-- {
		if len(c.chunks[n-1]) > 0 && isComplete(text(c.chunks[:n])) {
			c.chunks = c.chunks[:n]
			return
		}
	}
}

// isComplete reports whether the last part of raw has the length that the header calls for.
func isComplete(raw string) bool {
	const mostParts, longestHeader = 5, 2048 // Anybody can make a node parse that header once for each chunk.
	parts := strings.SplitN(raw, ".", mostParts+1)
	if len(parts[0]) > longestHeader {
		return false
	}
	decoded, _ := strict.DecodeSegment(parts[0])
	field := func(name string) string { return strings.Trim(string(strict.FindClaim(decoded, name)), `"`) }
	switch len(parts) {
	case 3:
		return userfile.IsWholeEnd(field("alg"), parts[2])
	case mostParts:
		return userfile.IsWholeEnd(field("enc"), parts[mostParts-1])
	}
	return false
}

// ClearDeadCookies adds to h, the headers of a refusal of r, the deletion of each cookie whose token can never pass
// again. A page cannot delete an HttpOnly cookie, so an optional route that also serves the login would otherwise
// refuse that browser for ever.
//
// A cookie blocks a login if the route is optional and the cookie is the first place with a token.
func (v *Verifier) ClearDeadCookies(h http.Header, r *http.Request, places Places, optional bool) {
	var dead []string
	for _, place := range places {
		var read []string
		found, _, _ := Places{place}.read(r.WithContext(context.WithValue(r.Context(), cookiesKey{}, &read)))
		mayPass := func(raw string) bool { return !v.isDead(raw, optional) }
		if len(read) > 0 && found.Token != "" && !slices.ContainsFunc(found.All(), mayPass) {
			dead = append(dead, read...)
		}
		optional = optional && found.Token == ""
	}
	clearCookies(h, r, dead, true)
}

// isDead reports whether raw can never again pass a check, even at a refresh route. A token that a rotation has retired
// is dead only once Rotate refuses a repeat. Until then, the browser may have just stored the successor in that cookie.
//
// With blocksLogin, a malformed, forged or expired token is dead too. Otherwise its cookie stays, because the
// application may need that value, and a logout with an expired token still ends the session.
func (v *Verifier) isDead(raw string, blocksLogin bool) bool {
	_, err := v.verify(raw, verifyOptions{purpose: forOtherToken})
	if errors.Is(err, ErrRevoked) {
		anyUse := Inspection{AllowExpired: true, Types: forOtherToken.rules().otherTypes, AnyAudience: true}
		t, err := v.verify(raw, verifyOptions{purpose: forInspection, relaxed: anyUse})
		endsForGood := func(f Finding) bool { return f.endsForGood(t) }
		return err == nil && (t.isReplay() || slices.ContainsFunc(v.lookUps(t), endsForGood))
	}
	return errors.Is(err, ErrPredated) ||
		blocksLogin && (errors.Is(err, ErrExpired) || errors.Is(err, ErrSignature) || errors.Is(err, ErrMalformed))
}
