package services

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"net/url"
	"sync"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/guard/sessions"
)

// user has one session. Any goroutine may call the functions in this file, except for awaitPromise.
type user struct {
	*judge.Token
	name         string
	refreshToken string
}

func (v *service) logIn() user {
	name := "user-" + rand.Text()[:8]
	return v.takeTokens(name, "POST /login/"+name)
}

func (v *service) refresh(u user) user {
	return v.takeTokens(u.name, "POST /refresh?token="+url.QueryEscape(u.refreshToken))
}

func (v *service) takeTokens(name, route string) user {
	got := v.send(route, "")
	var tokens sessions.Tokens
	if err := json.Unmarshal([]byte(got.body), &tokens); err != nil || got.status != http.StatusOK {
		v.shop.Errorf("%s gives %s no tokens: %v", v.name, name, got)
	}
	token := v.shop.judge.NewToken(name, tokens.AccessToken, time.Time{})
	return user{Token: token, name: name, refreshToken: tokens.RefreshToken}
}

// actions end a user's access token.
var actions = []string{"logout", "everywhere", "ban", "role"}

func (v *service) end(u user, action string) {
	route := "POST /" + action
	if action != "logout" {
		route += "/" + u.name
	}

	u.Begin()
	if got := v.send(route, u.Raw); got.status != http.StatusOK {
		v.shop.Errorf("%s answers %s with %v", v.name, route, got)
		return
	}
	u.Confirm()
}

// check lets the judge hear all services at once, so that each of them gets the user's next request.
func check(u user, services ...*service) {
	var requests sync.WaitGroup
	for _, v := range services {
		requests.Go(func() { v.check(u) })
	}
	requests.Wait()
}

func (v *service) check(u user) (isPromised bool) {
	answer := judge.Answer{Token: u.Token, Node: v.name, Process: v.Process, Asked: time.Now()}
	got := v.send("GET /v1/check", u.Raw)
	answer.Answered = time.Now()
	answer.Status = got.status
	answer.Body = got.body
	answer.MustKnow = !v.isStrict

	isPromised = got.body == "promised"
	if !isPromised && !*isLong && !v.isStrict {
		answer.Lag = judge.AnyLag
	}
	v.shop.judge.Hear(answer)
	return isPromised
}

// awaitPromise waits until the followers say that the next request after a logout gets 401.
func awaitPromise(honest user, followers ...*service) {
	for _, v := range followers {
		v.Await(v.name+" gives the promise", func() bool { return v.check(honest) })
	}
}

// play logs a user in, ends the token by an action, and asks the services before and after that.
func (v *service) play(action string, services ...*service) {
	u := v.logIn()
	check(u, services...)
	v.end(u, action)
	check(u, services...)
	if action == "role" {
		check(v.refresh(u), services...)
	}
}

// playAll plays each action several times at once.
func (v *service) playAll(services ...*service) {
	var users sync.WaitGroup
	for range 3 {
		for _, action := range actions {
			users.Go(func() { v.play(action, services...) })
		}
	}
	users.Wait()
}
