// Package statuslist publishes revoked tokens as Token Status Lists (draft-ietf-oauth-status-list-20), for
// verifiers that do not call this node.
//
// This package is not for applications, which use [rescind/guard].
//
// A node publishes no list while its staleness may exceed the time for which readers cache one. Building lists
// takes at most a tenth of one processor.
//
// An entry is a jti revocation with the list's URI as issuer and the index as ID. Indices are not derived from the
// sid. Such a list could show ended sessions but never revoked subjects, and it would mislead its readers by
// seeming complete.
package statuslist

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/base/defaults"
	"rescind/internal/base/problem"
	"rescind/internal/server/wire"
	packed "rescind/internal/tokens/statuslist"
	"rescind/token"
)

// List configures a Token Status List that an API publishes. The list marks the entries that were revoked through a
// token's status reference. The issuer of the tokens assigns the entries. See token.TrustedIssuer.PublishedLists.
type List struct {
	// Name is the last segment of the list's URI. It has 1 to 64 letters, digits, -, _ and dots, and does not start
	// with a dot.
	Name string

	// Size is the number of entries: a multiple of 8 up to MaxSize.
	Size int
}

// MaxSize bounds List.Size.
const MaxSize = defaults.MaxListSize // 1 << 24

// DefaultTTL is the default time for which readers and this node cache a list.
const DefaultTTL = defaults.ListTTL

const (
	Prefix = "/statuslists/"
	Path   = Prefix + "{name}"

	mediaType = "application/" + token.TypeStatusList

	// statusTTLs is a list's validity as a multiple of its ttl. Readers survive an outage of that length.
	statusTTLs = 10
)

// URI returns the URI of the list called name at a service whose
// Config.Name is base.
func URI(base, name string) string {
	return strings.TrimSuffix(base, "/") + Prefix + name
}

// published is a list and its latest signed document.
type published struct {
	publication

	mu   sync.Mutex // held while the list is made, so that it is made once
	last *document
}

// document is a signed list, also compressed. It is immutable.
type document struct {
	raw, zipped []byte
	etag        string // of raw, without quotes
	made        time.Time
}

// publication holds the settings of one published list.
type publication struct {
	uri, issuer string
	size        int
	ttl         time.Duration
}

// entriesASecond limits the work of building a list. Each entry takes one look-up of about 0.1 us, so the limit is a
// tenth of one processor.
const entriesASecond = 1 << 20

// Config configures a [Publisher]. The zero value publishes nothing.
type Config struct {
	Node   Node
	Signer Signer // required if there are Lists

	Name  string // the public URL of this service
	Lists []List
	TTL   time.Duration // from 1 s to 1 h; 0 means DefaultTTL
}

// Node provides the revocations from which lists are built. *cluster.Node implements it.
type Node interface {
	Check(rescind.Token) rescind.Verdict
	Status() cluster.Status
}

// Signer signs the lists. *signing.KeySet implements it.
type Signer interface {
	SignJWT(typ string, claims any) (string, error)
}

// Publisher serves status lists. Its configuration is fixed.
type Publisher struct {
	node   Node
	signer Signer
	lists  map[string]*published // by name
}

// New validates c and returns its Publisher. If old is not nil, the lists that are unchanged keep their cached
// content.
func New(c Config, old *Publisher) (*Publisher, error) {
	c.TTL = cmp.Or(c.TTL, DefaultTTL)
	if c.TTL < defaults.MinListTTL || c.TTL > defaults.MaxListTTL {
		return nil, fmt.Errorf("httpapi: Config.StatusTTL is %v; use 1s to 1h", c.TTL)
	}
	p := &Publisher{node: c.Node, signer: c.Signer, lists: make(map[string]*published, len(c.Lists))}
	for _, l := range c.Lists {
		if err := c.check(l); err != nil {
			return nil, err
		}
		if p.lists[l.Name] != nil {
			return nil, fmt.Errorf("httpapi: two status lists are named %s", l.Name)
		}
		is := publication{URI(c.Name, l.Name), c.Name, l.Size, c.TTL}
		if old != nil && old.lists[l.Name] != nil && old.lists[l.Name].publication == is {
			p.lists[l.Name] = old.lists[l.Name]
		} else {
			p.lists[l.Name] = &published{publication: is}
		}
	}
	return p, nil
}

func (c Config) check(l List) error {
	switch {
	case c.Signer == nil:
		return errors.New("httpapi: Config.StatusLists requires Config.Signer")
	case c.Node.Status().InMemory:
		return errors.New("httpapi: Config.StatusLists: " + problem.NoCopyOfMemory("status lists"))
	case !defaults.ListName.MatchString(l.Name):
		return fmt.Errorf("httpapi: %.80q is not a valid status list name", l.Name)
	case !defaults.ValidListSize(l.Size):
		return fmt.Errorf("httpapi: a status list has %d entries; use a multiple of 8 up to %d", l.Size, MaxSize)
	case float64(l.Size) > entriesASecond*c.TTL.Seconds():
		least := (l.Size + entriesASecond - 1) / entriesASecond
		return fmt.Errorf("httpapi: a status list of %d entries is too large to rebuild every %v; set "+
			"Config.StatusTTL to at least %ds", l.Size, c.TTL, least)
	}
	return nil
}

