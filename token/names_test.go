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
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/testing/fixtures"
	"rescind/internal/tokens/filing"
	"rescind/internal/tokens/namekeeper"
	"rescind/rescindtest"
	"rescind/token"
)

var namesSeeds = flag.Int("names.seeds", fixtures.Sample(120, 600),
	"the number of cases of TestNoChangeOfSettingsRevivesATokenInSilence")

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

func startService(t *testing.T, node guardNode, entries ...token.TrustedIssuer) service {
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

type guardNode interface {
	token.Checker
	token.Revoker
}

// member is a node that keeps a statement, beside other members.
type member struct {
	*rescindtest.Node
	facts map[rescind.Key]rescind.Record
}

func (m *member) IsAlone(context.Context) bool { return false }

func (m *member) State(_ context.Context, facts []filing.Fact) error {
	for _, fact := range facts {
		key := recordfmt.FactKey(fact.Name, fact.Field)
		m.facts[key] = recordfmt.FactRecord(m.Digest(key), m.facts[key], fact.Value)
	}
	return nil
}

func (m *member) Explain(t rescind.Token) []rescind.Finding {
	if r, isFact := m.facts[rescind.Key{Scope: rescind.ScopeJTI, Issuer: t.Issuer, ID: t.ID}]; isFact {
		return []rescind.Finding{{Held: true, Record: r}}
	}
	return m.Node.Explain(t)
}

// startMember is startService under the rule of names.
func startMember(t *testing.T, node *member, entries ...token.TrustedIssuer) (service, error) {
	s := startService(t, node, entries...)
	s.NameKeeper().Require(namekeeper.Rules{Role: namekeeper.Server})
	return s, s.NameKeeper().Check(t.Context())
}

func (s service) do(t *testing.T, req logout.Target) {
	t.Helper()
	if _, err := s.logout.Revoke(t.Context(), req, logout.Sender{}, logout.Wait{}); err != nil {
		t.Fatal(err)
	}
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
	entry := randomEntry(rng)
	node := &member{Node: rescindtest.NewNode(time.Now), facts: map[rescind.Key]rescind.Record{}}
	tokens := randomTokens(rng, entry)
	s, _ := startMember(t, node, entry) // A new list admits everybody.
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
	rev := rescind.Revocation{Scope: c.scope, Issuer: entry.Issuer, ID: verified.Token.Value(c.scope)}
	s.do(t, logout.Target{Revocation: rev, Before: verified.Companions(rev), Action: c.action})
	for _, tok := range tokens {
		err := s.refusal(tok.raw)
		if c.means(tok) && !errors.Is(err, token.ErrRevoked) || err != nil && !c.mayEnd(tok, entry.SubjectPrefixClaim != "") {
			fail("the wrong tokens have ended", tok, err)
		}
	}
	if problem := s.NameKeeper().Problem(); problem != nil {
		fail("there is a problem without a change", c.actor, problem)
	}

	if restart {
		s, err = startMember(t, node, change.entries...)
	} else {
		err = s.SetIssuers(withSecret(change.entries...))
	}
	if err != nil {
		if len(change.settings) == 0 {
			fail("a change that loses no value is refused", c.actor, err)
		}
		return
	}
	for _, tok := range tokens {
		switch err := s.refusal(tok.raw); {
		case err == nil && c.means(tok):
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
	return rescind.Revocation{Scope: rescind.ScopeSub, Issuer: issuer, ID: subject}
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
	old.do(t, logout.Target{Key: key})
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
