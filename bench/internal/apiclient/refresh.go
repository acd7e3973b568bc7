package apiclient

// This file tries to get a new token from --refresh.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rescind/bench/internal/measure"
)

// HasRefresh reports whether --refresh is given.
func (c *Client) HasRefresh() bool { return c.refresh != nil }

// RenewsItself reports whether --refresh gets the token itself, which [Client.ProveRefresh] decides.
func (c *Client) RenewsItself() bool { return c.renewsItself.Load() }

// hidesToken reports whether the route gets the token only where its own flags place it. An API that sees a dead token
// may end the whole session, so a thief with a refresh token does not show it.
func (c *Client) hidesToken(route *Route) bool { return route == c.refresh && !c.RenewsItself() }

// ProveRefresh fails unless --refresh gives a working token before a logout. If the route gives none without the token,
// and the login names no refresh token, then the route gets the token itself from now on.
func (c *Client) ProveRefresh(ctx context.Context) error {
	login, _, err := c.LogInAndRefresh(ctx)
	failure, isAnswer := errors.AsType[answerError](err)
	isRefused := isAnswer && !failure.answer.Unavailable() && failure.answer.Status != http.StatusTooManyRequests
	_, hasRefreshToken := login.namedRefreshToken()
	if !isRefused || login.value == "" || hasRefreshToken {
		return err
	}

	c.renewsItself.Store(true)
	_, _, err = c.LogInAndRefresh(ctx)
	return err
}

// LogInAndRefresh returns a login's token, and a working one from --refresh. It has a login of its own, because refresh
// tokens rotate. If only the refresh fails, it returns the login's token with the error.
func (c *Client) LogInAndRefresh(ctx context.Context) (login, renewed Token, err error) {
	at := c.Replicas[0]
	if login, err = c.logInPatiently(ctx, at, 1); err != nil {
		return Token{}, Token{}, err
	}
	if err := c.seePass(ctx, at, login); err != nil {
		return Token{}, Token{}, err
	}

	renewed, err = c.renewedBy(c.send(ctx, at, c.refresh, login), login)
	if err == nil && renewed.Equal(login) { // JWTs without an ID are equal within a second.
		measure.Sleep(ctx, time.Second)
		renewed, err = c.renewedBy(c.send(ctx, at, c.refresh, renewed), renewed)
	}
	if err == nil {
		err = c.seePass(ctx, at, renewed)
	}
	if err != nil {
		const rule = "--refresh must work before a logout, or its refusal afterwards would prove nothing"
		return login, Token{}, fmt.Errorf("%w. %s", err, rule)
	}
	return login, c.withVariants(renewed), nil
}

// LogOutStale logs out a user whose refresh token somebody else has used. If the API refuses that logout, the user's
// client refreshes and tries again, which lets the API detect the reuse. An error means that the API gave no verdict.
func (c *Client) LogOutStale(ctx context.Context, at *Replica, t Token) (Answer, error) {
	a, refusal := c.LogOut(ctx, at, c.Logout, t)
	if refusal != nil && !isInconclusive(a) {
		a = c.send(ctx, at, c.refresh, t)
		if renewed, err := c.renewedBy(a, t); err == nil {
			a, _ = c.LogOut(ctx, at, c.Logout, renewed)
		}
	}
	if isInconclusive(a) {
		return a, a.Err()
	}
	return a, nil
}

// isInconclusive reports whether an answer says nothing about the request's tokens.
func isInconclusive(a Answer) bool {
	return a.Failed() || a.Status == http.StatusTooManyRequests || len(a.body) > maxAnswer
}

// Renews reports whether --refresh still gives a token that some replica accepts. It asks up to tries times, because
// the route may have several workers. An error means that the API has given no verdict.
func (c *Client) Renews(ctx context.Context, at *Replica, t Token, tries int) (bool, error) {
	hasGivenToken := false
	for ; tries > 0; tries-- {
		a := c.send(ctx, at.Spread(), c.refresh, t)
		if isInconclusive(a) {
			return false, a.Err() // A second try would prove nothing, because the first may have consumed the token.
		}
		renewed, refusal := c.renewedBy(a, t)
		if refusal != nil {
			continue
		}

		passes, err := c.passesAnywhere(ctx, renewed)
		if passes || err != nil || hasGivenToken {
			return passes, err
		}

		// A logout may end all tokens that are issued in the same second. That second has passed during the checks, so
		// the next token may pass.
		hasGivenToken = true
		t = renewed
		tries++
	}
	return false, nil
}

func (c *Client) passesAnywhere(ctx context.Context, t Token) (bool, error) {
	errPasses := errors.New("the token passes")
	err := c.atEachReplica(ctx, func(at *Replica) error {
		switch a := c.awaitPass(ctx, at.Spread(), t); {
		case a.Accepted():
			return errPasses
		case !a.Refused():
			return a.Err()
		}
		return nil
	})
	if errors.Is(err, errPasses) {
		return true, nil
	}
	return false, err
}

// renewedBy returns the session with the token in the answer of --refresh, or an error if that answer has none.
func (c *Client) renewedBy(a Answer, t Token) (Token, error) {
	if !a.Accepted() && !a.isRedirect() {
		return Token{}, a.Err()
	}
	fields := fieldsOf(a)
	found, exists := successorOf(t.from, fields)
	if !exists {
		return Token{}, a.errorf("it returns no token at %s, and no single JWT. %s", t.from, a.contents())
	}

	old := t.withoutToken()
	t.value = found.value
	t.source = "the token from --refresh"
	t.fields = slices.Concat([]field{{place: t.from, value: found.value, raw: found.raw}}, fields, old.fields)
	t.fillJar(old.jar.with(a.cookies()...))
	return t, nil
}

// successorOf finds a new token at the place of the login's token, as the one JWT, or under the same key elsewhere in
// JSON. GraphQL puts each answer under the name of its mutation.
func successorOf(from place, fields []field) (field, bool) {
	for _, p := range []place{from, {}} {
		if found, err := tokenFields(fields, p); err == nil {
			return found[0], true
		}
	}
	for _, f := range fields {
		if f.kind == inJSON && f.key() == from.key() && isSendable(f.value) {
			return f, true
		}
	}
	return field{}, false
}

// key returns the last part of a path in JSON.
func (p place) key() string { return p.name[strings.LastIndex(p.name, ".")+1:] }
