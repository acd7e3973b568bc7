package token_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/internal/logout"
	"rescind/rescindtest"
	"rescind/token"
)

var namesSeeds = flag.Int("names.seeds", 600, "the number of cases of TestNoChangeOfSettingsRevivesATokenInSilence")

var namesSecret = []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1uXo5NiC0eTzWb")

// service is a verifier and the logout use case on one node.
type service struct {
	*token.Verifier
	logout *logout.Service
}

func withSecret(entries ...token.TrustedIssuer) []token.TrustedIssuer {
	entries = slices.Clone(entries)
	for i := range entries {
		entries[i].Algorithms, entries[i].HS256Secret = []string{"HS256"}, namesSecret
	}
	return entries
}

func startService(t *testing.T, node *rescindtest.Node, entries ...token.TrustedIssuer) service {
	log := slog.New(slog.DiscardHandler)
	v, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Checker: node, Issuers: withSecret(entries...), Logger: log, CacheTokens: 64,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(v.Close)
	return service{v, logout.New(node, v, log)}
}

func (s service) do(t *testing.T, req logout.Target) {
	t.Helper()
	if _, err := s.logout.Revoke(t.Context(), req, logout.Sender{}, logout.Wait{}); err != nil {
		t.Fatal(err)
	}
}

// watchFor runs WatchNames for d, on the clock of a synctest bubble.
func (s service) watchFor(t *testing.T, d time.Duration) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	s.NameKeeper().WatchNames(ctx)
}

func (s service) refusal(raw string) error {
	_, err := s.Verify(raw)
	return err
}

func signClaims(claims jwt.MapClaims) string {
	claims = maps.Clone(claims)
	claims["iat"], claims["exp"] = time.Now().Unix(), time.Now().Add(time.Hour).Unix()
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == "" })
	unsigned := jwt.NewWithClaims(jwt.SigningMethodHS256, claims)
	unsigned.Header["kid"] = "key"
	raw, err := unsigned.SignedString(namesSecret)
	if err != nil {
		panic(err)
	}
	return raw
}

