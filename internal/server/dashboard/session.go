package dashboard

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"rescind/internal/base/userfile"
	"rescind/internal/network/netpolicy"
)

const (
	// maxSessions limits the sessions. Beyond it, the session that has been idle longest is signed out.
	maxSessions = 64

	idleTimeout = time.Hour // without a request; an open stream does not count
	hardTimeout = 12 * time.Hour
)

// sessions holds the operators' sessions. The zero value is empty.
type sessions struct {
	mu   sync.Mutex // guards byID and its sessions
	byID map[sessionKey]*session
}

// sessionKey is a digest of the cookie's value. The process's memory thus holds nothing that opens a session, and the
// timing of a look-up reveals no prefix.
type sessionKey [sha256.Size]byte

type session struct {
	operator    Operator
	begun, seen time.Time
	submissions []*submission // the latest last
	lookups     []lookup      // the latest last
	why         string        // why the session has ended; "" while it lasts
}

// ended reports whether the session is over, and notes why.
func (s *session) ended(now time.Time) bool {
	switch {
	case s.why != "":
	case !s.operator.Still():
		s.why = "Your session has ended because its admin token was removed or replaced."
	case now.Sub(s.begun) > hardTimeout:
		s.why = "Your session has ended because sessions last twelve hours at most."
	case now.Sub(s.seen) > idleTimeout:
		s.why = "Your session has ended because you were idle for an hour."
	}
	return s.why != ""
}

// open returns the value for the cookie of a new session: 128 random bits.
func (s *sessions) open(o Operator, now time.Time) string {
	id := rand.Text()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID == nil {
		s.byID = map[sessionKey]*session{}
	}
	for len(s.byID) >= maxSessions {
		var idlest sessionKey
		for key, other := range s.byID {
			if other.why != "" {
				idlest = key
				break
			}
			if first := s.byID[idlest]; first == nil || other.seen.Before(first.seen) {
				idlest = key
			}
		}
		delete(s.byID, idlest)
	}
	s.byID[sha256.Sum256([]byte(id))] = &session{operator: o, begun: now, seen: now}
	return id
}

// find returns the operator who owns the session id. If active is set, the call counts as a request of that session.
func (s *sessions) find(id string, now time.Time, active bool) (Operator, bool) {
	key := sessionKey(sha256.Sum256([]byte(id)))
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.byID[key]
	if found == nil || found.ended(now) {
		return Operator{}, false
	}
	if active {
		found.seen = now
	}
	return found.operator, true
}

// whyEnded explains why find has refused id. It returns "" to a browser that had no session.
func (s *sessions) whyEnded(id string) string {
	if id == "" {
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if found := s.byID[sha256.Sum256([]byte(id))]; found != nil {
		return found.why
	}
	return "This node does not know your session: the node has restarted, you signed in at another node, or too many " +
		"others have signed in since."
}

func (s *sessions) close(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byID, sha256.Sum256([]byte(id)))
}

// cookie returns the session cookie for a request, without a value. A browser accepts a name that begins with __Host-
// only over TLS and for exactly this host, so a neighbouring host cannot set it. Browsers do not separate cookies by
// port, so the name includes the port, because several nodes may share this machine.
func cookie(r *http.Request) *http.Cookie {
	c := &http.Cookie{Name: "rescind", Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode}
	if _, port, err := net.SplitHostPort(r.Host); err == nil && strings.Trim(port, "0123456789") == "" {
		c.Name += "-" + port
	}
	if r.TLS != nil || !netpolicy.IsLoopback(r.Host) {
		c.Name, c.Secure = "__Host-"+c.Name, true
	}
	return c
}

// sessionOf returns the value of the cookie of r, or "".
func sessionOf(r *http.Request) string {
	c, err := r.Cookie(cookie(r).Name)
	if err != nil {
		return ""
	}
	return c.Value
}

// exposed reports whether the form of r crossed a network unencrypted. That is not so if the client is on this machine,
// uses TLS, or reached a proxy by TLS, which the Origin header shows.
func exposed(r *http.Request) bool {
	return r.TLS == nil && !netpolicy.IsLoopback(r.Host) && !strings.HasPrefix(r.Header.Get("Origin"), "https://")
}

// signIn takes the admin token and answers with a cookie.
func (d *Dashboard) signIn(w http.ResponseWriter, r *http.Request) {
	if exposed(r) {
		d.signInPage(w, r, http.StatusForbidden,
			"The token was sent over the network without TLS, so others could have read it. Replace that token. Use "+
				"https, or reach this node on its loopback address, for example through ssh -L.")
		return
	}
	pasted := r.PostFormValue("token")
	operator, err := d.cfg.Admit(r, userfile.Credential(pasted))
	if unquoted := userfile.Token(pasted); err != nil && err != ErrTooMany && unquoted != userfile.Credential(pasted) {
		operator, err = d.cfg.Admit(r, unquoted)
	}
	switch err {
	case nil:
	case ErrTooMany:
		w.Header().Set("Retry-After", "5")
		d.signInPage(w, r, http.StatusTooManyRequests, "Too many attempts. Wait a few seconds.")
		return
	default:
		d.signInPage(w, r, http.StatusForbidden, "That is not an admin token of this node.")
		return
	}
	d.cfg.Logger.InfoContext(r.Context(), "signed in to the dashboard", "caller", operator.Name)
	d.sessions.close(sessionOf(r))
	c := cookie(r) // #nosec G124 -- cookie sets HttpOnly and SameSite, and also Secure except on loopback
	c.Value = d.sessions.open(operator, time.Now())
	http.SetCookie(w, c)
	http.Redirect(w, r, wantedPage(r), http.StatusSeeOther)
}

// wantedPage returns the page to which a sign-in leads: the one that r asks for, or that its query names as next. It
// returns only constants, so a link can neither lead an operator elsewhere, nor put its own text into an address.
func wantedPage(r *http.Request) string {
	asked := cmp.Or(r.URL.Query().Get("next"), r.URL.Path)
	for _, page := range []string{"/dashboard/revoke", "/dashboard/check", "/dashboard/user"} {
		if strings.HasPrefix(asked, page) {
			return page
		}
	}
	return "/"
}

// signInQuery returns the query that carries the wanted page of r through a sign-in. The overview needs none.
func signInQuery(r *http.Request) string {
	if page := wantedPage(r); page != "/" {
		return "?next=" + page
	}
	return ""
}

func (d *Dashboard) signOut(w http.ResponseWriter, r *http.Request) {
	d.sessions.close(sessionOf(r))
	c := cookie(r) // #nosec G124 -- cookie sets HttpOnly and SameSite, and also Secure except on loopback
	c.MaxAge = -1
	http.SetCookie(w, c)
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

// page is a handler that also gets the signed-in operator.
type page func(w http.ResponseWriter, r *http.Request, o Operator)

// signedIn passes only operators to next, and directs others to sign in.
func (d *Dashboard) signedIn(next page) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		o, ok := d.sessions.find(sessionOf(r), time.Now(), r.URL.Path != livePath)
		switch {
		case ok:
			next(w, r, o)
		case r.Method == http.MethodGet && r.URL.Path != livePath:
			http.Redirect(w, r, "/"+signInQuery(r), http.StatusSeeOther)
		default:
			d.signInPage(w, r, http.StatusForbidden, cmp.Or(d.sessions.whyEnded(sessionOf(r)), "Sign in first."))
		}
	}
}
