package apiclient

// This file logs a user in, and copies what the API returns.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// ErrNoSuchUser matches the error of a login after the last of the API's numbered accounts, or of the file's tokens.
var ErrNoSuchUser = errors.New("no more users")

// unknownUserStatuses are the answers of APIs to the login of an account that does not exist.
var unknownUserStatuses = []int{
	http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound,
	http.StatusUnprocessableEntity,
}

// LogIn returns a token of a user. A login may answer with a redirect, if that sets the token.
func (c *Client) LogIn(ctx context.Context, at *Replica, user int) (Token, Answer, error) {
	if c.tokens != nil {
		fromFile := Answer{Status: http.StatusOK}
		if user > len(c.tokens) {
			return Token{}, fromFile, fmt.Errorf("%w: --tokens-file has no token number %d", ErrNoSuchUser, user)
		}
		t := c.tokens[user-1]
		t.fillJar(nil)
		return c.withVariants(t), fromFile, nil
	}

	visitor, a, err := c.visit(ctx, at, user)
	if err != nil {
		return Token{}, a, err
	}
	a = c.send(ctx, at, c.login, visitor)
	if slices.Contains(unknownUserStatuses, a.Status) && user > 1 && c.login.has(theNumber) {
		return Token{}, a, fmt.Errorf("%w: %w", ErrNoSuchUser, a.errorf("the account with {n} = %d is refused", user))
	}
	t, err := c.readLogin(a, visitor)
	if err != nil {
		return Token{}, a, err
	}

	if a, err = c.completeValues(ctx, at, &t, visitor, a); err != nil {
		return Token{}, a, err
	}
	return c.withVariants(t), a, nil
}

// newVisitor returns a user's session before its first request.
func (c *Client) newVisitor(user int) Token {
	number := strconv.Itoa(user)
	return Token{fields: []field{newField(theUser, c.userPrefix+number), newField(theNumber, number)}}
}

// visit calls --before-login, if it is given. It returns the session so far, which has no token.
func (c *Client) visit(ctx context.Context, at *Replica, user int) (Token, Answer, error) {
	visitor := c.newVisitor(user)
	if c.beforeLogin == nil {
		return visitor, Answer{}, nil
	}

	a := c.send(ctx, at, c.beforeLogin, visitor)
	visitor.jar = visitor.jar.with(a.cookies()...)
	turnsAway := a.isRedirect() || a.Refused() // Such an answer may still hand out a CSRF cookie.
	isUseful := a.Accepted() || (turnsAway && len(visitor.jar.all()) > 0)
	if !isUseful {
		return Token{}, a, a.Err()
	}

	visitor.fields = append(visitor.fields, fieldsOf(a)...)
	if missing, isMissing := visitor.lacks(c.login.holes()); isMissing {
		return Token{}, a, a.errorf("it gives the login no value for {%s}. %s", missing, a.contents())
	}
	return visitor, a, nil
}

// readLogin returns the token in the answer to a visitor's login, or explains why there is none.
func (c *Client) readLogin(a Answer, visitor Token) (Token, error) {
	if !a.Accepted() && !a.isRedirect() {
		return Token{}, a.Err()
	}
	if len(a.body) > maxAnswer {
		return Token{}, a.errorf("the answer is larger than the limit of 1 MiB")
	}

	t, err := c.tokenIn(a, visitor)
	switch {
	case err == nil:
		return t, nil
	case a.header.Get("Content-Encoding") != "":
		return Token{}, a.errorf("its body has a Content-Encoding, which the bench does not decode")
	case a.isRedirect():
		return Token{}, a.errorf("the bench follows no redirect, and this one has %v. %s", err, a.contents())
	}
	return Token{}, a.errorf("it returns %v. %s", err, a.contents())
}

