package histories_test

// This file logs users in and out, remembers that, and judges the replicas' answers by it.

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// shortLife fits every Lifetime of the test, with every window.
const shortLife = 10 * time.Minute

// login is one session of a user who has no other.
type login struct {
	user     string
	hasSID   bool
	tokens   []string
	release  release // The application had these settings.
	issuedAt time.Time
	life     time.Duration
}

func (h *history) logIn(r release, life time.Duration) login {
	return h.sign(login{user: h.fresh("user"), hasSID: h.oneIn(3), life: life}, r)
}

// sign gives l two new tokens. Each claim has a value of its own, so a record by one claim matches no other.
func (h *history) sign(l login, r release) login {
	l.release, l.issuedAt, l.tokens = r, time.Now(), nil
	for range 2 {
		claims := jwt.MapClaims{"jti": h.fresh("jti"), "iat": l.issuedAt.Unix(), "exp": l.issuedAt.Add(l.life).Unix()}
		for _, claim := range slices.Concat([]string{"sub"}, userClaims, sessionClaims) {
			claims[claim] = l.valueOf(claim)
		}
		if l.hasSID {
			claims["sid"] = l.valueOf("sid")
		}
		if r.name != "" {
			claims["iss"] = r.name
		}

		raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secretOf(r.secrets[0]))
		h.must(err)
		l.tokens = append(l.tokens, raw)
	}
	return l
}

func (l login) valueOf(claim string) string { return claim + "-of-" + l.user }

type action string

const (
	logOut           action = "LogoutToken"
	logOutEverywhere action = "LogoutUser"
	ban              action = "Suspend"
)

// ending is a call that has succeeded.
type ending struct {
	login  login // It has only the tokens that the call has ended.
	action action
	by     release
	names  []string // The call has used one of these issuer names.
}

// isSeenBy reports whether r has the name and the claim by which e was made.
func (e ending) isSeenBy(r release) bool {
	madeBy, own := e.by.userClaim, r.userClaim
	if e.action == logOut {
		madeBy, own = e.by.sessionClaim, r.sessionClaim
	}
	lacksName := slices.ContainsFunc(e.names, func(name string) bool { return !r.lists(name) })
	return !lacksName && (madeBy == "" || firstClaim(madeBy) == firstClaim(own))
}

type oracle struct {
	valid []login
	ended []ending
}

func (o *oracle) admit(logins ...login) { o.valid = append(o.valid, logins...) }

// giveUp forgets the logins and the endings under a name or claim that the declared release replaces.
func (o *oracle) giveUp(declared release) {
	o.valid = slices.DeleteFunc(o.valid, func(l login) bool { return !declared.lists(l.release.issuer()) })
	o.ended = slices.DeleteFunc(o.ended, func(e ending) bool { return !e.isSeenBy(declared) })
}

// endSomebody logs a user out or bans one, unless it leaves the list as it is. Outside a rollout, that must succeed.
func (h *history) endSomebody(at *replica, mustSucceed bool) {
	if h.oneIn(3) {
		return
	}

	victim := h.logIn(at.release, shortLife)
	what := pick(h, logOut, logOut, logOutEverywhere, ban)
	if i := h.random.IntN(len(h.oracle.valid) + 1); i < len(h.oracle.valid) {
		older := h.oracle.valid[i]
		if what != logOut || mustAccept(at, older) {
			victim = older
			h.oracle.valid = slices.Delete(h.oracle.valid, i, i+1)
		}
	}

	if err := h.end(at, victim, what); mustSucceed {
		h.wantSuccess(at, err)
	}
}

func (h *history) wantSuccess(at *replica, err error) {
	switch {
	case err == nil:
	case h.mayHaveLostItsName() && strings.Contains(err.Error(), "give it the name"):
		h.tally.add("limit: an API has added a claim to an adopted name")
	default:
		h.fail("a logout or ban fails at %s: %v", at, err)
	}
}

