package guard_test

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/rescindtest"
	"rescind/token"
)

// withEachList runs test on a virtual clock, with a member on a disk, a member in memory, and the node of rescindtest.
func withEachList(t *testing.T, test func(*testing.T, *guard.Guard)) {
	t.Run("disk", func(t *testing.T) {
		withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) { test(t, g) })
	})
	t.Run("memory", func(t *testing.T) {
		withReplica(t, func(t *testing.T, restart func() *guard.Guard, _ *bytes.Buffer) { test(t, restart()) })
	})
	t.Run("rescindtest", func(t *testing.T) {
		withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) { test(t, g) })
	})
}

func wantUser(t *testing.T, g *guard.Guard, user string, want guard.UserStatus) {
	t.Helper()
	got, err := g.UserStatus(user)
	isEqual := got.Suspended == want.Suspended && got.Until.Equal(want.Until) && got.EndedBefore.Equal(want.EndedBefore)
	if err != nil || !isEqual {
		t.Errorf("%s has the status %+v with the error %v, want %+v", user, got, err, want)
	}
}

func bannedUntil(end time.Time) guard.UserStatus {
	return guard.UserStatus{Suspended: true, Until: end}
}

func wholeSecondsAhead(d time.Duration) time.Time { return time.Now().Add(d).Truncate(time.Second) }

// wantCutoff expects that the status and the checks agree on which tokens of ada have ended.
func wantCutoff(t *testing.T, g *guard.Guard, cutoff time.Time) {
	t.Helper()
	wantUser(t, g, "ada", guard.UserStatus{EndedBefore: cutoff})

	err := errOf(g.Check(t.Context(), mint(claims{"sub": "ada", "iat": cutoff.Unix()})))
	if !errors.Is(err, token.ErrRevoked) || errors.Is(err, token.ErrSuspended) {
		t.Errorf("a token from the second of the cutoff gets the error %v, want a plain revocation", err)
	}
	wantErr(t, errOf(g.Check(t.Context(), mint(claims{"sub": "ada", "iat": cutoff.Unix() + 1}))), nil)
}

func TestABanRunsOut(t *testing.T) {
	withEachList(t, func(t *testing.T, g *guard.Guard) {
		wantUser(t, g, "ada", guard.UserStatus{})
		before := mint(claims{"sub": "ada"})
		end := wholeSecondsAhead(time.Minute)
		wantErr(t, g.SuspendUntil(t.Context(), "ada", end.Add(-time.Millisecond)), nil)

		time.Sleep(time.Until(end))
		during := mint(claims{"sub": "ada"})
		wantUser(t, g, "ada", bannedUntil(end))
		wantErr(t, errOf(g.Check(t.Context(), during)), token.ErrSuspended)

		time.Sleep(time.Second)
		wantCutoff(t, g, end)
		wantErr(t, errOf(g.Check(t.Context(), before)), token.ErrRevoked)
		wantErr(t, errOf(g.Check(t.Context(), during)), token.ErrRevoked)
		wantUser(t, g, "bob", guard.UserStatus{})

		time.Sleep(time.Minute)
		wantErr(t, g.Reinstate(t.Context(), "ada"), nil)
		wantCutoff(t, g, end)
	})
}

func TestALaterCallReplacesTheEnd(t *testing.T) {
	withEachList(t, func(t *testing.T, g *guard.Guard) {
		for _, span := range []time.Duration{time.Hour, time.Minute, 7 * 24 * time.Hour} { // The clock stands still.
			wantErr(t, g.SuspendUntil(t.Context(), "ada", wholeSecondsAhead(span)), nil)
			wantUser(t, g, "ada", bannedUntil(wholeSecondsAhead(span)))
		}

		wantErr(t, g.Suspend(t.Context(), "ada"), nil)
		if left := time.Until(must(g.UserStatus("ada")).Until); left.Truncate(time.Second) != rescind.MaxSuspension {
			t.Errorf("a ban without an end lasts %v, want %v", left, rescind.MaxSuspension)
		}

		end := wholeSecondsAhead(time.Minute)
		wantErr(t, g.SuspendUntil(t.Context(), "ada", end), nil)
		time.Sleep(2 * time.Minute)
		wantCutoff(t, g, end)
	})
}

