package guard_test

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/guard/internal/host"
	"rescind/internal/logout/issuertext"
	"rescind/internal/storage/issuerrow"
	"rescind/rescindtest"
	"rescind/token"
)

// tableBackend is a backend with a table of settings in memory. cmd/node/script_test.go uses real databases.
type tableBackend struct {
	node *rescindtest.Node
	log  *bytes.Buffer

	mu       sync.Mutex // mu orders the methods. A test uses the fields while the guard is idle.
	rows     []issuerrow.Row
	failure  error
	outage   error
	reads    int
	standing issuerrow.Standing
	last     *issuerrow.Snapshot
}

func (b *tableBackend) Start() (guard.Node, error)                         { return b.node, nil }
func (*tableBackend) Serve(context.Context, *token.Verifier, string) error { return nil }
func (*tableBackend) Close() error                                         { return nil }
func (b *tableBackend) SettingsReader() issuerrow.Reader                   { return b }

func (b *tableBackend) RecordSettings(_ context.Context, _ *token.Verifier, entry issuertext.Entry) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.standing = entry.Standing
}

func (b *tableBackend) ReadSettings(context.Context) (*issuerrow.Snapshot, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reads++
	if b.failure != nil {
		return nil, b.failure
	}
	b.last = &issuerrow.Snapshot{Rows: b.rows, Fingerprints: 1, Standing: b.standing}
	return b.last, nil
}

func (b *tableBackend) LastSettings() *issuerrow.Snapshot {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.last
}

func (b *tableBackend) LogOutage() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.outage
}

// startAPI returns the guard of a named application, whose row the table then has.
func (b *tableBackend) startAPI(t *testing.T, name string, aliases ...string) *guard.Guard {
	issuer := token.TrustedIssuer{Issuer: name, IssuerAliases: aliases}
	b.rows = append(b.rows, issuerrow.Row{Issuer: name, Fingerprints: 1, Claims: issuertext.Texts(issuer)[name]})
	return newGuard(t, b.node, guard.Config{Issuer: issuer})
}

// withTable runs test with a guard that has read an empty table.
func withTable(t *testing.T, issuer token.TrustedIssuer, test func(*testing.T, *guard.Guard, *tableBackend)) {
	log := captureLog(t)
	synctest.Test(t, func(t *testing.T) {
		b := &tableBackend{node: rescindtest.NewNode(time.Now), log: log, last: new(issuerrow.Snapshot)}
		b.node.ExtendLifetime(lifetime)
		g := must(guard.Open(t.Context(), b, guard.Config{Secret: secret, Lifetime: lifetime, Issuer: issuer}))
		defer g.Close()
		test(t, g, b)
	})
}

func ofShop(user string) string {
	return mint(claims{"iss": "shop", "sub": user, "sid": "phone of " + user})
}

func show(g *guard.Guard, raw string) {
	_, _ = g.Check(context.Background(), raw)
	synctest.Wait()
}

func TestOnlyARealTokenRaisesTheStanding(t *testing.T) {
	withTable(t, token.TrustedIssuer{Audience: []string{"api"}}, func(t *testing.T, g *guard.Guard, b *tableBackend) {
		call(me(g), "/", "forged")
		call(g.Ready, "/", "")
		time.Sleep(time.Hour)
		show(g, mint(claims{"aud": "other"}))
		show(g, mint(claims{"aud": "api", "sid": host.TrialSession}))
		before := b.standing

		show(g, mint(claims{"aud": "api"}))
		if before != issuerrow.Untried || b.standing != issuerrow.Active {
			t.Errorf("the standing is %v before the token, and %v after it", before, b.standing)
		}
	})
}

