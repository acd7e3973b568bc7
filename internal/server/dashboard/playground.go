package dashboard

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/token"
	"rescind/token/issuer"
)

// PlaygroundPath is the path prefix at which a playground is served.
const PlaygroundPath = "/demo/playground"

// PlaygroundNode is a node that checks the playground's tokens.
type PlaygroundNode struct {
	Name     string
	Issuer   *issuer.Issuer
	Verifier *token.Verifier
	Node     interface {
		token.Revoker

		// WatchToken calls the given function as soon as the node refuses t; see cluster.Node.WatchToken.
		WatchToken(t rescind.Token, revoked func()) (stop func())
	}
}

// Playground is a demonstration page on which two simulated browsers log in and out. It shows every node's answer
// for each of their tokens. It requires no password, so do not serve it in production. Call Close when done.
type Playground struct {
	handler http.Handler
	nodes   []PlaygroundNode
	drained context.Context
	drain   context.CancelFunc

	// turn is the lock that guards the fields below. A click holds it to its end, so the second half of a double click
	// sees what the first has done.
	turn     chan struct{}
	browsers [2]browser
	lastID   int
	latest   reply // to the latest click
}

// browser is one of the playground's two simulated browsers.
type browser struct {
	index        int
	name         string
	node         int    // the index of the node that the browser talks to
	user, device string // as they were last typed
	visits       []*visit
}

// visit is a session in a browser.
type visit struct {
	id           int
	user, device string
	form         string // the submitted form that has opened the session
	pair         issuer.Pair
	expiresAt    time.Time // of the access token
	refreshed    int
	endedBy      *click // nil unless a click on this page has ended the session

	// refusedAt holds, for each node, when it began to refuse the access token. The nodes' watches set it.
	refusedAt []atomic.Pointer[time.Time]
	stops     []func()
}

// reply says where on the page the result of a click is. notice is set if the click did not do what its button says.
type reply struct{ place, notice string }

// These methods return the IDs of the page's elements.
func (b *browser) loginPlace() string    { return "login-" + strconv.Itoa(b.index) }
func (b *browser) sessionsPlace() string { return "sessions-" + strconv.Itoa(b.index) }
func (v *visit) place() string           { return "session-" + strconv.Itoa(v.id) }

const (
	maxVisits = 6 // of one browser

	clickTimeout    = 30 * time.Second
	playgroundEvery = 250 * time.Millisecond
)

// NewPlayground returns a playground for the given nodes. At least one node is required.
func NewPlayground(nodes []PlaygroundNode) *Playground {
	p := &Playground{nodes: nodes, turn: make(chan struct{}, 1)}
	p.drained, p.drain = context.WithCancel(context.Background())
	p.browsers = [2]browser{
		{index: 0, name: "Browser A", user: "ada", device: "phone"},
		{index: 1, name: "Browser B", user: "ada", device: "laptop", node: min(1, len(nodes)-1)},
	}
	pages := pages{
		"GET " + PlaygroundPath:              p.page,
		"GET " + PlaygroundPath + "/live":    p.live,
		"POST " + PlaygroundPath + "/login":  p.clicked(p.loginLocked),
		"POST " + PlaygroundPath + "/act":    p.clicked(p.actLocked),
		"POST " + PlaygroundPath + "/switch": p.clicked(p.switchNodeLocked),
	}
	for _, form := range []string{"/login", "/act", "/switch"} {
		pages["GET "+PlaygroundPath+form] = leadTo(PlaygroundPath)
	}
	p.handler = pages.guarded()
	return p
}

// ServeHTTP serves PlaygroundPath and the paths below it.
func (p *Playground) ServeHTTP(w http.ResponseWriter, r *http.Request) { p.handler.ServeHTTP(w, r) }

// Close ends the event streams and stops watching tokens. It is safe to call more than once.
func (p *Playground) Close() {
	p.drain()
	p.lock()
	defer p.unlock()
	for i := range p.browsers {
		for _, v := range p.browsers[i].visits {
			v.stop()
		}
		p.browsers[i].visits = nil
	}
}

func (p *Playground) lock()   { p.turn <- struct{}{} }
func (p *Playground) unlock() { <-p.turn }

// errNotOnPage is the error for a request that none of the page's forms sends.
var errNotOnPage = errors.New("the playground has no such browser, node or button")

// clicked returns the handler of a form. It redirects to the place of the result, so a reload repeats nothing.
func (p *Playground) clicked(do func(context.Context, *browser, *http.Request) (reply, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		i, err := strconv.Atoi(r.PostFormValue("browser"))
		if err != nil || i < 0 || i >= len(p.browsers) {
			http.Error(w, errNotOnPage.Error(), http.StatusUnprocessableEntity)
			return
		}

		p.lock()
		defer p.unlock()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), clickTimeout)
		defer cancel()
		answer, err := do(ctx, &p.browsers[i], r)
		if err != nil {
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
			return
		}
		p.latest = answer
		http.Redirect(w, r, PlaygroundPath+"#"+answer.place, http.StatusSeeOther)
	}
}

// admitLocked adds the session of a login to a browser, which may forget its oldest one.
func (p *Playground) admitLocked(b *browser, v *visit, pair issuer.Pair) error {
	p.lastID++
	v.id = p.lastID
	if err := p.keepLocked(b, v, pair); err != nil {
		return err
	}
	if len(b.visits) == maxVisits {
		b.forget(b.visits[0])
	}
	b.visits = append(b.visits, v)
	return nil
}

// keepLocked stores a new pair of tokens, and watches for its revocation on every node.
func (p *Playground) keepLocked(b *browser, v *visit, pair issuer.Pair) error {
	verified, err := p.nodes[b.node].Verifier.VerifyToRevoke(pair.AccessToken, token.Inspection{})
	if err != nil {
		return err
	}
	v.stop()
	v.pair, v.expiresAt = pair, verified.Token.ExpiresAt.Time()
	v.refusedAt = make([]atomic.Pointer[time.Time], len(p.nodes))
	for i, n := range p.nodes {
		at := &v.refusedAt[i]
		v.stops = append(v.stops, n.Node.WatchToken(verified.Token, func() { at.Store(new(time.Now())) }))
	}
	return nil
}

func (b *browser) forget(v *visit) {
	v.stop()
	b.visits = slices.DeleteFunc(b.visits, func(other *visit) bool { return other == v })
}

func (v *visit) stop() {
	for _, stop := range v.stops {
		stop()
	}
	v.stops = nil
}

func (p *Playground) live(w http.ResponseWriter, r *http.Request) {
	s := stream{w: w, every: playgroundEvery, names: []string{"live-browsers"}, drained: p.drained}
	s.run(r, func(time.Time) ([]string, bool) {
		return []string{execute("live-browsers", p.look())}, true
	})
}
