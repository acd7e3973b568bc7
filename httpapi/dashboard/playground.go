package dashboard

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"rescind"
	"rescind/internal/nodeapi"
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
	log     *slog.Logger

	mu       sync.Mutex // guards all below
	browsers [2]browser
	lastID   int
	asked    time.Time // when somebody last asked for a logout
	why      string    // the description of that logout
}

// browser is one of the playground's two simulated browsers.
type browser struct {
	name   string
	node   int // the index of the node that the browser talks to
	visits []*visit
}

// visit is a session in a browser.
type visit struct {
	id           int
	user, device string
	pair         issuer.Pair
	refreshed    int
	refused      []refusal // by node
	stops        []func()
}

// refusal records when a node began to refuse a token.
type refusal struct {
	done  bool
	after time.Duration // since the logout; negative if none was requested here
	why   string
}

const (
	maxVisits = 6 // of one browser

	// causedWithin is how long after a logout here a refusal is attributed to that logout.
	causedWithin = 10 * time.Second

	playgroundEvery = 250 * time.Millisecond
)

// NewPlayground returns a playground for the given nodes. At least one node is required. A nil log means
// slog.Default().
func NewPlayground(nodes []PlaygroundNode, log *slog.Logger) *Playground {
	if log == nil {
		log = slog.Default()
	}
	p := &Playground{nodes: nodes, log: log}
	p.drained, p.drain = context.WithCancel(context.Background())
	p.browsers = [2]browser{{name: "Browser A"}, {name: "Browser B", node: min(1, len(nodes)-1)}}
	pages := pages{
		"GET " + PlaygroundPath:              p.page,
		"GET " + PlaygroundPath + "/live":    p.live,
		"POST " + PlaygroundPath + "/login":  p.login,
		"POST " + PlaygroundPath + "/act":    p.act,
		"POST " + PlaygroundPath + "/switch": p.switchNode,
	}
	p.handler = pages.guarded()
	return p
}

// ServeHTTP serves PlaygroundPath and the paths below it.
func (p *Playground) ServeHTTP(w http.ResponseWriter, r *http.Request) { p.handler.ServeHTTP(w, r) }

// Close ends the event streams and stops watching tokens. It is safe to call more than once.
func (p *Playground) Close() {
	p.drain()
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.browsers {
		for _, v := range p.browsers[i].visits {
			v.stop()
		}
		p.browsers[i].visits = nil
	}
}

func (v *visit) stop() {
	for _, stop := range v.stops {
		stop()
	}
	v.stops = nil
}

// keepLocked stores a new pair of tokens, and watches for its revocation on every node.
func (p *Playground) keepLocked(v *visit, pair issuer.Pair) error {
	verified, err := p.nodes[0].Verifier.VerifyToRevoke(pair.AccessToken, token.Inspection{})
	if err != nil {
		return err
	}
	v.stop()
	v.pair, v.refused = pair, make([]refusal, len(p.nodes))
	refused := v.refused
	for i, n := range p.nodes {
		v.stops = append(v.stops, n.Node.WatchToken(verified.Token, func() {
			now := time.Now()
			p.mu.Lock()
			defer p.mu.Unlock()
			refused[i] = refusal{true, now.Sub(p.asked), p.why}
			if refused[i].after > causedWithin {
				refused[i].after = -1
			}
		}))
	}
	return nil
}

// login opens a session in a browser.
func (p *Playground) login(w http.ResponseWriter, r *http.Request) {
	b, err := p.browserOf(r)
	user, device := strings.TrimSpace(r.PostFormValue("user")), strings.TrimSpace(r.PostFormValue("device"))
	if err == nil && (user == "" || len(user) > 64 || len(device) > 64) {
		err = errors.New("enter a user and, optionally, a device, of at most 64 bytes each")
	}
	if err != nil {
		p.show(w, http.StatusUnprocessableEntity, err)
		return
	}
	options := issuer.LoginOptions{ClientID: "playground", Claims: map[string]any{"device": device}}
	if r.PostFormValue("only") != "" {
		options.Only = issuer.OnePerSubject
		p.asking("A later login by this user allows only one session.")
	}
	pair, err := p.nodes[p.nodeOf(b)].Issuer.Login(r.Context(), user, options)
	if err == nil {
		err = p.admit(b, &visit{user: user, device: device}, pair)
	}
	p.after(w, r, err)
}

func (p *Playground) admit(b *browser, v *visit, pair issuer.Pair) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastID++
	v.id = p.lastID
	if err := p.keepLocked(v, pair); err != nil {
		return err
	}
	if len(b.visits) == maxVisits {
		b.visits[0].stop()
		b.visits = slices.Delete(b.visits, 0, 1)
	}
	b.visits = append(b.visits, v)
	return nil
}