func TestABanReadsTheTableAndFallsBackOnTheLastRead(t *testing.T) {
	withTable(t, token.TrustedIssuer{}, func(t *testing.T, worker *guard.Guard, b *tableBackend) {
		ctx := t.Context()
		b.failure = errors.New("down")
		wantErr(t, worker.Suspend(ctx, "joe"), rescind.ErrUnavailable)

		b.failure = nil
		show(worker, ofShop("first"))
		wantErr(t, worker.Suspend(ctx, "joe"), nil)

		api := b.startAPI(t, "shop")
		wantErr(t, worker.Suspend(ctx, "ada"), nil)
		wantErr(t, errOf(api.Check(ctx, ofShop("ada"))), token.ErrSuspended)

		b.failure = errors.New("down")
		wantErr(t, worker.Suspend(ctx, "bob"), nil)
		wantErr(t, errOf(api.Check(ctx, ofShop("bob"))), token.ErrSuspended)
	})
}

func TestALogoutInAKnownOutageWaitsForNoRead(t *testing.T) {
	withTable(t, token.TrustedIssuer{}, func(t *testing.T, backOffice *guard.Guard, b *tableBackend) {
		ctx := t.Context()
		api := b.startAPI(t, "shop")
		must(b.ReadSettings(ctx))
		readsBefore := b.reads

		b.outage = errors.New("no answer")
		show(backOffice, ofShop("first"))
		bob := ofShop("bob")
		wantErr(t, backOffice.Suspend(ctx, "ada"), nil)
		want(t, call(backOffice.Logout, "/", bob), 200, "session")

		wantErr(t, errOf(api.Check(ctx, ofShop("ada"))), token.ErrSuspended)
		wantErr(t, errOf(api.Check(ctx, bob)), token.ErrRevoked)
		if reads := b.reads - readsBefore; reads > 0 {
			t.Errorf("the guard has waited for %d reads", reads)
		}
	})
}

func TestTheLogoutRoutesNeedOnlyOneReadAfterTheFirstToken(t *testing.T) {
	withTable(t, token.TrustedIssuer{}, func(t *testing.T, backOffice *guard.Guard, b *tableBackend) {
		api := b.startAPI(t, "shop")
		show(backOffice, ofShop("first"))
		b.reads = 0

		ada, bob := ofShop("ada"), ofShop("bob")
		want(t, call(backOffice.Logout, "/", ada), 200, "session")
		want(t, call(backOffice.LogoutEverywhere, "/", bob), 200, "user")
		wantErr(t, errOf(api.Check(t.Context(), ada)), token.ErrRevoked)
		wantErr(t, errOf(api.Check(t.Context(), bob)), token.ErrRevoked)
		if b.reads != 1 {
			t.Errorf("the guard has read the table %d times", b.reads)
		}
	})
}

func TestLogoutClaimsReachesAnAPIWhoseTokensLackIss(t *testing.T) {
	withTable(t, token.TrustedIssuer{}, func(t *testing.T, backOffice *guard.Guard, b *tableBackend) {
		ctx, api := t.Context(), b.startAPI(t, "shop")
		raw := mint(claims{"sub": "ada", "sid": "phone of ada"})
		own := guard.Claims{Raw: raw, IssuedAt: time.Now(), ExpiresAt: time.Now().Add(time.Minute)}
		wantErr(t, api.CheckClaims(ctx, own), nil)
		wantErr(t, backOffice.CheckClaims(ctx, own), nil)
		synctest.Wait()

		wantErr(t, backOffice.LogoutClaims(ctx, own), nil)
		wantErr(t, api.CheckClaims(ctx, own), token.ErrRevoked)
	})
}

func TestAReplayEndsTheSessionAtTheTokensApplication(t *testing.T) {
	withTable(t, token.TrustedIssuer{}, func(t *testing.T, unnamed *guard.Guard, b *tableBackend) {
		ctx, shop, blog := t.Context(), b.startAPI(t, "shop"), b.startAPI(t, "blog")
		ofBlog := mint(claims{"iss": "blog", "sub": "ada", "sid": "phone of ada"})
		show(unnamed, ofBlog)

		stolen := mint(claims{"iss": "shop", "sub": "ada", "sid": "phone of ada", "jti": "1", "token_type": "refresh"})
		must(unnamed.Rotate(ctx, stolen))
		time.Sleep(20 * time.Second)
		wantErr(t, errOf(unnamed.Rotate(ctx, stolen)), token.ErrReused)
		wantErr(t, errOf(shop.Check(ctx, ofShop("ada"))), token.ErrRevoked)
		wantErr(t, errOf(blog.Check(ctx, ofBlog)), nil)
	})
}