// Empty reports whether no list is configured.
func (p *Publisher) Empty() bool { return len(p.lists) == 0 }

// Get serves a list. The list reflects the revocations by status reference that this node knows. It is rebuilt when
// its TTL has passed.
func (p *Publisher) Get(w http.ResponseWriter, r *http.Request) error {
	list := p.lists[strings.TrimPrefix(r.URL.Path, Prefix)]
	switch {
	case list == nil:
		return &problem.Error{Kind: problem.NotFound, Detail: "this node does not publish that status list"}
	case r.URL.Query().Has("time"):
		return &problem.Error{
			Kind: problem.NotHere, Detail: "historical status lists are not supported; omit the time parameter",
		}
	case !acceptable(r.Header.Values("Accept")):
		return &problem.Error{Kind: problem.Accept, Detail: "status lists are available only as " + mediaType}
	}
	now := time.Now()
	doc, err := list.current(p.node, p.signer, now)
	if errors.Is(err, errListStale) {
		return &problem.Error{
			Kind:   problem.NotReady,
			Detail: "this node may be missing recent revocations; retry, or use another node",
		}
	}
	if err != nil {
		return err
	}
	doc.serve(w, r, doc.made.Add(list.ttl).Sub(now))
	return nil
}

func acceptable(values []string) bool {
	return len(values) == 0 || wire.Accepts(values, mediaType) || wire.Accepts(values, "application/*") ||
		wire.Accepts(values, "*/*")
}

// serve answers with the list. The parameter fresh is how long caches may keep it.
func (d *document) serve(w http.ResponseWriter, r *http.Request, fresh time.Duration) {
	body, etag := d.raw, `"`+d.etag+`"`
	h := w.Header()
	h.Add("Vary", "Accept, Accept-Encoding")
	if wire.Accepts(r.Header.Values("Accept-Encoding"), "gzip") {
		body, etag = d.zipped, `"`+d.etag+`-gzip"`
		h.Set("Content-Encoding", "gzip")
	}
	h.Set("Cache-Control", "public, max-age="+strconv.Itoa(int(math.Ceil(max(fresh.Seconds(), 0)))))
	h.Set("ETag", etag)
	if r.Header.Get("If-None-Match") == etag {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	h.Set("Content-Type", mediaType)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	w.Write(body) // a client that has gone away needs no answer
}

// errListStale means that this node cannot know what is revoked, or is staler than the list's ttl.
var errListStale = errors.New("httpapi: the node is too stale to publish a status list")

// current returns the list as it was made at most a ttl before now.
func (l *published) current(n Node, signer Signer, now time.Time) (*document, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last != nil && now.Before(l.last.made.Add(l.ttl)) {
		return l.last, nil
	}
	if st := n.Status(); !st.Ready || !st.Staleness.Known || st.Staleness.Bound > l.ttl {
		return nil, errListStale
	}
	list, err := l.ask(n)
	if err != nil {
		return nil, err
	}
	raw, err := signer.SignJWT(token.TypeStatusList, l.claims(list, now))
	if err != nil {
		return nil, err
	}
	l.last = newDocument(raw, now)
	return l.last, nil
}

// ask asks n about every entry. It needs no token, because an entry is revoked under its own name.
func (l *published) ask(n Node) (*packed.List, error) {
	list, err := packed.New(1, l.size)
	if err != nil {
		return nil, err
	}
	for i := range l.size {
		key := token.StatusReference{URI: l.uri, Index: uint64(i)}.Key()
		switch n.Check(rescind.Token{Issuer: key.Issuer, ID: key.ID}) {
		case rescind.Revoked:
			list.Set(i, packed.Invalid)
		case rescind.Valid, rescind.Predated: // An entry has no time of issue, so a start time says nothing about it.
		default: // Stale, under the policy reject, or Unknown
			return nil, errListStale
		}
	}
	return list, nil
}

// listClaims are those of a Status List Token (section 5.1).
type listClaims struct {
	Iss  string      `json:"iss"`
	Sub  string      `json:"sub"`
	Iat  int64       `json:"iat"`
	Exp  int64       `json:"exp"`
	TTL  int64       `json:"ttl"`
	List listContent `json:"status_list"`
}

type listContent struct {
	Bits int    `json:"bits"`
	Lst  string `json:"lst"`
}

func (l *published) claims(list *packed.List, now time.Time) listClaims {
	return listClaims{
		Iss: l.issuer, Sub: l.uri, Iat: now.Unix(), Exp: now.Add(statusTTLs * l.ttl).Unix(), TTL: int64(l.ttl / time.Second),
		List: listContent{list.Bits(), list.Encode()},
	}
}

func newDocument(raw string, now time.Time) *document {
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	z.Write([]byte(raw)) // Writing to a buffer cannot fail.
	z.Close()
	sum := sha256.Sum256([]byte(raw))
	return &document{
		raw: []byte(raw), zipped: zipped.Bytes(), etag: base64.RawURLEncoding.EncodeToString(sum[:12]), made: now,
	}
}
