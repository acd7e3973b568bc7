package sessions_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard/sessions"
	"rescind/internal/storage/sessionstore"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

var (
	modelSeeds = flag.Uint64("model.seeds", fixtures.Sample[uint64](2, 10), "how many seeds TestModel plays")
	modelFirst = flag.Uint64("model.first", 1, "the first seed of TestModel")
)

const (
	modelSteps    = 120
	modelLimit    = 3
	modelAccess   = 15 * time.Minute
	modelIdle     = 2 * time.Hour
	modelLifetime = 4 * time.Hour
)

var modelUsers = []string{"ada", "Ada"}

// TestModel plays honest clients, thieves, logouts and faults at three replicas, beside a model that knows no tokens,
// records or rows. After each step, it checks at one of the replicas:
//
//   - List equals the model, so no honest client has lost its session.
//   - No token of an ended session passes, and no token has a role from before a ForceRefresh.
//   - The newest access token of a live session passes, unless the client has a reason to refresh it.
func TestModel(t *testing.T) {
	for seed := *modelFirst; seed < *modelFirst+*modelSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newGame(t, seed).play() })
		})
	}
}

// modelSession is a session in the model, and all that its clients have received.
type modelSession struct {
	id, user           string
	expires, refreshed time.Time
	isEnded            bool

	// generation counts the rotations. refreshTokens holds each generation that a client has received.
	generation    int
	refreshTokens map[int]string
	owner, thief  int // These are the generations that the clients hold. thief is -1 until a token is stolen.

	rotated      time.Time // It is zero until the first rotation.
	hasOvertaken bool      // The latest rotation came just after the retry of a lost answer.

	accessTokens []modelToken
}

type modelToken struct {
	raw     string
	expires time.Time
	secrets int // The secret had changed this often.
}

func (s *modelSession) isLive() bool {
	now := time.Now()
	return !s.isEnded && now.Before(s.expires) && now.Before(s.refreshed.Add(modelIdle))
}

// game is one seed's run.
type game struct {
	*world
	random *rand.Rand

	sessions []*modelSession // The oldest comes first.
	roles    map[string]int  // Each user's role is a number that only grows.
	secrets  int
}

func newGame(t *testing.T, seed uint64) *game {
	g := &game{random: rand.New(rand.NewPCG(seed, 0)), roles: map[string]int{}}
	g.world = &world{
		t:         t,
		lifetime:  modelLifetime,
		secret:    secret,
		table:     sessionstore.NewMemory(),
		replicas:  make([]app, 3),
		suspended: map[string]bool{},
		config: sessions.Config{
			AccessLifetime: modelAccess,
			IdleLifetime:   modelIdle,
			MaxPerUser:     modelLimit,
			Claims: func(_ context.Context, user string) (map[string]any, error) {
				claims := map[string]any{"role": g.roles[user]}
				g.letIntrude()
				return claims, nil
			},
		},
	}
	for i := range g.replicas {
		g.restart(i)
	}
	return g
}

func (g *game) play() {
	steps := []struct {
		name   string
		weight int
		run    func(*modelSession)
	}{
		{name: "login", weight: 5, run: func(*modelSession) { g.login(pick(g, modelUsers)) }},
		{name: "simultaneous logins", weight: 2, run: g.simultaneousLogins},
		{name: "refresh", weight: 6, run: func(s *modelSession) { g.refresh(s, &s.owner) }},
		{name: "parallel tabs", weight: 3, run: g.parallelTabs},
		{name: "burst", weight: 4, run: g.burst},
		{name: "lost answer", weight: 3, run: g.lostAnswer},
		{name: "theft", weight: 3, run: g.theft},
		{name: "logout", weight: 2, run: func(s *modelSession) { g.logout(s)() }},
		{name: "logout in a refresh", weight: 3, run: func(s *modelSession) { g.race(s, g.logout(s)) }},
		{name: "login in a refresh", weight: 2, run: func(s *modelSession) { g.race(s, func() { g.login(s.user) }) }},
		{name: "role change in a refresh", weight: 2, run: func(s *modelSession) { g.race(s, g.roleChange(s)) }},
		{name: "reinstatement", weight: 3, run: g.reinstate},
		{name: "outage", weight: 1, run: g.outage},
		{name: "restart", weight: 3, run: func(*modelSession) { g.restart(g.random.IntN(len(g.replicas))) }},
		{name: "new secret", weight: 1, run: g.changeSecret},
		{name: "pause", weight: 6, run: g.pause},
	}
	var deck []int
	for i, step := range steps {
		deck = append(deck, slices.Repeat([]int{i}, step.weight)...)
	}

	var history []string
	defer func() {
		if g.t.Failed() {
			g.t.Logf("the steps were %q", history)
		}
	}()
	g.login(modelUsers[0])
	for range modelSteps {
		step := steps[pick(g, deck)]
		history = append(history, step.name)
		g.repeatsWrite.Store(g.random.IntN(4) == 0)
		step.run(g.pickSession())
		g.checkPromises(g.replica())
	}
}

