package members

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/site"
)

const (
	keepLive = 50 // tokens that nobody ever revokes

	// One token in so many outlives the run, to show that old records survive while those around them expire.
	lastingEvery = 200
)

// load says how hard a site is driven.
type load struct {
	revokeEvery, checkEvery time.Duration
	rest                    time.Duration // between two faults, after the first round
}

var (
	fullLoad   = load{revokeEvery: 20 * time.Millisecond, checkEvery: 4 * time.Millisecond}
	gentleLoad = load{revokeEvery: 500 * time.Millisecond, checkEvery: 50 * time.Millisecond, rest: 5 * time.Second}
)

// token is an access token with a user and a session of its own.
type token struct {
	*judge.Token
	id      string
	session string
	refresh string // empty unless the site has issued the token
	expires time.Time
}

func (t token) subject() string { return "user-" + t.id }

// request returns the line that revokes it.
func (t token) request() []byte {
	return fmt.Appendf(nil, `{"scope":"jti","iss":%q,"id":%q,"expires_at":%d}`+"\n", site.Issuer, t.id, t.expires.Unix())
}

// client revokes and checks, and tells the judge.
type client struct {
	*deployment
	load  load
	began time.Time
	never time.Time // an expiry that the run does not reach

	coverage *coverage

	logins atomic.Int64

	revoking sync.RWMutex // each revocation holds it shared, so the exclusive holder has none in flight

	mu      sync.Mutex // guards the fields below
	minted  int
	revoked []token // whose revocation was called and that await their audit, oldest first
	lasting []token // the same, for those that outlive the run
	live    []token
}

func newClient(s *deployment, l load) *client {
	c := &client{deployment: s, load: l, coverage: newCoverage()}
	c.began = time.Now()
	c.never = c.began.Add(*runFor + 24*time.Hour)
	for i := range keepLive {
		c.live = append(c.live, c.tokenOf(fmt.Sprint("live", i), c.never))
	}
	return c
}

func (c *client) now() time.Duration { return time.Since(c.began) }

// mint makes a token that is about to be revoked.
func (c *client) mint() token {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.minted++
	id, expires, list := fmt.Sprint("t", c.minted), time.Now().Add(*lifetime), &c.revoked
	if c.minted%lastingEvery == 0 {
		expires, list = c.never, &c.lasting
	}
	t := c.tokenOf(id, expires)
	*list = append(*list, t)
	return t
}

// issue has node i issue a token that is about to be revoked, and reports whether the node did.
func (c *client) issue(i int) (token, bool) {
	t := token{id: fmt.Sprint("s", c.logins.Add(1)), expires: time.Now().Add(*lifetime).Truncate(time.Second)}
	p, result := c.login(i, t.subject(), phone)
	if result == failed {
		return t, false
	}
	t.Token = c.Judge.NewToken(t.id, p.Access, t.expires)
	t.refresh = p.Refresh
	t.session = p.SessionID
	c.mu.Lock()
	defer c.mu.Unlock()
	c.revoked = append(c.revoked, t)
	return t, true
}

// tokenOf returns a token of the provider that the site trusts.
func (c *client) tokenOf(id string, expires time.Time) token {
	t := token{id: id, session: "session-" + id, expires: expires.Truncate(time.Second)}
	raw := c.sign("JWT", jwt.MapClaims{
		"iss": site.Issuer, "sub": t.subject(), "sid": t.session, "jti": id,
		"iat": time.Now().Unix(), "exp": expires.Unix(),
	})
	t.Token = c.Judge.NewToken(id, raw, t.expires)
	return t
}

// sign signs claims as the provider.
func (c *client) sign(typ string, claims jwt.MapClaims) string {
	unsigned := jwt.NewWithClaims(jwt.SigningMethodHS256, claims)
	unsigned.Header["typ"] = typ
	raw, err := unsigned.SignedString([]byte(c.Secret))
	if err != nil {
		panic(err) // only for a key of the wrong type
	}
	return raw
}

// do asks node i and returns the status, or 0 if there was no answer.
func (c *client) do(i int, method, path, bearer string, body []byte, headers ...string) (int, []byte) {
	if body != nil {
		headers = append([]string{"Content-Type", "application/json"}, headers...)
	}
	got := c.nodes[i].SendBody(method+" "+path, bearer, body, headers...)
	return got.Status, []byte(got.Body)
}

// run revokes and checks at a fixed rate, whatever the answers take, until ctx
// ends and every answer has come.
func (c *client) run(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	revoke, check := time.NewTicker(c.load.revokeEvery), time.NewTicker(c.load.checkEvery)
	defer revoke.Stop()
	defer check.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-revoke.C:
			calls.Go(c.revoke)
		case <-check.C:
			calls.Go(func() { c.check(rand.N(nodes), c.pick(), bounds[rand.N(len(bounds))], false) })
		}
	}
}