func oneOf[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

const routes = "https://app.test/*"

func randomEntry(rng *rand.Rand) token.TrustedIssuer {
	return token.TrustedIssuer{
		Issuer: "first", AllowNoIss: rng.IntN(2) == 0,
		IssuerAliases: oneOf(rng, nil, []string{"alias"}, []string{routes}, []string{"alias", routes}),
		SessionClaim:  oneOf(rng, "", "device", "login"), SubjectClaim: oneOf(rng, "", "uid", "email"),
		ClientClaim: oneOf(rng, "", "app", "cid"), SubjectPrefixClaim: oneOf(rng, "", "tenant", "tenant", "org"),
	}
}

// change is one to three edits of an entry.
type change struct {
	entries  []token.TrustedIssuer
	settings []string // the settings that have lost a value; "" stands for an issuer name
}

func randomChange(rng *rand.Rand, old token.TrustedIssuer) (c change) {
	e, second := old, token.TrustedIssuer{Issuer: "second"}
	claim := func(setting string, field *string, choices ...string) {
		if *field != "" {
			c.settings = append(c.settings, setting)
		}
		*field = oneOf(rng, slices.DeleteFunc(append(choices, ""), func(s string) bool { return s == *field })...)
	}
	for _, edit := range rng.Perm(9)[:1+rng.IntN(3)] {
		switch edit {
		case 0:
			claim("session-claim", &e.SessionClaim, "device", "login")
		case 1:
			claim("subject-claim", &e.SubjectClaim, "uid", "email")
		case 2:
			claim("client-claim", &e.ClientClaim, "app", "cid")
		case 3:
			claim("subject-prefix-claim", &e.SubjectPrefixClaim, "tenant", "org")
		case 4:
			if e.AllowNoIss = !e.AllowNoIss; old.AllowNoIss {
				second.AllowNoIss, c.settings = rng.IntN(2) == 0, append(c.settings, "allow-no-iss")
			}
		case 5:
			e.IssuerAliases = append(slices.Clip(e.IssuerAliases), "added")
		case 6:
			if len(old.IssuerAliases) > 0 {
				e.IssuerAliases, c.settings = e.IssuerAliases[1:], append(c.settings, "issuer-aliases")
				second.IssuerAliases = oneOf(rng, nil, old.IssuerAliases[:1])
			}
		case 7, 8:
			if e.Issuer != old.Issuer {
				break
			}
			if e.Issuer = "renamed"; edit == 7 {
				e.IssuerAliases = append(slices.Clip(e.IssuerAliases), old.Issuer)
			} else {
				c.settings = append(c.settings, "")
			}
		}
	}
	if c.entries = []token.TrustedIssuer{e}; second.AllowNoIss || second.IssuerAliases != nil {
		c.entries = append(c.entries, second)
	}
	return c
}

type userToken struct {
	user, session int
	raw           string
}

// The first users are those whom only a prefix tells apart.
const acmeUser, globexUser, lookalike = 0, 1, 2

// randomTokens returns tokens that e accepts: two for each of two sessions of each user. Some lack the custom claims.
func randomTokens(rng *rand.Rand, e token.TrustedIssuer) (all []userToken) {
	issuers := []string{e.Issuer}
	for _, alias := range e.IssuerAliases {
		issuers = append(issuers, strings.Replace(alias, "*", "login", 1), strings.Replace(alias, "*", "refresh", 1))
	}
	if e.AllowNoIss {
		issuers = append(issuers, "", "")
	}
	for user, u := range []struct{ tenant, lead, id string }{
		acmeUser: {"acme", "", "1"}, globexUser: {"globex", "", "1"}, lookalike: {"", "acme:", "1"}, {"", "", "2"},
	} {
		if user == globexUser && e.SubjectPrefixClaim == "" {
			continue
		}
		for i := range 4 {
			session := user*2 + i/2
			claims := jwt.MapClaims{
				"iss": oneOf(rng, issuers...), "jti": oneOf(rng, "", fmt.Sprint("token", user, i)), "n": i,
				"tenant": u.tenant, "org": strings.ToUpper(u.tenant), "sub": u.lead + "s" + u.id,
				"sid": fmt.Sprint("sid", session), "client_id": "web",
			}
			if i%2 == 0 || rng.IntN(2) == 0 {
				maps.Copy(claims, jwt.MapClaims{
					"uid": u.lead + "u" + u.id, "email": u.lead + "e" + u.id, "app": "shop", "cid": "c",
					"device": fmt.Sprint("device", session), "login": fmt.Sprint("login", session),
				})
			}
			all = append(all, userToken{user, session, signClaims(claims)})
		}
	}
	return all
}

// namesCase is one revocation or suspension, made with the token of actor.
type namesCase struct {
	scope  rescind.Scope
	action logout.Action
	actor  userToken
}

// means reports whether the case is meant to end other.
func (c namesCase) means(other userToken) bool {
	switch c.scope {
	case rescind.ScopeJTI:
		return other == c.actor
	case rescind.ScopeSID:
		return other.session == c.actor.session
	case rescind.ScopeSub:
		return other.user == c.actor.user
	}
	return true
}

// mayEnd adds the one limit to means. A record for user 1 of acme equals the record that the sub "acme:1" got before
// the issuer had a prefix claim, so that record refuses both users.
func (c namesCase) mayEnd(other userToken, hadPrefix bool) bool {
	return c.means(other) || c.scope == rescind.ScopeSub &&
		(c.actor.user == acmeUser && other.user == lookalike ||
			!hadPrefix && c.actor.user == lookalike && other.user == acmeUser)
}

func TestNoChangeOfSettingsRevivesATokenInSilence(t *testing.T) {
	for seed := range uint64(*namesSeeds) {
		synctest.Test(t, func(t *testing.T) { tryChange(t, seed) })
	}
}

func tryChange(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	entry, node := randomEntry(rng), rescindtest.NewNode(time.Now)
	tokens, s := randomTokens(rng, entry), startService(t, node, entry)
	scopes := rescind.Scopes()
	scope := oneOf(rng, append(scopes[:], rescind.ScopeSub, rescind.ScopeSub)...)
	c := namesCase{scope: scope, actor: oneOf(rng, tokens...)}
	if c.scope == rescind.ScopeSub {
		c.action = oneOf(rng, logout.Revoke, logout.Suspend)
	}
	change, restart := randomChange(rng, entry), rng.IntN(2) == 0
	fail := func(what string, tok userToken, detail any) {
		t.Helper()
		t.Fatalf("seed %d: %s: %v\ntoken %v\ncase %v, restart %v\nfrom %+v\nto %+v",
			seed, what, detail, tok, c, restart, entry, change)
	}

	verified, err := s.Verify(c.actor.raw)
	if err != nil {
		fail("a new token is refused", c.actor, err)
	}
	rev := rescind.Revocation{Key: rescind.Key{Scope: c.scope, Issuer: entry.Issuer, ID: verified.Token.Value(c.scope)}}
	s.do(t, logout.Target{Revocation: rev, Before: verified.Companions(rev), Action: c.action})
	for _, tok := range tokens {
		err := s.refusal(tok.raw)
		if c.means(tok) && !errors.Is(err, token.ErrRevoked) || err != nil && !c.mayEnd(tok, entry.SubjectPrefixClaim != "") {
			fail("the wrong tokens have ended", tok, err)
		}
	}
	if problems := s.NameKeeper().NamingProblems(); problems != nil {
		fail("there is a problem without a change", c.actor, problems)
	}

	if len(change.entries) > 1 && change.entries[1].AllowNoIss { // A sole entry gets that marker from WatchNames.
		s.watchFor(t, 2*time.Minute)
	}
	if restart {
		s = startService(t, node, change.entries...)
	} else if err := s.SetIssuers(withSecret(change.entries...)); err != nil {
		t.Fatal(err)
	}
	problems := s.NameKeeper().NamingProblems()
	for _, p := range problems {
		if !slices.Contains(change.settings, p.Setting) {
			fail("a problem names a setting that has lost no value", c.actor, p)
		}
	}
	for _, tok := range tokens {
		switch err := s.refusal(tok.raw); {
		case err == nil && c.means(tok) && len(problems) == 0:
			fail("a token is revived in silence", tok, nil)
		case errors.Is(err, token.ErrRevoked) && !c.mayEnd(tok, entry.SubjectPrefixClaim != ""):
			fail("another token has ended", tok, err)
		case errors.Is(err, token.ErrRevoked) && !slices.ContainsFunc(s.Report().Explain(tok.raw).Findings, covers):
			fail("the explanation lacks the revocation", tok, err)
		}
	}

	if c.action == logout.Suspend && len(change.settings) == 0 {
		rev.Issuer = change.entries[0].Issuer
		s.do(t, logout.Target{Revocation: rev, Action: logout.Reinstate})
		if err := s.refusal(c.actor.raw); !errors.Is(err, token.ErrRevoked) || errors.Is(err, rescind.ErrSuspended) {
			fail("after the reinstatement, the token is not merely revoked", c.actor, err)
		}
	}
}

func covers(f token.Finding) bool { return f.Covers }

func subjectOf(issuer, subject string) rescind.Revocation {
	return rescind.Revocation{Key: rescind.Key{Scope: rescind.ScopeSub, Issuer: issuer, ID: subject}}
}

func TestOldNameOfAnEntryCountsEverywhere(t *testing.T) {
	node := rescindtest.NewNode(time.Now)
	old := startService(t, node, token.TrustedIssuer{Issuer: "old", AllowNoIss: true})
	renamed := startService(t, node, token.TrustedIssuer{Issuer: "new", AllowNoIss: true, IssuerAliases: []string{"old"}})
	ada, bob := signClaims(jwt.MapClaims{"sub": "ada"}), signClaims(jwt.MapClaims{"sub": "bob"})

	verified, err := renamed.Verify(ada)
	if err != nil {
		t.Fatal(err)
	}
	stream, stop := token.UntilRevoked(t.Context(), node, verified)
	defer stop()
	old.do(t, logout.Target{Revocation: subjectOf("old", "ada")})
	if err := context.Cause(stream); !errors.Is(err, token.ErrRevoked) {
		t.Errorf("a stream that was opened before the first revocation under the old name: %v", err)
	}
	if allocs := testing.AllocsPerRun(10, func() { _, _ = renamed.Verify(bob) }); allocs != 0 {
		t.Errorf("a cached check makes %v allocations", allocs)
	}

	if _, err := old.Consume(t.Context(), node, bob, rescind.Available); err != nil {
		t.Fatal(err)
	}
	if _, err := renamed.Consume(t.Context(), node, bob, rescind.Available); err == nil {
		t.Error("a token was consumed twice")
	}

	key := rescind.Key{Scope: rescind.ScopeKID, Issuer: "old", ID: "key"}
	old.do(t, logout.Target{Revocation: rescind.Revocation{Key: key}})
	if _, err := renamed.VerifyToRevoke(bob, token.Inspection{}); !errors.Is(err, token.ErrRevoked) {
		t.Errorf("a token of a revoked key may still revoke: %v", err)
	}
}

func TestSharedSubEndsNoOtherUser(t *testing.T) {
	entry := token.TrustedIssuer{Issuer: "a", AllowNoIss: true, SubjectClaim: "uid"}
	s := startService(t, rescindtest.NewNode(time.Now), entry)
	verified, err := s.Verify(signClaims(jwt.MapClaims{"sub": "access", "uid": "ada"}))
	if err != nil {
		t.Fatal(err)
	}
	s.do(t, logout.Target{Revocation: verified.Subject(), Before: verified.Companions(verified.Subject())})
	if err := s.refusal(signClaims(jwt.MapClaims{"sub": "access", "uid": "bob"})); err != nil {
		t.Error(err)
	}
}

func TestLogoutEndsLaravelTokenThatHasLostItsPrefix(t *testing.T) {
	s := startService(t, rescindtest.NewNode(time.Now), token.TrustedIssuer{Issuer: "https://app.test", Preset: "laravel"})
	of := func(prv string) string {
		return signClaims(jwt.MapClaims{"iss": "https://app.test/api/refresh", "sub": 7, "prv": prv})
	}
	user, refreshed, admin := of("user"), of(""), of("admin")
	s.do(t, logout.Target{Revocation: subjectOf("https://app.test", "user:7")})
	for raw, want := range map[string]error{user: token.ErrRevoked, refreshed: token.ErrRevoked, admin: nil} {
		if err := s.refusal(raw); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

func TestRefreshTokensWithoutAClaimCauseAWarning(t *testing.T) {
	for setting, entry := range map[string]token.TrustedIssuer{
		"subject-claim": {SubjectClaim: "id"}, "subject-prefix-claim": {SubjectPrefixClaim: "id"},
	} {
		entry.Issuer, entry.AllowNoIss = "a", true
		s := startService(t, rescindtest.NewNode(time.Now), entry)
		_ = s.refusal(signClaims(jwt.MapClaims{"sub": "ada", "id": "7"}))
		before := s.Warnings("a", rescind.ScopeSub)
		_, err := s.ForRefresh().Verify(signClaims(jwt.MapClaims{"sub": "ada", "token_type": "refresh"}))
		after := s.Warnings("a", rescind.ScopeSub)
		if err != nil || before != nil || !strings.Contains(fmt.Sprint(after), setting) {
			t.Errorf("%s: %v, %q before the refresh token and %q after it", setting, err, before, after)
		}
	}
}

func TestLogoutWarnsOfRefreshTokensThatItCannotReach(t *testing.T) {
	access := signClaims(jwt.MapClaims{"sub": "ada", "sid": "s", "uid": "7", "tenant": "acme"})
	for _, c := range []struct {
		entry   token.TrustedIssuer
		refresh jwt.MapClaims
		want    string
	}{
		{refresh: jwt.MapClaims{"sid": "s"}, want: "name no user"},
		{refresh: jwt.MapClaims{"sub": "ada"}, want: "has a session (sid)"},
		{
			token.TrustedIssuer{SubjectClaim: "uid", SubjectPrefixClaim: "tenant"},
			jwt.MapClaims{"sub": "ada", "sid": "s"}, "does not end them",
		},
	} {
		c.entry.Issuer, c.entry.AllowNoIss, c.refresh["token_type"] = "a", true, "refresh"
		s, refresh := startService(t, rescindtest.NewNode(time.Now), c.entry), signClaims(c.refresh)
		warnings := func() []string {
			return append(s.PlanLogout(token.OwnLogout{Tokens: []string{access}}).Warnings, s.Warnings("a", rescind.ScopeSub)...)
		}
		before := warnings()
		_, err := s.ForRefresh().Verify(refresh)
		if after := warnings(); err != nil || before != nil || len(after) != 1 || !strings.Contains(after[0], c.want) {
			t.Errorf("%s: %v, %q before the refresh token and %q after it", c.want, err, before, after)
		}
		if plan := s.PlanLogout(token.OwnLogout{Tokens: []string{access, refresh}}); plan.Warnings != nil {
			t.Errorf("%s: a logout with both tokens warns: %q", c.want, plan.Warnings)
		}
	}
}

func TestNoChangeOfDatesRevivesATokenInSilence(t *testing.T) {
	hour, minutes := token.TrustedIssuer{AccessLifetime: time.Hour}, token.TrustedIssuer{AccessLifetime: 20 * time.Minute}
	for _, c := range []struct {
		from, to token.TrustedIssuer
		times    map[string]int64 // in seconds from the logout
		setting  string           // "" if the token stays refused
	}{
		{hour, minutes, map[string]int64{"exp": 3000}, "access-lifetime"},
		{hour, minutes, map[string]int64{"exp": 3000, "iat": -600}, ""},
		{
			token.TrustedIssuer{AuthTime: true}, token.TrustedIssuer{IgnoreAuthTime: true},
			map[string]int64{"exp": 3000, "iat": 2, "auth_time": -600}, "auth-time",
		},
	} {
		for _, restart := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				claims := jwt.MapClaims{"iss": "a", "sub": "ada"}
				for name, seconds := range c.times {
					claims[name] = time.Now().Unix() + seconds
				}
				raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(namesSecret)
				if err != nil {
					t.Fatal(err)
				}
				c.from.Issuer, c.to.Issuer = "a", "a"
				node := rescindtest.NewNode(time.Now)
				s := startService(t, node, c.from)
				if c.setting != "auth-time" { // That token is minted after the logout.
					_ = s.refusal(raw)
				}
				s.do(t, logout.Target{Revocation: subjectOf("a", "ada")})
				<-time.After(40 * time.Minute)
				if err := s.refusal(raw); !errors.Is(err, token.ErrRevoked) || s.NameKeeper().NamingProblems() != nil {
					t.Fatalf("before the change: %v, %v", err, s.NameKeeper().NamingProblems())
				}
				if restart {
					s = startService(t, node, c.to)
				} else if err := s.SetIssuers(withSecret(c.to)); err != nil {
					t.Fatal(err)
				}
				reported := ""
				for _, p := range s.NameKeeper().NamingProblems() {
					reported += p.Setting
				}
				if err := s.refusal(raw); reported != c.setting || (err == nil) != (c.setting != "") {
					t.Errorf("%v, restart %v: got %v, and a problem with %q", c.times, restart, err, reported)
				}
			})
		}
	}
}

func TestNamingProblemsOverTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := rescindtest.NewNode(time.Now)
		byUID := token.TrustedIssuer{Issuer: "a", SubjectClaim: "uid"}
		byEmail := token.TrustedIssuer{Issuer: "a", SubjectClaim: "email"}
		want := func(when string, s service, settings ...string) {
			t.Helper()
			var got []string
			for _, p := range s.NameKeeper().NamingProblems() {
				got = append(got, p.Setting)
			}
			if !slices.Equal(got, settings) {
				t.Errorf("%s: problems with %q, want %q", when, got, settings)
			}
		}
		s := startService(t, node, byUID)
		s.do(t, logout.Target{Revocation: subjectOf("a", "7"), Action: logout.Suspend})
		<-time.After(2 * token.DefaultMaxLifetime)
		s.watchFor(t, 2*time.Minute)

		s = startService(t, node, byEmail)
		s.watchFor(t, 2*time.Minute)
		want("a suspension is older than the maximum lifetime", s, "subject-claim")
		if err := s.SetIssuers(withSecret(byUID)); err != nil {
			t.Fatal(err)
		}
		want("the setting is restored", s)

		other := startService(t, node, token.TrustedIssuer{Issuer: "b"})
		want("the entry has another name", other, "")
		s.do(t, logout.Target{Revocation: subjectOf("a", "7"), Action: logout.Reinstate})
		<-time.After(2 * token.DefaultMaxLifetime)
		want("only an old reinstatement is left", other)
	})
}
