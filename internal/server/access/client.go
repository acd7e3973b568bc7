package access

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/bcrypt"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/protocol/parties"
	"rescind/token/jwks"
)

// clients authenticates OAuth clients. A nil value knows no client, and requires no authentication.
type clients struct {
	*guessing
	byID  map[string]*knownClient
	decoy []byte // a hash that matches no secret, for unknown clients
	cost  int    // the decoy's bcrypt cost, which is the highest of all clients
}

// guessing holds the state that limits attempts to guess secrets. It outlives the list of clients.
type guessing struct {
	memory [32]byte      // the key of the hashes by which correct secrets are cached
	slots  chan struct{} // bounds how many bcrypt hashes are computed at once
	tries  *limit        // by network; counts only secrets that are not cached
}

func newGuessing(stats *LimitStats) *guessing {
	g := &guessing{slots: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/4)), tries: newTries(stats)}
	rand.Read(g.memory[:]) // never fails
	return g
}

type knownClient struct {
	parties.Client
	keys *jwks.Set // nil without PublicKeys

	// good is the keyed hash of the last correct secret. bcrypt takes 50 ms by design, and a resource server
	// authenticates with each request.
	good atomic.Pointer[[sha256.Size]byte]
}

// Two limits protect against guessing client secrets. At most a quarter of the processors hash secrets, so that
// guessing cannot starve token checks. And one network may try tryBurst secrets at once, and then triesPerSecond each
// second. Neither limit applies to a secret that is cached as verified, so guessing cannot lock out a client that has
// authenticated before.
const (
	bcryptWait     = time.Second
	triesPerSecond = 1
	tryBurst       = 20
)

func newTries(stats *LimitStats) *limit {
	l := newLimit(triesPerSecond, stats)
	l.burst = tryBurst
	return l
}

// newClients returns the clients of list. A client of old keeps its cached secret if its configured secret is
// unchanged.
func newClients(list []parties.Client, old *clients, stats *Stats) (*clients, error) {
	if len(list) == 0 {
		return nil, nil
	}
	if old == nil {
		old = &clients{guessing: newGuessing(&stats.Secret)}
	}
	c := &clients{guessing: old.guessing, byID: map[string]*knownClient{}, cost: bcrypt.MinCost}
	for i, client := range list {
		switch {
		case client.ID == "" || len(client.ID) > rescind.MaxIDLen:
			return nil, fmt.Errorf("httpapi: client %d has no ID, or an ID longer than %d bytes", i+1, rescind.MaxIDLen)
		case c.byID[client.ID] != nil:
			return nil, fmt.Errorf("httpapi: client %.80q is listed twice", client.ID)
		case client.Public() && client.Introspect:
			return nil, fmt.Errorf("httpapi: client %.80q may introspect but has no secret, so anybody could "+
				"introspect in its name", client.ID)
		case client.SecretHash == "" && client.Issue:
			return nil, fmt.Errorf(
				"httpapi: client %.80q may issue tokens but has no secret; issuing requires one",
				client.ID,
			)
		}
		if client.SecretHash != "" {
			n, err := bcrypt.Cost([]byte(client.SecretHash))
			if err != nil {
				return nil, fmt.Errorf("httpapi: the secret of client %.80q is not a bcrypt hash; create one with "+
					"'rescind keys hash --for client'", client.ID)
			}
			c.cost = max(c.cost, n)
		}
		keys, err := parseKeys(client.PublicKeys)
		if err != nil {
			return nil, fmt.Errorf("httpapi: the public keys of client %.80q: %w", client.ID, err)
		}
		known := &knownClient{Client: client, keys: keys}
		if before := old.byID[client.ID]; before != nil && before.SecretHash == client.SecretHash {
			known.good.Store(before.good.Load())
		}
		c.byID[client.ID] = known
	}
	if c.decoy = old.decoy; old.cost == c.cost {
		return c, nil
	}
	var err error
	c.decoy, err = bcrypt.GenerateFromPassword([]byte(rand.Text()), c.cost)
	return c, err
}

// credentials are the client credentials of a request.
type credentials struct {
	id, secret string
	proof      bool // The request has a secret, which may be empty.

	// HTTP Basic requires the ID and the secret to be form-encoded, which Authlib, curl and others omit. These fields
	// hold the values for such a client. For other methods, they equal the fields above.
	plainID, plainSecret string
}

var errTwoWays = &problem.Error{Kind: problem.Malformed, Detail: "the request uses two client authentication " +
	"methods; use one"}

// credentialsOf reads the client's credentials (RFC 6749 section 2.3.1): Basic,
// or client_id and client_secret in the form, and not both.
func credentialsOf(r *http.Request, form url.Values) (credentials, error) {
	named, secret := form.Get("client_id"), form.Get("client_secret")
	c := credentials{named, secret, form.Has("client_secret"), named, secret}
	user, password, basic := r.BasicAuth()
	if len(r.Header["Authorization"]) > 1 {
		return c, &problem.Error{Kind: problem.Malformed, Detail: "there is more than one Authorization header"}
	}
	if !basic {
		return c, nil
	}
	id := decoded(user)
	if c.proof || named != "" && named != id && named != user {
		return c, errTwoWays
	}
	return credentials{id, decoded(password), true, user, password}, nil
}