func pick[T any](g *game, from []T) T { return from[g.random.IntN(len(from))] }

func (g *game) replica() app { return pick(g, g.replicas) }

// pickSession prefers a live session.
func (g *game) pickSession() *modelSession {
	if live := g.liveSessions(pick(g, modelUsers)); len(live) > 0 && g.random.IntN(6) > 0 {
		return pick(g, live)
	}
	return pick(g, g.sessions)
}

// liveSessions returns the newest first.
func (g *game) liveSessions(user string) (live []*modelSession) {
	for _, s := range slices.Backward(g.sessions) {
		if s.user == user && s.isLive() {
			live = append(live, s)
		}
	}
	return live
}

func (g *game) checkPromises(replica app) {
	for _, user := range modelUsers {
		var want []sessions.Tokens
		for _, s := range g.liveSessions(user) {
			want = append(want, sessions.Tokens{SessionID: s.id})
		}
		replica.wantListed(user, want...)
	}

	for _, s := range g.sessions {
		for _, access := range s.accessTokens {
			if time.Since(access.expires) < 2*time.Minute { // Later, the token's exp alone refuses it.
				g.checkAccessToken(replica, s, access)
			}
		}
	}
}

func (g *game) checkAccessToken(replica app, s *modelSession, access modelToken) {
	verified, err := replica.guard.Check(g.t.Context(), access.raw)
	isExpired := !time.Now().Before(access.expires)
	switch role := roleIn(access.raw); {
	case s.isEnded, access.secrets != g.secrets, role != g.roles[s.user]:
		wantStatus(g.t, err, http.StatusUnauthorized)
	case isExpired: // The guard's leeway decides.
	case err != nil:
		// A refresh that races a ForceRefresh may have the new role and still be covered.
		wantIs(g.t, err, token.ErrExpired)
	case string(verified.Claim("role")) != strconv.Itoa(role) || verified.Token.Session != s.id:
		g.t.Fatalf("the token has the claims %s", verified.Claims())
	}
}

// receive notes the tokens that a client has got.
func (g *game) receive(s *modelSession, generation int, tokens sessions.Tokens) {
	if known, ok := s.refreshTokens[generation]; ok && known != tokens.RefreshToken {
		g.t.Fatalf("generation %d has two refresh tokens", generation)
	}
	if s.refreshTokens[generation-1] == tokens.RefreshToken {
		g.t.Fatalf("generation %d has not rotated", generation)
	}
	s.refreshTokens[generation] = tokens.RefreshToken

	expires := time.Unix(int64(claimsIn(tokens.AccessToken)["exp"].(float64)), 0)
	if expires.After(s.expires) {
		g.t.Fatalf("an access token outlives its session by %v", expires.Sub(s.expires))
	}
	s.accessTokens = append(s.accessTokens, modelToken{raw: tokens.AccessToken, expires: expires, secrets: g.secrets})
}

func claimsIn(raw string) jwt.MapClaims {
	claims := jwt.MapClaims{}
	if _, _, err := jwt.NewParser().ParseUnverified(raw, claims); err != nil {
		panic(err)
	}
	return claims
}

func roleIn(raw string) int { return int(claimsIn(raw)["role"].(float64)) }

func (g *game) login(user string) {
	g.startSession(user)
	g.applyLimit(user)
}

func (g *game) startSession(user string) {
	began := time.Now()
	tokens, err := g.replica().Login(g.t.Context(), user, sessions.Options{AuthenticatedAt: began})
	if g.suspended[user] {
		wantIs(g.t, err, token.ErrSuspended)
		return
	}
	wantNil(g.t, err)

	s := &modelSession{
		id:            tokens.SessionID,
		user:          user,
		expires:       began.Add(modelLifetime).Truncate(time.Second),
		refreshed:     time.Now(),
		refreshTokens: map[int]string{},
		thief:         -1,
	}
	g.receive(s, 0, tokens)
	g.sessions = append(g.sessions, s)
	slices.SortFunc(g.sessions, func(a, b *modelSession) int {
		return slices.Index(g.inserted, a.id) - slices.Index(g.inserted, b.id)
	})
}

func (g *game) applyLimit(user string) {
	live := g.liveSessions(user)
	for _, s := range live[min(len(live), modelLimit):] {
		s.isEnded = true
	}
}