// tokenIn returns the token in the answer to a visitor's login, with the values of that answer.
func (c *Client) tokenIn(a Answer, visitor Token) (Token, error) {
	cookies := visitor.jar.with(a.cookies()...)
	fields := fieldsOf(a)
	searched := fields
	if c.tokenFrom.kind == inCookie { // A login may promote the visitor's session without a new cookie.
		searched = slices.Concat(fields, fieldsOfCookies(cookies.all()))
	}
	found, err := tokenFields(searched, c.tokenFrom)
	if err != nil {
		return Token{}, err
	}

	t := Token{
		value:       found[0].value,
		from:        found[0].place,
		source:      "the token from " + found[0].place.String(),
		fields:      c.neededAmong(fields),
		credentials: credentialsAmong(fields),
	}
	if c.HasRefresh() {
		t.secrets = t.secretsAmong(fields)
	}
	for _, f := range found {
		to := bearer
		if f.kind == inCookie {
			to = f.place
		}
		if !slices.Contains(t.places, to) {
			t.places = append(t.places, to)
		}
	}
	if c.tokenTo != (place{}) {
		t.places = []place{c.tokenTo}
	}
	t.fillJar(cookies)
	return t, nil
}

// completeValues finds the values that later requests need, and that the login's answer lacks. It returns the login's
// answer, or the one that has failed.
//
// Rails, Laravel and Spring replace their CSRF value at a login, and then only redirect. So the page of --check comes
// first, and the visitor's older values last.
func (c *Client) completeValues(
	ctx context.Context, at *Replica, t *Token, visitor Token, login Answer,
) (Answer, error) {
	fromLogin := t.fields
	fromVisit := c.neededAmong(visitor.fields)
	t.fields = c.otherLinksLast(slices.Concat(fromLogin, fromVisit))
	mayBeStale := func(p place) bool {
		f, isFresh := findField(fromLogin, p)
		return p.name != "" && (!isFresh || c.isInOtherLink(f))
	}
	if !slices.ContainsFunc(c.needed, mayBeStale) {
		return login, nil
	}

	page := c.Ask(ctx, at, *t)
	if page.Failed() || page.Status == http.StatusTooManyRequests {
		return page, page.Err()
	}
	if page.Accepted() {
		t.fields = c.otherLinksLast(slices.Concat(fromLogin, c.neededAmong(fieldsOf(page)), fromVisit))
	}
	if missing, isMissing := t.lacks(c.needed); isMissing {
		return login, login.errorf("it gives no value for {%s}, and neither does --check or --before-login. %s",
			missing, login.contents())
	}
	return login, nil
}

// neededAmong returns the fields that placeholders name. A load holds many sessions, so it keeps no others.
//
// A page may give each of its forms and links another value under the same name, so the logout's link comes first.
func (c *Client) neededAmong(fields []field) (needed []field) {
	isForOthers := func(f field) bool { return !c.isInLogoutLink(f) }
	fields = append(slices.DeleteFunc(slices.Clone(fields), isForOthers), fields...)

	for _, p := range c.needed {
		if f, exists := findField(fields, p); exists {
			needed = append(needed, f)
		}
	}
	return needed
}

// otherLinksLast makes the parameters of other links than the logout's the last resort, whichever answer has had them.
func (c *Client) otherLinksLast(fields []field) []field {
	return append(slices.DeleteFunc(slices.Clone(fields), c.isInOtherLink), fields...)
}

func (c *Client) isInOtherLink(f field) bool { return f.link != nil && !c.isInLogoutLink(f) }

// isInLogoutLink reports whether the query of --logout needs the field, and the field's link has the path and the fixed
// parameters of that route.
func (c *Client) isInLogoutLink(f field) bool {
	if f.link == nil || !c.Logout.query.has(f.place) {
		return false
	}

	wanted, _ := url.ParseQuery(strings.TrimPrefix(c.Logout.query.sample(), "?")) // It skips a malformed parameter.
	for name := range wanted {
		if value := wanted.Get(name); value != madeUp && value != f.link.Query().Get(name) {
			return false
		}
	}
	page := url.URL{Path: c.Check.Path()}
	return strings.HasSuffix(page.ResolveReference(f.link).Path, c.Logout.Path())
}

func (c *Client) withVariants(t Token) Token {
	t.variants = sync.OnceValue(func() []Token { return c.variantsOf(t) })
	return t
}