// decoded returns s with its form encoding removed, or s itself if it is not a valid encoding.
func decoded(s string) string {
	if plain, err := url.QueryUnescape(s); err == nil {
		return plain
	}
	return s
}

// authenticate returns the client of a request, or nil if the request has no credentials. A public client needs no
// proof. from is the request's network. Errors are problem.ErrInvalidClient, problem.ErrTooManyTries, rescind.ErrBusy,
// or of type *problem.Error.
func (c *clients) authenticate(r *http.Request, from string, form url.Values) (*parties.Client, error) {
	given, err := credentialsOf(r, form)
	if c == nil || err != nil || given == (credentials{}) {
		return nil, err
	}
	known := c.byID[given.id]
	if known == nil {
		known = c.byID[given.plainID]
	}
	switch {
	case known != nil && known.Public() && (!given.proof || given.secret == ""):
		return &known.Client, nil
	case known == nil && !given.proof:
		return nil, nil // An unlisted client counts as public; see Rules.MayRevoke.
	case !given.proof || known != nil && known.Public():
		return nil, problem.ErrInvalidClient
	}
	// A cached secret shows which of the two forms applies, before bcrypt tries either.
	if known.remembers(c.digest(given.plainSecret)) {
		return &known.Client, nil
	}
	err = c.prove(r.Context(), from, known, given.secret)
	if errors.Is(err, problem.ErrInvalidClient) && given.plainSecret != given.secret {
		err = c.prove(r.Context(), from, known, given.plainSecret)
	}
	if err != nil {
		return nil, err
	}
	return &known.Client, nil
}

// prove reports whether secret is the secret of known. It takes the same time for an unknown client.
func (c *clients) prove(ctx context.Context, from string, known *knownClient, secret string) error {
	digest := c.digest(secret)
	if known.remembers(digest) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, bcryptWait)
	defer cancel()
	select {
	case c.slots <- struct{}{}:
		defer func() { <-c.slots }()
	case <-ctx.Done():
		return rescind.ErrBusy
	}
	if known.remembers(digest) { // another request has cached it while this one waited
		return nil
	}
	if !c.tries.allow(from) {
		return problem.ErrTooManyTries
	}
	hash := c.decoy
	if known != nil && known.SecretHash != "" {
		hash = []byte(known.SecretHash)
	}
	if bcrypt.CompareHashAndPassword(hash, []byte(secret)) != nil || known == nil || known.SecretHash == "" {
		return problem.ErrInvalidClient
	}
	known.good.Store(&digest)
	return nil
}

func (k *knownClient) remembers(digest [sha256.Size]byte) bool {
	if k == nil {
		return false
	}
	good := k.good.Load()
	return good != nil && hmac.Equal(good[:], digest[:])
}

func (c *clients) digest(secret string) [sha256.Size]byte {
	mac := hmac.New(sha256.New, c.memory[:])
	mac.Write([]byte(secret))
	return [sha256.Size]byte(mac.Sum(nil))
}

// mustProve reports whether id is a client that has a secret.
func (c *clients) mustProve(id string) bool {
	return c != nil && c.byID[id] != nil && !c.byID[id].Public()
}

// Clients reports whether any OAuth clients are configured.
func (ru *Rules) Clients() bool { return ru.clients != nil }

// Client authenticates the OAuth client that made r, by the Authorization header or the form. It returns nil if the
// request names no client. A public client is accepted without proof. The error is problem.ErrInvalidClient,
// problem.ErrTooManyTries, rescind.ErrBusy or a *problem.Error.
func (ru *Rules) Client(r *http.Request, form url.Values) (*parties.Client, error) {
	if form.Has("client_assertion") {
		return ru.asserted(r, form)
	}
	return ru.clients.authenticate(r, Network(ru.Remote(r)), form)
}

// EarlyClient is like [Rules.Client], but checks only the Authorization header, so it can run before the body is
// read. A wrong secret in the header is refused whatever the body holds.
func (ru *Rules) EarlyClient(r *http.Request) error {
	if _, _, basic := r.BasicAuth(); !basic {
		return nil
	}
	_, err := ru.Client(r, nil)
	return err
}

// MayRevoke returns nil if the caller may revoke a token. The parameter owner is the client that the token was issued
// to, or "" if the token names none. The parameter client is the authenticated client or nil, and claimed is the
// client_id that the request states.
func (ru *Rules) MayRevoke(client *parties.Client, claimed, owner string) error {
	switch {
	case client != nil:
		claimed = client.ID
	case ru.clients.mustProve(owner):
		return problem.ErrInvalidClient
	}
	if claimed != "" && owner != "" && claimed != owner {
		return problem.ErrOtherClient
	}
	return nil
}
