package dashboard

import (
	"crypto/rand"
	"html"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/rescindtest"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

const playIssuer = "https://play.example"

// player uses a playground with one node, in virtual time.
type player struct {
	t    *testing.T
	p    *Playground
	node *rescindtest.Node
}

func play(t *testing.T, name string, test func(*testing.T, player)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			node, log := rescindtest.NewNode(time.Now), slog.New(slog.DiscardHandler)
			defer node.Close()
			keys, err := signing.Generate()
			if err != nil {
				t.Fatal(err)
			}
			i, err := issuer.New(issuer.Config{
				Issuer: playIssuer, Audience: []string{"demo"}, Keys: keys, Checker: node, Revoker: node, Logger: log,
			})
			if err != nil {
				t.Fatal(err)
			}
			v, err := token.NewVerifier(t.Context(), token.VerifierConfig{
				Issuers: []token.TrustedIssuer{i.Trust()}, Checker: node, Logger: log,
			})
			if err != nil {
				t.Fatal(err)
			}
			defer v.Close()
			p := NewPlayground([]PlaygroundNode{{Name: "n", Issuer: i, Verifier: v, Node: node}})
			defer p.Close()
			test(t, player{t: t, p: p, node: node})
		})
	})
}

// post submits a form a second after the last one, and returns the ID of the element to which the answer leads.
func (u player) post(path string, form url.Values) (place string) {
	u.t.Helper()
	time.Sleep(time.Second)
	w := httptest.NewRecorder()
	u.p.ServeHTTP(w, formRequest(PlaygroundPath+path, form))
	place, ok := strings.CutPrefix(w.Header().Get("Location"), PlaygroundPath+"#")
	if w.Code != http.StatusSeeOther || !ok {
		u.t.Fatalf("got %d to %q: %s", w.Code, w.Header().Get("Location"), w.Body)
	}
	return place
}

func loginForm(browser, user string) url.Values {
	return url.Values{"browser": {browser}, "user": {user}, "device": {"tablet"}, "page": {rand.Text()}}
}

func (u player) logIn(browser, user string) string { return u.post("/login", loginForm(browser, user)) }

// press presses a button of a session in the first browser.
func (u player) press(session, button string) string {
	id := strings.TrimPrefix(session, "session-")
	return u.post("/act", url.Values{"browser": {"0"}, "session": {id}, "do": {button}})
}

// read returns the element with that ID.
func (u player) read(place string) string {
	u.t.Helper()
	synctest.Wait() // for the watches
	w := httptest.NewRecorder()
	u.p.ServeHTTP(w, formRequest(PlaygroundPath, nil))
	expectPage(u.t, w.Body.String(), "data-live=")
	end := "</section>"
	if strings.HasPrefix(place, "session-") {
		end = "</article>"
	}
	return html.UnescapeString(find(u.t, w.Body.String(), `(?s) id="`+place+`"(.*?)`+end))
}