// act refreshes a session, logs it out, or logs out its user everywhere.
func (p *Playground) act(w http.ResponseWriter, r *http.Request) {
	b, err := p.browserOf(r)
	if err != nil {
		p.show(w, http.StatusUnprocessableEntity, err)
		return
	}
	id, _ := strconv.Atoi(r.PostFormValue("session"))
	p.mu.Lock()
	i := slices.IndexFunc(b.visits, func(v *visit) bool { return v.id == id })
	if i < 0 {
		p.mu.Unlock()
		p.show(w, http.StatusUnprocessableEntity, errors.New("that session no longer exists"))
		return
	}
	v := b.visits[i]
	pair, n := v.pair, p.nodes[b.node]
	p.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), 5*time.Second)
	defer cancel()
	switch r.PostFormValue("do") {
	case "refresh":
		if pair, err = n.Issuer.Refresh(ctx, pair.RefreshToken); err == nil {
			p.mu.Lock()
			v.refreshed++
			err = p.keepLocked(v, pair)
			p.mu.Unlock()
		}
	case "steal":
		err = p.steal(ctx, n, pair)
	case "logout":
		p.asking("This device was logged out.")
		err = p.revoke(ctx, n, pair, (*token.Verified).Session)
	case "everywhere":
		p.asking("The user was logged out everywhere.")
		err = p.revoke(ctx, n, pair, (*token.Verified).Subject)
	case "forget":
		p.mu.Lock()
		v.stop()
		b.visits = slices.DeleteFunc(b.visits, func(other *visit) bool { return other == v })
		p.mu.Unlock()
	default:
		err = errors.New("there is no such button")
	}
	p.after(w, r, err)
}

// revoke asks for a logout and waits until all nodes have it on disk.
func (p *Playground) revoke(
	ctx context.Context,
	n PlaygroundNode,
	pair issuer.Pair,
	what func(*token.Verified) rescind.Revocation,
) error {
	verified, err := n.Verifier.VerifyToRevoke(pair.AccessToken, token.Inspection{AllowExpired: true})
	if err != nil {
		return err
	}
	completed, before := n.Verifier.Complete(what(verified))
	_, err = nodeapi.Store(ctx, n.Node, rescind.AckAll, completed, before...)
	return err
}

// asking records the cause of the refusals that follow.
func (p *Playground) asking(why string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.asked, p.why = time.Now(), why
}

// steal plays a thief who refreshes twice with a copy of the refresh token, and then the user,
// who comes with the original.
func (p *Playground) steal(ctx context.Context, n PlaygroundNode, pair issuer.Pair) (err error) {
	stolen := pair
	for range 2 {
		if stolen, err = n.Issuer.Refresh(ctx, stolen.RefreshToken); err != nil {
			return err
		}
	}
	p.asking("A thief used a copy of the refresh token. The user's next refresh revealed the reuse and ended the " +
		"session for both.")
	if _, err = n.Issuer.Refresh(ctx, pair.RefreshToken); errors.Is(err, token.ErrReused) {
		return nil
	}
	return err
}

// switchNode lets a browser talk to another node.
func (p *Playground) switchNode(w http.ResponseWriter, r *http.Request) {
	b, err := p.browserOf(r)
	node, odd := strconv.Atoi(r.PostFormValue("node"))
	if err == nil && (odd != nil || node < 0 || node >= len(p.nodes)) {
		err = errors.New("there is no such node")
	}
	if err == nil {
		p.mu.Lock()
		b.node = node
		p.mu.Unlock()
	}
	p.after(w, r, err)
}

func (p *Playground) browserOf(r *http.Request) (*browser, error) {
	i, err := strconv.Atoi(r.PostFormValue("browser"))
	if err != nil || i < 0 || i >= len(p.browsers) {
		return nil, errors.New("there is no such browser")
	}
	return &p.browsers[i], nil
}

func (p *Playground) nodeOf(b *browser) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return b.node
}

// after redirects to the page, or shows the error.
func (p *Playground) after(w http.ResponseWriter, r *http.Request, err error) {
	if err != nil && !errors.Is(err, rescind.ErrUnconfirmed) {
		p.show(w, http.StatusUnprocessableEntity, err)
		return
	}
	http.Redirect(w, r, PlaygroundPath, http.StatusSeeOther)
}

func (p *Playground) page(w http.ResponseWriter, _ *http.Request) { p.show(w, http.StatusOK, nil) }

func (p *Playground) live(w http.ResponseWriter, r *http.Request) {
	s := stream{w: w, every: playgroundEvery, names: []string{"live-browsers"}, drained: p.drained}
	s.run(r, func(time.Time) ([]string, bool) {
		return []string{execute("live-browsers", p.look())}, true
	})
}