func (g *game) simultaneousLogins(s *modelSession) {
	start := func() { g.startSession(s.user) }
	g.intrudeOn(start, g.random.IntN(6), func() {
		for range 1 + g.random.IntN(modelLimit) {
			start()
		}
	})
	g.applyLimit(s.user)
}

// present applies a refresh to the model, and returns the generation and the status that the client should get.
func (s *modelSession) present(generation int) (next, status int) {
	switch {
	case !s.isLive():
		return 0, http.StatusUnauthorized
	case generation == s.generation-2 && s.hasOvertaken && time.Since(s.rotated) < burstWindow:
		return 0, http.StatusServiceUnavailable
	case generation < s.generation-1:
		s.isEnded = true
		return 0, http.StatusUnauthorized
	}
	s.accept(generation, time.Now())
	return s.generation, http.StatusOK
}

// accept applies a refresh that has succeeded.
func (s *modelSession) accept(generation int, at time.Time) {
	if generation == s.generation && at.Sub(s.rotated) >= burstWindow {
		s.hasOvertaken = s.refreshed.Sub(s.rotated) >= burstWindow && at.Sub(s.refreshed) < burstWindow
		s.generation++
		s.rotated = at
	}
	s.refreshed = at
}

// refresh presents the token that a client holds, and gives the client the next one.
func (g *game) refresh(s *modelSession, held *int) {
	replica := g.replica()
	want, status := s.present(*held)
	tokens, err := replica.Refresh(g.t.Context(), s.refreshTokens[*held])
	wantStatus(g.t, err, status)
	if err != nil {
		return
	}
	wantNil(g.t, g.replica().check(tokens))
	g.receive(s, want, tokens)
	*held = want
}

func (g *game) parallelTabs(s *modelSession) {
	otherTab := s.owner
	g.intrudeOn(func() { g.refresh(s, &s.owner) }, g.random.IntN(3), func() { g.refresh(s, &otherTab) })
}

// burst sends a page's refreshes. Each request has the cookie of the moment at which it is sent, and each answer
// replaces that cookie. Both travel in any order, and some answers are lost. No order may end the session.
func (g *game) burst(s *modelSession) {
	if !s.isLive() || s.owner < s.generation-1 {
		return
	}
	if s.owner < s.generation { // The retries of this burst must not be mistaken for a part of the previous one.
		time.Sleep(burstWindow)
	}

	var pending []func()
	send := func() {
		carried := s.owner
		pending = append(pending, func() {
			answer := carried
			g.refresh(s, &answer)
			if isRefused := answer != s.generation; !isRefused && g.random.IntN(5) > 0 {
				pending = append(pending, func() { s.owner = answer })
			}
		})
	}
	tick := func() { time.Sleep(time.Second) }
	pending = slices.Concat(slices.Repeat([]func(){send}, 2+g.random.IntN(7)), slices.Repeat([]func(){tick}, 4))

	for len(pending) > 0 {
		i := g.random.IntN(len(pending))
		event := pending[i]
		pending = slices.Delete(pending, i, i+1)
		event()
	}
	if s.isEnded {
		g.t.Fatal("an honest burst has ended its session")
	}
}

// lostAnswer loses the answer of the replica, or that of the database.
func (g *game) lostAnswer(s *modelSession) {
	if g.random.IntN(2) == 0 || !s.isLive() || s.owner != s.generation || time.Since(s.rotated) < burstWindow {
		g.refresh(s, new(s.owner))
		return
	}
	g.losesAnswer.Store(true)
	s.present(s.owner)
	_, err := g.replica().Refresh(g.t.Context(), s.refreshTokens[s.owner])
	wantStatus(g.t, err, http.StatusServiceUnavailable)
}

// theft copies the owner's token, unless a thief has one. Then the thief and the owner refresh in any order.
func (g *game) theft(s *modelSession) {
	if s.thief < 0 {
		s.thief = s.owner
	}
	for range g.random.IntN(5) {
		g.refresh(s, pick(g, []*int{&s.owner, &s.thief}))
		time.Sleep(pick(g, []time.Duration{0, burstWindow / 2, burstWindow}))
	}
}