func (u player) must(_ rescind.Receipt, err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

func (u player) suspend(user string) {
	u.must(u.node.Suspend(u.t.Context(), rescind.Suspension{Issuer: playIssuer, Subject: user}, rescind.AckLocal))
}

func (u player) revoke(scope rescind.Scope, id string) {
	key := rescind.Key{Scope: scope, Issuer: playIssuer, ID: id}
	u.must(u.node.Revoke(u.t.Context(), rescind.Revocation{Key: key}, rescind.AckLocal))
}

const (
	noNotice = `!role="alert"`
	noTime   = "! after "
	hasTime  = "Rejected on every node after "
	isLive   = ">200<"
)

func TestPlaygroundButtonsInEachState(t *testing.T) {
	const (
		ended      = "This session had already ended."
		notOthers  = "could not log the user out everywhere"
		hadEnded   = "refresh was refused, because the session had ended."
		wasBanned  = "refresh was refused, because the user was suspended."
		isBanned   = "The user is suspended."
		wasRevoked = "The user's tokens were revoked"
	)
	for state, c := range map[string]struct {
		enter func(u player, session string)
		says  map[string][]string // by button
	}{
		"valid": {func(player, string) {}, map[string][]string{
			"logout":     {hasTime, whyLoggedOut, noNotice},
			"everywhere": {hasTime, whyEverywhere, noNotice},
			"refresh":    {isLive, "refreshed: ", noNotice},
			"steal":      {hasTime, whyStolen, noNotice},
		}},
		"expired": {func(player, string) { time.Sleep(time.Hour) }, map[string][]string{
			"logout":     {noTime, whyLoggedOut, noNotice},
			"everywhere": {noTime, whyEverywhere, noNotice},
			"refresh":    {isLive, noNotice},
			"steal":      {noTime, whyStolen, noNotice},
		}},
		"logged out": {func(u player, session string) { u.press(session, "logout") }, map[string][]string{
			"logout":     {whyLoggedOut, noNotice},
			"everywhere": {whyLoggedOut, notOthers},
			"refresh":    {whyLoggedOut, hadEnded},
			"steal":      {whyLoggedOut, hadEnded},
		}},
		"logged out elsewhere": {func(u player, _ string) { u.revoke(rescind.ScopeSub, "ada") }, map[string][]string{
			"logout":     {noTime, wasRevoked, ended},
			"everywhere": {noTime, wasRevoked, notOthers},
			"refresh":    {noTime, wasRevoked, hadEnded},
			"steal":      {noTime, wasRevoked, hadEnded},
		}},
		"banned": {func(u player, _ string) { u.suspend("ada") }, map[string][]string{
			"logout":     {noTime, isBanned, ended},
			"everywhere": {noTime, isBanned, notOthers},
			"refresh":    {noTime, isBanned, wasBanned},
			"steal":      {noTime, isBanned, wasBanned},
		}},
		"removed": {func(u player, session string) { u.press(session, "forget") }, map[string][]string{
			"logout": {"had been removed"},
			"forget": {"None. Log in above.", noNotice},
		}},
	} {
		for button, says := range c.says {
			play(t, state+"/"+button, func(t *testing.T, u player) {
				session, bystander := u.logIn("0", "ada"), u.logIn("1", "grace")
				c.enter(u, session)
				for range 2 { // a double click
					expectPage(t, u.read(u.press(session, button)), says...)
				}
				if state != "expired" {
					expectPage(t, u.read(bystander), isLive, noNotice)
				}
			})
		}
	}
}

func TestPlaygroundNamesTheRealCause(t *testing.T) {
	first := func(u player) issuer.Pair { return u.p.browsers[0].visits[0].pair }
	claims := func(u player) rescind.Token {
		return u.p.nodes[0].Verifier.Report().Explain(first(u).AccessToken).Verified.Token
	}
	for says, end := range map[string]func(player){
		"The user is suspended.":         func(u player) { u.suspend("ada") },
		"This session was revoked.":      func(u player) { u.revoke(rescind.ScopeSID, first(u).SessionID) },
		"This access token was revoked.": func(u player) { u.revoke(rescind.ScopeJTI, claims(u).ID) },
		"The key that signed":            func(u player) { u.revoke(rescind.ScopeKID, claims(u).KeyID) },
		"client were revoked.":           func(u player) { u.revoke(rescind.ScopeClientID, "playground") },
		"this issuer were revoked.":      func(u player) { u.revoke(rescind.ScopeIss, playIssuer) },
		"The access token has expired.":  func(player) { time.Sleep(time.Hour) },
		"a suspension that has ended.": func(u player) {
			u.suspend("ada")
			u.must(u.node.Reinstate(u.t.Context(), rescind.Reinstatement{Issuer: playIssuer, Subject: "ada"}, 0))
		},
	} {
		play(t, says, func(t *testing.T, u player) {
			session := u.logIn("0", "ada")
			u.press(u.logIn("0", "grace"), "logout")
			time.Sleep(4500 * time.Millisecond)
			end(u)
			expectPage(t, u.read(session), "Rejected on every node.", says, noTime, "!"+whyLoggedOut)
		})
	}

	play(t, "a logout, and then a ban", func(t *testing.T, u player) {
		session := u.logIn("0", "ada")
		u.press(session, "logout")
		u.suspend("ada")
		expectPage(t, u.read(session), whyLoggedOut+" The user is suspended.")
	})
	play(t, "a logout that fails", func(t *testing.T, u player) {
		session := u.logIn("0", "ada")
		u.node.SetTrouble(rescindtest.Trouble{Refusal: rescind.ErrFull})
		expectPage(t, u.read(u.press(session, "logout")), "The logout has failed: ", isLive)
		u.node.SetTrouble(rescindtest.Trouble{})
		u.suspend("ada")
		expectPage(t, u.read(session), noTime, "!"+whyLoggedOut)
	})
	play(t, "a node that cannot tell", func(t *testing.T, u player) {
		session := u.logIn("0", "ada")
		u.node.SetTrouble(rescindtest.Trouble{Stale: true})
		expectPage(t, u.read(session), ">503<", "!Rejected")
	})
}

func TestPlaygroundLogins(t *testing.T) {
	play(t, "both browsers offer the same user", func(t *testing.T, u player) {
		expectPage(t, u.read("login-0"), `value="ada"`)
		expectPage(t, u.read("login-1"), `value="ada"`)
		a, b := u.logIn("0", "ada"), u.logIn("1", "ada")
		u.press(a, "everywhere")
		expectPage(t, u.read(b), hasTime, whyEverywhere)

		later := u.logIn("1", "ada")
		expectPage(t, u.read(u.press(a, "everywhere")), "could not log the user out everywhere")
		expectPage(t, u.read(later), isLive)
	})
	play(t, "a double click opens one session", func(t *testing.T, u player) {
		earlier, form := u.logIn("1", "ada"), loginForm("0", "ada")
		form.Set("only", "subject")
		session := u.post("/login", form)
		if again := u.post("/login", form); again != session {
			t.Errorf("the second click leads to %s, want %s", again, session)
		}
		expectPage(t, u.read(session), isLive)
		expectPage(t, u.read(earlier), hasTime, whyOnlyOne)
	})
	play(t, "a refusal keeps the input", func(t *testing.T, u player) {
		u.suspend(`CORP\eve`)
		expectPage(t, u.read(u.logIn("1", `CORP\eve`)),
			"The login was refused, because the user was suspended.", `value="CORP\eve"`, `value="tablet"`)
		expectPage(t, u.read(u.logIn("1", " ")), "Enter a user", `value="tablet"`)
		expectPage(t, u.read(u.logIn("1", strings.Repeat("é", maxTyped+1))), "at most 64 characters")
		expectPage(t, u.read(u.logIn("1", strings.Repeat("é", maxTyped))), isLive)
		expectPage(t, u.read("login-1"), noNotice)

		u.revoke(rescind.ScopeClientID, "playground")
		expectPage(t, u.read(u.logIn("1", "ada")), "client or issuer was revoked")
	})
	play(t, "a token is no name", func(t *testing.T, u player) {
		for _, pasted := range []string{"eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiI3In0.c2ln", rand.Text()} {
			expectPage(t, u.read(u.logIn("0", pasted)), "looked like a token", `value="ada"`, "!"+pasted)
		}
		expectPage(t, u.read("sessions-0"), "None.")
	})
	play(t, "a browser forgets its oldest session", func(t *testing.T, u player) {
		oldest := u.logIn("0", "ada")
		for range maxVisits {
			u.logIn("0", "ada")
		}
		expectPage(t, u.read(u.press(oldest, "refresh")), "had been removed")
	})
}

func TestPlaygroundRefusesWhatItsFormsDoNotSend(t *testing.T) {
	play(t, "422", func(t *testing.T, u player) {
		u.logIn("0", "ada")
		expectPage(t, u.read(u.post("/switch", url.Values{"browser": {"0"}, "node": {"0"}})), " selected>n<")
		for path, form := range map[string]url.Values{
			"/login":  loginForm("2", "ada"),
			"/switch": {"browser": {"0"}, "node": {"1"}},
			"/act":    {"browser": {"0"}, "session": {"1"}, "do": {"dance"}},
		} {
			w := httptest.NewRecorder()
			u.p.ServeHTTP(w, formRequest(PlaygroundPath+path, form))
			if w.Code != http.StatusUnprocessableEntity {
				t.Errorf("%s answers %d", path, w.Code)
			}
		}
	})
}