// end carries an action out. The caller means the user and the session that the application's claims name.
func (h *history) end(at *replica, l login, what action) (err error) {
	user := l.valueOf(cmp.Or(firstClaim(at.release.userClaim), "sub"))
	switch what {
	case logOut:
		err = at.LogoutToken(h.Context(), l.tokens[0])
		if !l.hasSID && at.release.sessionClaim == "" {
			l.tokens = l.tokens[:1]
		}
	case logOutEverywhere:
		err = at.LogoutUser(h.Context(), user)
	case ban:
		err = at.Suspend(h.Context(), user)
	}

	h.note("%s of %s, with sid: %t, at %s; the error is %v", what, l.user, l.hasSID, at, err)
	if err == nil {
		h.tally.add("ended by " + string(what))
		h.oracle.ended = append(h.oracle.ended, ending{login: l, action: what, by: at.release, names: h.namesAt(at)})
	}
	return err
}

// namesAt returns the issuer names that a replica may use. One without a name may have adopted that of the API's
// present release. If that has none either, the name may be that of any other release.
func (h *history) namesAt(at *replica) []string {
	names := []string{at.release.issuer()}
	if !at.settings(at.release).isUnnamed() {
		return names
	}

	releases := []release{h.present, h.incoming}
	if slices.ContainsFunc(releases, release.isUnnamed) {
		releases = append(releases, h.past...)
	}
	for _, r := range releases {
		names = append(names, r.issuer())
	}
	return names
}

// knowsSigner reports whether r has the secret and the iss of l. Only short tokens fit every Lifetime.
func knowsSigner(r release, l login) bool {
	knowsIss := l.release.name == "" || r.lists(l.release.name)
	return knowsIss && slices.Contains(r.secrets, l.release.secrets[0]) && l.life == shortLife
}

func mustAccept(at *replica, l login) bool {
	return knowsSigner(at.release, l) && time.Since(l.issuedAt) < l.life
}

func mustRefresh(at *replica, l login) bool {
	window := min(l.release.window, at.settings(at.release).window)
	return knowsSigner(at.release, l) && window > 0 && time.Since(l.issuedAt) < l.life+window
}

// judge shows every token to the replicas. A replica of an outgoing release need not see the endings by a name or a
// claim that it lacks, which the manual lists as a limit.
func (h *history) judge(incoming release, replicas ...*replica) {
	h.Helper()
	for _, at := range replicas {
		isOutgoing := at.release.String() != incoming.String()
		for _, e := range h.oracle.ended {
			if !isOutgoing || e.isSeenBy(at.release) {
				h.wantEnded(at, e)
			}
		}
		for _, l := range h.oracle.valid {
			h.wantValid(at, l)
		}
	}
}

func (h *history) wantEnded(at *replica, e ending) {
	h.Helper()
	tokens := e.login.tokens
	if e.action == ban { // The user logs in again.
		tokens = h.sign(login{user: e.login.user, life: shortLife}, at.release).tokens[:1]
	}
	for _, raw := range tokens {
		_, ofCheck := at.Check(h.Context(), raw)
		_, ofRefresh := at.CheckRefresh(h.Context(), raw)
		if ofCheck == nil || ofRefresh == nil {
			h.fail("an ended token passes: after %s of %s, at %s, a check gives %v, and a refresh %v",
				e.action, e.login.user, at, ofCheck, ofRefresh)
		}
	}
}

func (h *history) wantValid(at *replica, l login) {
	h.Helper()
	var err error
	switch {
	case mustAccept(at, l):
		_, err = at.Check(h.Context(), l.tokens[0])
	case mustRefresh(at, l):
		_, err = at.CheckRefresh(h.Context(), l.tokens[0])
	}
	if err != nil {
		h.fail("a good token is refused: that of %s, which is %v old, at %s: %v", l.user, time.Since(l.issuedAt), at, err)
	}
}