func TestAScriptLiftsABanUnderAFormerName(t *testing.T) {
	withTable(t, token.TrustedIssuer{}, func(t *testing.T, script *guard.Guard, b *tableBackend) {
		must(b.node.Suspend(t.Context(), rescind.Suspension{Issuer: "former", Subject: "ada"}, rescind.AckLocal))
		api := b.startAPI(t, "shop", "former")
		wantErr(t, script.Reinstate(t.Context(), "ada"), nil)
		wantErr(t, errOf(api.Check(t.Context(), ofShop("ada"))), nil)
	})
}

func TestAScriptWithAFormerNameLiftsTheAPIsBan(t *testing.T) {
	withTable(t, token.TrustedIssuer{Issuer: "former"}, func(t *testing.T, script *guard.Guard, b *tableBackend) {
		api := b.startAPI(t, "shop", "former")
		wantErr(t, api.Suspend(t.Context(), "ada"), nil)
		wantErr(t, script.Reinstate(t.Context(), "ada"), nil)
		wantErr(t, errOf(api.Check(t.Context(), ofShop("ada"))), nil)
	})
}

func TestAScriptSparesAnApplicationThatHadTheDefaultName(t *testing.T) {
	withTable(t, token.TrustedIssuer{}, func(t *testing.T, script *guard.Guard, b *tableBackend) {
		ctx := t.Context()
		shop := b.startAPI(t, "shop", guard.DefaultIssuer)
		b.rows[0].Fingerprints = 2 // The script has only the blog's secret.
		b.startAPI(t, "blog")
		must(b.node.Suspend(ctx, rescind.Suspension{Issuer: guard.DefaultIssuer, Subject: "eve"}, rescind.AckLocal))

		ada := ofShop("ada")
		wantText(t, script.Suspend(ctx, "ada"), "guard.Config.Issuer.Issuer")
		wantText(t, script.LogoutUser(ctx, "ada"), "guard.Config.Issuer.Issuer")
		wantText(t, script.LogoutSession(ctx, "phone of ada"), "guard.Config.Issuer.Issuer")
		wantErr(t, errOf(shop.Check(ctx, ada)), nil)

		// Package sessions takes an InvalidError to mean that the logout is stored.
		if _, isInvalid := errors.AsType[*rescind.InvalidError](script.LogoutUser(ctx, "ada")); isInvalid {
			t.Error("the refusal is an InvalidError")
		}

		wantText(t, script.Reinstate(ctx, "eve"), "guard.Config.Issuer.Issuer")
		wantErr(t, errOf(shop.Check(ctx, ofShop("eve"))), token.ErrSuspended)
	})
}

func TestTheAPILiftsABanUnderTheDefaultNameOnlyIfItIsACopy(t *testing.T) {
	withTable(t, token.TrustedIssuer{Issuer: "shop"}, func(t *testing.T, api *guard.Guard, b *tableBackend) {
		ctx, unnamed := t.Context(), newGuard(t, b.node, guard.Config{})
		wantErr(t, errors.Join(unnamed.Suspend(ctx, "ada"), api.Reinstate(ctx, "ada")), nil)
		wantErr(t, errOf(unnamed.Check(ctx, ofShop("ada"))), token.ErrSuspended)

		wantErr(t, errors.Join(unnamed.Suspend(ctx, "ada"), api.Suspend(ctx, "ada"), api.Reinstate(ctx, "ada")), nil)
		wantErr(t, errOf(unnamed.Check(ctx, ofShop("ada"))), nil)
	})
}
