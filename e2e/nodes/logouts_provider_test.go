package nodes

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	providerIssuer   = "https://idp.example"
	providerAudience = "the-application"
	providerSecret   = "the secret with which the provider signs by HS256"
)

// identityProvider is the external provider of TestLogouts. It signs access tokens and logout messages, and serves
// security events to the node that polls (RFC 8936).
type identityProvider struct {
	c *logoutCluster

	// offers carries an event to the next poll.
	offers chan offeredEvent

	// mu guards delivered, the event that the last poll has fetched. The next poll acknowledges it, or does not.
	mu        sync.Mutex
	delivered *offeredEvent
}

type offeredEvent struct {
	id, raw string
	result  chan answer
}

func newIdentityProvider(c *logoutCluster) *identityProvider {
	p := &identityProvider{c: c, offers: make(chan offeredEvent)}
	server := httptest.NewServer(http.HandlerFunc(p.servePoll))
	c.t.Cleanup(server.Close)
	put(c.t, c.file("provider.secret"), providerSecret)
	trusted := fmt.Sprintf("- issuer: %s\n  hs256-secret-file: %s\n  auth-time: true\n"+
		"  audience: %[3]s\n  events-audience: %[3]s\n", providerIssuer, c.file("provider.secret"), providerAudience)
	put(c.t, c.file("issuers.yaml"), trusted)
	put(c.t, c.file("polled-issuers.yaml"), trusted+"  events-poll-url: "+server.URL+"\n")
	return p
}

func (*identityProvider) name() string { return providerIssuer }

// message signs claims. It adds iss, jti, and an iat of now unless the claims have one.
func (p *identityProvider) message(typ string, claims jsonObject) string {
	all := jwt.MapClaims{"iss": providerIssuer, "iat": p.c.issuerNow().Unix()}
	maps.Copy(all, claims)
	all["jti"] = rand.Text()
	unsigned := jwt.NewWithClaims(jwt.SigningMethodHS256, all)
	unsigned.Header["typ"] = typ
	raw, err := unsigned.SignedString([]byte(providerSecret))
	if err != nil {
		panic(err) // only for a key of the wrong type
	}
	return raw
}

func (p *identityProvider) accessToken(session jsonObject, at time.Time) string {
	session["iat"], session["exp"] = at.Unix(), at.Add(15*time.Minute).Unix()
	return p.message("at+jwt", session)
}

func (p *identityProvider) beginSession(user string, at time.Time) userSession {
	s := userSession{ID: rand.Text(), issuer: p}
	s.Access = p.accessToken(jsonObject{"sub": user, "sid": s.ID, "aud": providerAudience, "auth_time": at.Unix()}, at)
	return s
}

func (p *identityProvider) logIn(user, _ string, idle bool) (userSession, error) {
	return p.beginSession(user, p.c.loginClock(idle)()), nil
}

// nextSecond is a time that no earlier logout covers. The provider dates its tokens in whole seconds.
func (p *identityProvider) nextSecond() time.Time { return p.c.issuerNow().Add(time.Second) }

func (p *identityProvider) logInAgain(user string) (userSession, error) {
	return p.beginSession(user, p.nextSecond()), nil
}

// refreshAt shows the node a new access token of the session.
func (p *identityProvider) refreshAt(n *logoutNode, s userSession) httpAnswer {
	return n.check(p.accessToken(jsonObject(claimsOf(s.Access)), p.nextSecond()))
}

// offer gives an event to the next poll, and returns what the poll after that says about it.
func (p *identityProvider) offer(raw string) answer {
	e := offeredEvent{fmt.Sprint(claimsOf(raw)["jti"]), raw, make(chan answer, 1)}
	offers, deadline := p.offers, time.After(time.Minute)
	for {
		select {
		case offers <- e:
			offers = nil
		case result := <-e.result:
			return result
		case <-deadline:
			return answer{seen: "the node does not poll"}
		}
	}
}

func (p *identityProvider) servePoll(w http.ResponseWriter, r *http.Request) {
	var poll struct {
		Ack               []string
		SetErrs           map[string]any
		ReturnImmediately bool
	}
	if err := json.NewDecoder(r.Body).Decode(&poll); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	switch e := p.swapDelivered(nil); {
	case e == nil:
	case slices.Contains(poll.Ack, e.id):
		e.result <- answer{replyDone, "acknowledged"}
	case poll.SetErrs[e.id] != nil:
		e.result <- answer{seen: fmt.Sprint("refused: ", poll.SetErrs[e.id])}
	default:
		e.result <- answer{replyUnavailable, "not acknowledged"}
	}
	sets := jsonObject{}
	if !poll.ReturnImmediately {
		select {
		case e := <-p.offers:
			sets[e.id] = e.raw
			p.swapDelivered(&e)
		case <-r.Context().Done():
		}
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprint(w, jsonObject{"sets": sets})
}

func (p *identityProvider) swapDelivered(next *offeredEvent) (last *offeredEvent) {
	p.mu.Lock()
	defer p.mu.Unlock()
	last, p.delivered = p.delivered, next
	return last
}
