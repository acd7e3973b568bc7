package logout

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/tokens/issuernames"
	"rescind/rescindtest"
	"rescind/token"
)

func TestARequestAppliesUnderItsOtherNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own := rescind.Key{Scope: rescind.ScopeSub, Issuer: "shop", ID: "ada"}
		alias := rescind.Key{Scope: rescind.ScopeSub, Issuer: "app", ID: "ada"}
		list := rescindtest.NewNode(time.Now)
		s := &Service{Node: nodeapi.Adapt(list), Log: slog.New(slog.DiscardHandler), AckTimeout: time.Hour}
		s.Names = func(rescind.Key) []rescind.Key { return []rescind.Key{own, alias} }

		for i, step := range []struct {
			action Action
			issued time.Duration // The token is this much newer than the request.
			want   rescind.Verdict
		}{
			{Revoke, -time.Second, rescind.Revoked},
			{Suspend, time.Second, rescind.Revoked},
			{Suspend, time.Second, rescind.Revoked}, // A suspension otherwise lifts the one under an alias.
			{Reinstate, time.Second, rescind.Valid},
		} {
			req := Target{Revocation: rescind.Revocation{Key: own}, Action: step.action}
			req.FileUnder(issuernames.Names{AlsoUnder: []string{"app"}})
			_, err := s.Revoke(t.Context(), req, Sender{}, Wait{})

			lookup := rescind.Token{Issuer: "app", Subject: "ada", IssuedAt: rescind.MillisOf(time.Now().Add(step.issued))}
			time.Sleep(time.Minute)
			if got := list.Check(lookup); err != nil || got != step.want {
				t.Errorf("after step %d, the token is %v, and the error is %v", i, got, err)
			}
		}
	})
}

func TestAReinstatementReportsTheCutoffOfAnyName(t *testing.T) {
	list := rescindtest.NewNode(time.Now)
	began := time.Now().Truncate(time.Second)
	ban := rescind.Suspension{Issuer: "shop", Subject: "ada"}
	if _, err := list.Suspend(t.Context(), ban, rescind.AckLocal); err != nil {
		t.Fatal(err)
	}

	keys := []rescind.Key{ban.Key(), {Scope: rescind.ScopeSub, Issuer: "app", ID: "ada"}}
	receipt, err := reinstate(t.Context(), list, keys, time.Time{}, rescind.AckLocal)
	if err != nil || receipt.IssuedBefore.Before(began) {
		t.Errorf("got the cutoff %v and the error %v", receipt.IssuedBefore, err)
	}
}

func TestALogoutThatCancelsItsOwnContextStillWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(token.ErrRevoked)
		if isCutShort := awaitNextLogin(ctx, Sender{}, NextLogin(time.Now()), maxLoginWait); isCutShort {
			t.Error("the wait for the next login has ended early")
		}
	})
}

// slowNode takes a while to store each suspension, as a busy database does.
type slowNode struct {
	*rescindtest.Node
	delay time.Duration
}

func (n *slowNode) Suspend(ctx context.Context, s rescind.Suspension, ack rescind.Ack) (rescind.Receipt, error) {
	time.Sleep(n.delay)
	return n.Node.Suspend(ctx, s, ack)
}

// namesRig is the admin API of a node that knows other names.
type namesRig struct {
	*testing.T
	*Service
	list  *slowNode
	names issuernames.Names
	reads int
}

func withNames(t *testing.T, names issuernames.Names, test func(*namesRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &namesRig{T: t, list: &slowNode{Node: rescindtest.NewNode(time.Now)}, names: names}
		verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{Checker: r.list, MaxLifetime: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		defer verifier.Close()
		verifier.SetRecorded(token.Recorded{NamesOf: func(string) issuernames.Names {
			r.reads++
			return r.names
		}})

		r.Service = New(r.list, verifier, slog.New(slog.DiscardHandler))
		r.AckTimeout = time.Minute
		r.Warnings = &Warnings{OfIssuer: verifier.Warnings}
		test(r)
	})
}

func about(issuer string, action Action) Target {
	key := rescind.Key{Scope: rescind.ScopeSub, Issuer: issuer, ID: "ada"}
	return Target{Revocation: rescind.Revocation{Key: key}, Action: action}
}

var administrator = Sender{Protocol: Administrator}

// ask returns the warnings of an administrator's request.
func (r *namesRig) ask(req Target) string {
	r.Helper()
	return r.askAs(administrator, req)
}

func (r *namesRig) askAs(from Sender, req Target) string {
	r.Helper()
	out, err := r.Revoke(r.Context(), req, from, Wait{})
	if err != nil {
		r.Fatal(err)
	}
	return strings.Join(out.Warnings, "\n")
}

// store suspends the user as another program would.
func (r *namesRig) store(issuer string) {
	r.Helper()
	ban := rescind.Suspension{Issuer: issuer, Subject: "ada"}
	if _, err := r.list.Suspend(r.Context(), ban, rescind.AckLocal); err != nil {
		r.Fatal(err)
	}
}

func neighbour(name string, mayHoldCopy, isRival bool) issuernames.Names {
	other := issuernames.Neighbour{Name: name, MayHoldCopy: mayHoldCopy, IsRival: isRival}
	return issuernames.Names{Neighbours: []issuernames.Neighbour{other}}
}

