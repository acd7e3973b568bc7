package members

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	tokenSecret = "a secret of tokens that is long enough for HS256"

	messageAudience = "faults" // of the provider's logout tokens and security events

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
	id, raw string
	session string
	refresh string // empty unless the site has issued the token
	expires time.Time
}

func (t token) subject() string { return "user-" + t.id }

// request returns the line that revokes it.
func (t token) request() []byte {
	return fmt.Appendf(nil, `{"scope":"jti","iss":%q,"id":%q,"expires_at":%d}`+"\n", issuer, t.id, t.expires.Unix())
}

// client revokes and checks, and keeps a history. Its requests enter each node
// by the loopback of the node's own namespace.
type client struct {
	site  *site
	load  load
	start time.Time
	never time.Time // an expiry that the run does not reach
	http  [nodes]*http.Client

	logins atomic.Int64

	revoking sync.RWMutex // each revocation holds it shared, so the exclusive holder has none in flight

	mu      sync.Mutex // guards the fields below
	history history
	minted  int
	revoked []token // whose revocation was called and that await their audit, oldest first
	lasting []token // the same, for those that outlive the run
	live    []token
}

func newClient(t *testing.T, s *site, l load) *client {
	c := &client{site: s, load: l, start: time.Now(), never: time.Now().Add(*runFor + 24*time.Hour)}
	for i := range nodes {
		transport := &http.Transport{
			MaxIdleConnsPerHost: 64,
			DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
				return s.net.Dial(ctx, i, addr)
			},
		}
		// Longer than a pause of 10 s: an answer that comes late counts too.
		c.http[i] = &http.Client{Transport: transport, Timeout: 15 * time.Second}
		t.Cleanup(transport.CloseIdleConnections)
	}
	for i := range keepLive {
		c.live = append(c.live, tokenOf(fmt.Sprint("live", i), c.never))
	}
	return c
}

func (c *client) now() time.Duration { return time.Since(c.start) }

// mint makes a token that is about to be revoked.
func (c *client) mint() token {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.minted++
	id, expires, list := fmt.Sprint("t", c.minted), time.Now().Add(*lifetime), &c.revoked
	if c.minted%lastingEvery == 0 {
		expires, list = c.never, &c.lasting
	}
	t := tokenOf(id, expires)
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
	t.raw, t.refresh, t.session = p.Access, p.Refresh, p.SessionID
	c.mu.Lock()
	defer c.mu.Unlock()
	c.revoked = append(c.revoked, t)
	return t, true
}

// tokenOf returns a token of the provider that the site trusts.
func tokenOf(id string, expires time.Time) token {
	t := token{id: id, session: "session-" + id, expires: expires.Truncate(time.Second)}
	t.raw = sign("JWT", jwt.MapClaims{
		"iss": issuer, "sub": t.subject(), "sid": t.session, "jti": id, "iat": time.Now().Unix(), "exp": expires.Unix(),
	})
	return t
}

// sign signs claims as the provider.
func sign(typ string, claims jwt.MapClaims) string {
	unsigned := jwt.NewWithClaims(jwt.SigningMethodHS256, claims)
	unsigned.Header["typ"] = typ
	raw, err := unsigned.SignedString([]byte(tokenSecret))
	if err != nil {
		panic(err) // only for a key of the wrong type
	}
	return raw
}

// do asks node i and returns the status, or 0 if there was no answer.
func (c *client) do(i int, method, path, bearer string, body []byte, headers ...string) (int, []byte) {
	req, err := http.NewRequest(method, "http://"+httpAddr+path, bytes.NewReader(body))
	if err != nil {
		panic(err) // the request is ours
	}
	if bearer != "" {
		req.Header.Set("Authorization", "Bearer "+bearer)
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	for k := 0; k < len(headers); k += 2 {
		req.Header.Set(headers[k], headers[k+1])
	}
	resp, err := c.http[i].Do(req)
	if err != nil {
		return 0, []byte(err.Error())
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, []byte(err.Error())
	}
	return resp.StatusCode, answer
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
	r := revocation{id: l.token.id, entrance: e.name, node: l.node, called: c.now()}
	if result := e.logOut(l); result != failed {
		r.acked, r.unbounded = c.now(), !c.site.kind.covers(l.ack, result)
	}
	c.note(r)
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
	calls := make([]revocation, lines)
	for line := range calls {
		t := c.mint()
		body = append(body, t.request()...)
		calls[line] = revocation{id: t.id, entrance: "the bulk that fills a disk", node: i, called: c.now()}
	}
	_, answer := c.do(i, http.MethodPost, "/v1/revocations/bulk?ack=local&timeout=2s", adminToken, body,
		"Content-Type", "application/x-ndjson")
	for results := json.NewDecoder(bytes.NewReader(answer)); ; {
		var r struct{ Line, Status int }
		if results.Decode(&r) != nil { // it may break off
			break
		}
		if result := outcomeOfReceipt(r.Status); result != failed {
			calls[r.Line-1].acked, calls[r.Line-1].unbounded = c.now(), !c.site.kind.covers("local", result)
			accepted++
		}
	}
	for _, r := range calls {
		c.note(r)
	}
	return accepted
}

func (c *client) note(r revocation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.history.revocations = append(c.history.revocations, r)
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

// check asks node i about a token, and for at most so much staleness.
func (c *client) check(i int, t token, atMost time.Duration, afterwards bool) {
	life := c.site.life(i)
	asked := c.now()
	status, _ := c.do(i, http.MethodGet, "/v1/check", t.raw, nil, "Rescind-Max-Staleness", atMost.String())
	answer := check{
		id: t.id, node: i, life: life, asked: asked, answered: c.now(), status: status, atMost: atMost,
		afterwards: afterwards, expired: !time.Now().Before(t.expires),
	}
	if c.site.life(i) != life {
		answer.life = 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.history.checks = append(c.history.checks, answer)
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