// bounds are the stalenesses that checks ask for.
var bounds = []time.Duration{600 * time.Millisecond, time.Second, 2 * time.Second, 5 * time.Second, 15 * time.Second}

// revoke logs a new token out, once, by some entrance at some node.
func (c *client) revoke() {
	c.revoking.RLock()
	defer c.revoking.RUnlock()
	e := pickEntrance()
	l := logout{client: c, node: rand.N(nodes), ack: cmp.Or(e.ack, []string{"local", "1", "majority"}[rand.N(3)])}
	if !e.issued {
		l.token = c.mint()
	} else if t, ok := c.issue(l.node); ok {
		l.token = t
	} else {
		return
	}
	l.token.Begin()
	c.note(l.token, e.name, l.ack, e.logOut(l))
}

// note tells the judge what a revocation promises.
func (c *client) note(t token, entrance, ack string, result outcome) {
	isBounded := c.kind.covers(ack, result)
	switch {
	case isBounded:
		t.Confirm()
	case result != failed:
		t.Acknowledge()
	}
	c.coverage.noteRevocation(entrance, result, isBounded)
}

// fillLog revokes through node i until that fails, because the open log file may still have space on a full disk.
func (c *client) fillLog(i int) error {
	const lines, parts = 20, 500
	for range parts {
		if c.revokeInBulk(i, lines) < lines {
			return nil
		}
	}
	return fmt.Errorf("node %d accepted %d revocations on a full disk", i, lines*parts)
}

// revokeInBulk revokes new tokens in one request, and returns how many were acknowledged.
func (c *client) revokeInBulk(i, lines int) (accepted int) {
	var body []byte
	tokens := make([]token, lines)
	for line := range tokens {
		tokens[line] = c.mint()
		tokens[line].Begin()
		body = append(body, tokens[line].request()...)
	}
	outcomes := make([]outcome, lines)
	_, answer := c.do(i, http.MethodPost, "/v1/revocations/bulk?ack=local&timeout=2s", site.AdminToken, body,
		"Content-Type", "application/x-ndjson")
	for results := json.NewDecoder(bytes.NewReader(answer)); ; {
		var r struct{ Line, Status int }
		if results.Decode(&r) != nil { // it may break off
			break
		}
		if r.Line > 0 { // The summary has no line.
			outcomes[r.Line-1] = outcomeOfReceipt(r.Status)
		}
	}
	for line, result := range outcomes {
		c.note(tokens[line], "the bulk that fills a disk", "local", result)
		if result != failed {
			accepted++
		}
	}
	return accepted
}

// pick returns a token to check. It is usually a recently revoked one, because bugs show there, and sometimes an old or
// a valid one.
func (c *client) pick() token {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := len(c.revoked)
	switch k := rand.N(10); {
	case n == 0 || k < 2:
		return c.live[rand.N(len(c.live))]
	case k == 3 && len(c.lasting) > 0: // a restart would hide that they were swept with the others
		return c.lasting[rand.N(len(c.lasting))]
	case k < 4:
		return c.revoked[rand.N(n)]
	default:
		return c.revoked[n-1-rand.N(min(n, int(4*time.Second/c.load.revokeEvery)))]
	}
}

// check asks node i about a token, and allows a staleness of atMost. With 200, the node claims to be within that bound.
func (c *client) check(i int, t token, atMost time.Duration, isAudit bool) {
	answer, _ := c.nodes[i].Ask(t.Token, t.Raw, "Rescind-Max-Staleness", atMost.String())
	answer.Lag = atMost
	answer.IsAudit = isAudit
	c.Judge.Hear(answer)
	if answer.Status == http.StatusOK && !isAudit {
		c.coverage.noteBoundedAccept(i)
	}
}

// due hands over the tokens that are past half of their lifetime. Their audit can't wait for the end of the run:
// an expired token is refused whether or not its revocation was lost.
func (c *client) due() (tokens []token) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.revoked) > 0 && time.Until(c.revoked[0].expires) < *lifetime/2 {
		tokens, c.revoked = append(tokens, c.revoked[0]), c.revoked[1:]
	}
	return tokens
}

// remaining returns all tokens that have not been audited.
func (c *client) remaining() []token {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Concat(c.revoked, c.lasting, c.live)
}

// audit asks every node about the tokens after the faults have ended, at most eight at a time.
func (c *client) audit(tokens []token) {
	var asking sync.WaitGroup
	slots := make(chan struct{}, 8)
	for i := range nodes {
		for _, t := range tokens {
			slots <- struct{}{}
			asking.Go(func() {
				c.check(i, t, time.Hour, true)
				<-slots
			})
		}
	}
	asking.Wait()
}