func TestSuspendUntilRefusesABadEnd(t *testing.T) {
	withEachList(t, func(t *testing.T, g *guard.Guard) {
		now := time.Now()
		for _, end := range []time.Time{{}, time.Unix(0, 0), now, now.Add(rescind.MaxSuspension + time.Second)} {
			err := g.SuspendUntil(t.Context(), "ada", end)
			if invalid, ok := errors.AsType[*rescind.InvalidError](err); !ok || invalid.Field != "until" {
				t.Errorf("the end %v gets the error %v, want one about until", end, err)
			}
			wantStatus(t, err, http.StatusBadRequest)
			wantUser(t, g, "ada", guard.UserStatus{})
		}
		wantErr(t, g.SuspendUntil(t.Context(), "ada", now.Add(rescind.MaxSuspension)), nil)
	})
}

func TestUserStatusHasTheLatestCutoff(t *testing.T) {
	withEachList(t, func(t *testing.T, g *guard.Guard) {
		everybody := rescind.Revocation{Scope: rescind.ScopeIss, Issuer: guard.DefaultIssuer, ID: guard.DefaultIssuer}
		logOutAll := func(ctx context.Context, _ string) error {
			_, err := g.Node().Revoke(ctx, everybody, rescind.AckDefault)
			return err
		}
		banAndLift := func(ctx context.Context, user string) error {
			wantErr(t, g.Suspend(ctx, user), nil)
			time.Sleep(time.Minute)
			return g.Reinstate(ctx, user)
		}

		for _, end := range []func(context.Context, string) error{g.LogoutUser, banAndLift, logOutAll, g.LogoutUser} {
			time.Sleep(time.Minute)
			wantErr(t, end(t.Context(), "ada"), nil)
			cutoff := must(g.UserStatus("ada")).EndedBefore
			if time.Since(cutoff).Abs() > time.Second {
				t.Errorf("the cutoff is %v, want the time of the call, %v", cutoff, time.Now())
			}
			time.Sleep(time.Second)
			wantCutoff(t, g, cutoff)
		}

		everybody.Withdraw = true
		withdrawal := must(g.Node().Revoke(t.Context(), everybody, rescind.AckDefault))
		wantUser(t, g, "ada", guard.UserStatus{EndedBefore: withdrawal.ExpiresAt})
	})
}

func TestTheStartOfAListIsNoLogout(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		cfg := cluster.Config{DataDir: dir, Drivers: drivers, Issuers: []string{guard.DefaultIssuer}}
		node := must(cluster.Open(t.Context(), cfg))
		defer node.Close()
		g := newGuard(t, node, guard.Config{})
		defer g.Close()
		time.Sleep(time.Minute)

		wantUser(t, g, "ada", guard.UserStatus{})
		wantErr(t, errOf(g.Check(t.Context(), mint(claims{"sub": "ada", "iat": in(-time.Hour)}))), token.ErrPredated)
	})
}

func TestSuspendUntilAtEachRole(t *testing.T) {
	atEachRole(t, func(t *testing.T, node guard.Node) {
		g := newGuard(t, node, guard.Config{})
		for _, span := range []time.Duration{2 * time.Hour, time.Hour, 3 * time.Hour} {
			end := wholeSecondsAhead(span)
			fixtures.Poll(func() bool { return g.SuspendUntil(t.Context(), "ada", end) == nil })
			wantUser(t, g, "ada", bannedUntil(end))
		}
	})
}