// race runs a change in the middle of a refresh, or a refresh in the middle of the change. The refresh may succeed
// although its session ends, and checkPromises then finds out whether its token passes.
func (g *game) race(s *modelSession, change func()) {
	if !s.isLive() || s.owner < s.generation-1 {
		change()
		return
	}
	var err error
	refresh := func() {
		var tokens sessions.Tokens
		if tokens, err = g.replica().Refresh(g.t.Context(), s.refreshTokens[s.owner]); err == nil {
			s.accept(s.owner, time.Unix(int64(claimsIn(tokens.AccessToken)["iat"].(float64)), 0))
			s.owner = s.generation
			g.receive(s, s.owner, tokens)
		}
	}

	if g.random.IntN(2) == 0 {
		g.intrudeOn(refresh, g.random.IntN(3), change)
	} else {
		g.intrudeOn(change, g.random.IntN(7), refresh)
	}
	if err != nil && (s.isLive() || token.Status(err) != http.StatusUnauthorized) {
		g.t.Fatalf("the refresh of a session that is live (%t) has got %v", s.isLive(), err)
	}
}

func (g *game) roleChange(s *modelSession) func() {
	return func() {
		g.roles[s.user]++
		wantNil(g.t, g.replica().ForceRefresh(g.t.Context(), s.user))
	}
}

// logout returns one of the ways to end s, or other sessions of its user.
func (g *game) logout(s *modelSession) func() {
	attempt, ends := g.chooseLogout(s)
	return func() {
		wantNil(g.t, attempt())
		g.end(s.user, ends)
	}
}

func (g *game) end(user string, ends func(*modelSession) bool) {
	for _, s := range g.sessions {
		s.isEnded = s.isEnded || (s.user == user && ends(s))
	}
}

func (g *game) chooseLogout(s *modelSession) (attempt func() error, ends func(*modelSession) bool) {
	ctx := g.t.Context()
	this := func(other *modelSession) bool { return other == s }
	others := func(other *modelSession) bool { return other != s }
	all := func(*modelSession) bool { return true }
	post := func(route string) error {
		answer := g.replica().request("POST "+route, "refresh_token="+s.refreshTokens[s.owner])
		if answer.Code != http.StatusOK {
			return fmt.Errorf("%w: %d %s", token.ErrNotReady, answer.Code, answer.Body)
		}
		return nil
	}

	ways := 4
	if s.isLive() && s.owner >= s.generation-1 { // The remaining ways need the session's row, and a token that is good.
		ways = 10
	}
	switch g.random.IntN(ways) {
	case 0:
		return func() error { return g.replica().guard.LogoutSession(ctx, s.id) }, this
	case 1:
		return func() error { return g.replica().guard.LogoutUser(ctx, s.user) }, all
	case 2:
		return func() error { return g.replica().Forget(ctx, s.user) }, all
	case 3:
		return func() error { return g.replica().EndOthers(ctx, s.user, s.id) }, others
	case 4:
		return func() error { return g.replica().guard.Suspend(ctx, s.user) }, all
	case 5:
		return func() error { return post("/logout-everywhere") }, all
	case 6:
		return func() error { return post("/logout") }, this
	case 7:
		if access := s.accessTokens[len(s.accessTokens)-1]; access.secrets == g.secrets {
			return func() error { return g.replica().guard.LogoutToken(ctx, access.raw) }, this
		}
	}
	return func() error { return g.replica().End(ctx, s.user, s.id) }, this
}

func (g *game) reinstate(*modelSession) {
	for _, user := range modelUsers {
		if g.suspended[user] {
			wantNil(g.t, g.replica().guard.Reinstate(g.t.Context(), user))
		}
	}
}

// outage fails every call that needs the database. A logout that has failed is repeated afterwards.
func (g *game) outage(s *modelSession) {
	ctx := g.t.Context()
	attempt, ends := g.chooseLogout(s)
	g.isDown.Store(true)

	_, listErr := g.replica().List(ctx, s.user)
	_, loginErr := g.replica().Login(ctx, "bob", sessions.Options{})
	_, refreshErr := g.replica().Refresh(ctx, s.refreshTokens[s.owner])
	g.checkAccessToken(g.replica(), s, s.accessTokens[len(s.accessTokens)-1])
	for _, err := range []error{listErr, loginErr, refreshErr, attempt()} {
		wantStatus(g.t, err, http.StatusServiceUnavailable)
	}

	g.isDown.Store(false)
	wantNil(g.t, attempt())
	g.end(s.user, ends)
}

func (g *game) changeSecret(*modelSession) {
	g.secrets++
	g.secret = fmt.Appendf(nil, "%s%d", otherSecret, g.secrets)
	for i := range g.replicas {
		g.restart(i)
	}
}

// pause lets whole seconds pass, as the claims count them.
func (g *game) pause(*modelSession) {
	longest := pick(g, []time.Duration{2 * time.Second, time.Minute, modelAccess, 2 * modelAccess, modelIdle * 5 / 4})
	time.Sleep(time.Duration(g.random.Int64N(int64(longest))).Truncate(time.Second))
}