func TestADecisionActsOnTheCopiesOfABan(t *testing.T) {
	for name, c := range map[string]struct {
		apart       time.Duration
		mayHoldCopy bool
		isCopy      bool
	}{
		"one call":     {apart: copiesEndWithin, mayHoldCopy: true, isCopy: true},
		"two calls":    {apart: copiesEndWithin + time.Millisecond, mayHoldCopy: true},
		"another name": {},
	} {
		for _, order := range [][]string{{"app", "shop"}, {"shop", "app"}} {
			withNames(t, neighbour("app", c.mayHoldCopy, false), func(r *namesRig) {
				r.store(order[0])
				time.Sleep(c.apart)
				r.store(order[1])

				time.Sleep(time.Hour)
				r.ask(about("shop", Suspend))
				shortening := about("shop", Suspend)
				shortening.Until = time.Now().Add(time.Hour)
				r.ask(shortening)
				if isShortened := r.endOf("app", "ada").Equal(shortening.Until); isShortened != c.isCopy {
					r.Errorf("%s: the other ban ends at %v", name, r.endOf("app", "ada"))
				}

				warnings := r.ask(about("shop", Reinstate))
				isLifted := r.endOf("app", "ada").IsZero()
				warns := strings.Contains(warnings, `stays suspended under the issuer "app"`)
				if isLifted != c.isCopy || warns == isLifted {
					r.Errorf("%s: the other ban is lifted: %v; the warnings are %q", name, isLifted, warnings)
				}
			})
		}
	}
}

func TestCopiesEndTogetherAtASlowNode(t *testing.T) {
	withNames(t, issuernames.Names{AlsoUnder: []string{"shop"}}, func(r *namesRig) {
		r.list.delay = 2 * copiesEndWithin
		r.ask(about("app", Suspend))
		if end := r.endOf("app", "ada"); end.IsZero() || !end.Equal(r.endOf("shop", "ada")) {
			r.Errorf("the copies end at %v and at %v", end, r.endOf("shop", "ada"))
		}
	})
}

func TestALiftUnderAnotherNameIsNoEmptyLift(t *testing.T) {
	withNames(t, issuernames.Names{LiftUnder: []string{"shop"}}, func(r *namesRig) {
		if warnings := r.ask(about("app", Reinstate)); warnings != nodeapi.WasNotSuspended {
			r.Errorf("without a ban, the warnings are %q", warnings)
		}
		time.Sleep(time.Minute)
		r.store("shop")
		if warnings := r.ask(about("app", Reinstate)); warnings != "" || !r.endOf("shop", "ada").IsZero() {
			r.Errorf("the ban ends at %v, and the warnings are %q", r.endOf("shop", "ada"), warnings)
		}
	})
}

func TestAnAdministratorsRevocationUnderTheDefaultNameIsCopied(t *testing.T) {
	withNames(t, issuernames.Names{AlsoUnder: []string{"shop"}, Doubts: []string{"a doubt"}}, func(r *namesRig) {
		batch := r.NewBatch()
		for _, key := range []rescind.Key{
			{Scope: rescind.ScopeSub, Issuer: "app", ID: "ada"},
			{Scope: rescind.ScopeIss, Issuer: "app", ID: "app"},
		} {
			req := Target{Revocation: rescind.Revocation{Key: key}}
			out, err := batch.Revoke(r.Context(), req, administrator, Wait{})
			if err != nil || !slices.Contains(out.Warnings, "a doubt") {
				r.Errorf("the warnings are %q, and the error is %v", out.Warnings, err)
			}

			earlier := rescind.Token{Issuer: "shop", Subject: key.ID, IssuedAt: rescind.MillisOf(time.Now().Add(-time.Second))}
			if verdict := r.list.Check(earlier); verdict != rescind.Revoked {
				r.Errorf("after a revocation of %v, the application's token is %v", key.Scope, verdict)
			}
		}
		if r.reads != 1 {
			r.Errorf("the batch has read the names %d times", r.reads)
		}
	})
}

func TestOtherRevocationsReadNoNames(t *testing.T) {
	withNames(t, issuernames.Names{}, func(r *namesRig) {
		r.store("app")
		r.askAs(Sender{Protocol: Session}, about("app", Revoke))
		r.ask(about("shop", Revoke))
		if r.reads != 0 {
			r.Errorf("the service has read the names %d times", r.reads)
		}
	})
}

func TestARevokedTokenChoosesItsApplication(t *testing.T) {
	withNames(t, issuernames.Names{AlsoUnder: []string{"blog"}}, func(r *namesRig) {
		secret := []byte("the secret of an API without a name")
		unnamed := token.TrustedIssuer{Issuer: "app", AllowAnyIss: true, Algorithms: []string{"HS256"}, HS256Secret: secret}
		claims := jwt.MapClaims{"iss": "shop", "jti": "1", "exp": time.Now().Add(time.Minute).Unix()}
		raw, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
		if err := r.verifier.SetIssuers([]token.TrustedIssuer{unnamed}); err != nil {
			r.Fatal(err)
		}
		verified, err := r.verifier.Verify(raw)
		if err != nil {
			r.Fatal(err)
		}
		recorded := r.verifier.Recorded()
		recorded.Readers = func(iss string, _ bool) ([]token.TrustedIssuer, error) {
			return []token.TrustedIssuer{{Issuer: "app"}, {Issuer: iss}}, errors.New("a doubt")
		}
		r.verifier.SetRecorded(recorded)

		req := Target{Revocation: verified.This()}
		r.FileByToken(&req, verified)
		warnings := r.ask(req)
		if !strings.Contains(warnings, "a doubt") || !slices.Equal(req.names.AlsoUnder, []string{"shop"}) {
			r.Errorf("the other names are %q, and the warnings %q", req.names.AlsoUnder, warnings)
		}
		if verdict := r.list.Check(rescind.Token{Issuer: "shop", ID: "1"}); verdict != rescind.Revoked {
			r.Errorf("at its application, the token is %v", verdict)
		}
	})
}