func TestSuspendUntilShortensABanUnderAnAlias(t *testing.T) {
	cfg := guard.Config{Issuer: token.TrustedIssuer{Issuer: "shop", IssuerAliases: []string{"former"}}}
	withNode(t, cfg, func(t *testing.T, g *guard.Guard, node *rescindtest.Node) {
		must(node.Suspend(t.Context(), rescind.Suspension{Issuer: "former", Subject: "ada"}, rescind.AckDefault))
		end := wholeSecondsAhead(time.Minute)
		wantErr(t, g.SuspendUntil(t.Context(), "ada", end), nil)
		if status := must(g.UserStatus("ada")); !status.Until.Equal(end) {
			t.Errorf("the status is %+v, want a ban until %v", status, end)
		}

		time.Sleep(2 * time.Minute)
		wantUser(t, g, "ada", guard.UserStatus{EndedBefore: end})
		wantErr(t, errOf(g.Check(t.Context(), mint(claims{"iss": "former", "sub": "ada"}))), nil)
	})
}

func TestSuspendUntilKeepsTenantsApart(t *testing.T) {
	cfg := guard.Config{Issuer: token.TrustedIssuer{SubjectPrefixClaim: "tenant"}}
	withNode(t, cfg, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		ada, end := token.PrefixedSubject("acme", "ada"), wholeSecondsAhead(time.Minute)
		wantErr(t, g.SuspendUntil(t.Context(), ada, end), nil)
		wantUser(t, g, ada, bannedUntil(end))
		wantUser(t, g, token.PrefixedSubject("globex", "ada"), guard.UserStatus{})
		wantErr(t, errOf(g.Check(t.Context(), mint(claims{"sub": "ada", "tenant": "acme"}))), token.ErrSuspended)
		wantErr(t, errOf(g.Check(t.Context(), mint(claims{"sub": "ada", "tenant": "globex"}))), nil)

		time.Sleep(2 * time.Minute)
		wantUser(t, g, ada, guard.UserStatus{EndedBefore: end})
		wantErr(t, errOf(g.Check(t.Context(), mint(claims{"sub": "ada", "tenant": "acme"}))), nil)
	})
}

func TestSuspendUntilWithAnOwnParser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := guard.Config{OwnParser: true, Lifetime: lifetime}
		g := must(guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg))
		defer g.Close()
		logIn := func() guard.Claims {
			now := time.Now()
			return guard.Claims{Raw: now.String(), User: "ada", IssuedAt: now, ExpiresAt: now.Add(time.Hour)}
		}

		during, end := logIn(), wholeSecondsAhead(time.Minute)
		wantErr(t, g.SuspendUntil(t.Context(), "ada", end), nil)
		wantUser(t, g, "ada", bannedUntil(end))
		wantErr(t, g.CheckClaims(t.Context(), during), token.ErrSuspended)

		time.Sleep(2 * time.Minute)
		wantUser(t, g, "ada", guard.UserStatus{EndedBefore: end})
		wantErr(t, g.CheckClaims(t.Context(), during), token.ErrRevoked)
		wantErr(t, g.CheckClaims(t.Context(), logIn()), nil)
	})
}

// overdueNode is a replica whose lease has expired. Its next check first reads what other replicas have stored.
type overdueNode struct {
	*rescindtest.Node
	read atomic.Pointer[func()]
}

func (n *overdueNode) Check(t rescind.Token) rescind.Verdict {
	if read := n.read.Swap(nil); read != nil {
		(*read)()
	}
	return n.Node.Check(t)
}

func TestADecisionFollowsOneThatTheReplicaHasNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &overdueNode{Node: rescindtest.NewNode(time.Now)}
		g := newGuard(t, node, guard.Config{})
		wantErr(t, g.Suspend(t.Context(), "bob"), nil) // Only the first write judges the guard's names, with a check.

		read := func() {
			ban := rescind.Suspension{Issuer: guard.DefaultIssuer, Subject: "ada"}
			must(node.Suspend(t.Context(), ban, rescind.AckDefault))
		}
		node.read.Store(&read)
		end := wholeSecondsAhead(time.Hour)
		wantErr(t, g.SuspendUntil(t.Context(), "ada", end), nil)
		wantUser(t, g, "ada", bannedUntil(end))
	})
}
