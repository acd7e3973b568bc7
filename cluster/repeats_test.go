package cluster

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/follow"
	"rescind/internal/logout"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/fixtures"
	"rescind/token"
)

// lastingLogoutOf gives the same record whenever it is made.
func lastingLogoutOf(id string, since time.Time) rescind.Revocation {
	rev := logoutOf(id)
	rev.ExpiresAt = since.Add(time.Hour)
	return rev
}

// The third member has no gossip, so it learns of a logout only by reading the database.
func TestARepeatWaitsUnlessAnEarlierCallHasWaitedForAsMuch(t *testing.T) {
	t.Parallel()
	type earlierWrite func(*databaseRig, rescind.Revocation) error
	revoke := func(ctx context.Context, n *Node, rev rescind.Revocation, ack rescind.Ack) error {
		_, err := n.Revoke(ctx, rev, ack)
		return err
	}
	for name, write := range map[string]earlierWrite{
		"ack=local": func(r *databaseRig, rev rescind.Revocation) error {
			return revoke(r.t.Context(), r.nodes[0], rev, rescind.AckLocal)
		},
		"an import": func(r *databaseRig, rev rescind.Revocation) error {
			rev.Purpose = nodeapi.ForImport
			return revoke(r.t.Context(), r.nodes[0], rev, rescind.AckAll)
		},
		"a refresh": func(r *databaseRig, rev rescind.Revocation) error {
			rev.Purpose = nodeapi.ForRefresh
			return revoke(r.t.Context(), r.nodes[0], rev, rescind.AckDefault)
		},
		"a follower's outbox": func(r *databaseRig, rev rescind.Revocation) error {
			record := must(r.nodes[0].replica.Record(rev, rescind.AckLocal, time.Now()))
			write := &follow.Write{Record: record, Ack: rescind.AckLocal}
			_, err := r.nodes[0].followerRequests().Write(r.t.Context(), write).Results()
			return err
		},
		"a peer's record": func(r *databaseRig, rev rescind.Revocation) error {
			err := revoke(r.t.Context(), r.nodes[1], rev, rescind.AckLocal)
			fixtures.Eventually(r.t, "the record arrives", func() bool {
				return r.nodes[0].Check(tokenOf(rev.ID)) == rescind.Revoked
			})
			return err
		},
		"a call that still waits": func(r *databaseRig, rev rescind.Revocation) error {
			go revoke(r.t.Context(), r.nodes[0], rev, rescind.AckDefault) // The bubble waits for this goroutine.
			time.Sleep(roundTrips)
			return nil
		},
		"as many writes as a record gets": func(r *databaseRig, rev rescind.Revocation) error {
			rev.Purpose = nodeapi.ForImport
			for range maxWrites {
				ctx, cancel := context.WithTimeout(r.t.Context(), roundTrips)
				defer cancel()
				if err := revoke(ctx, r.nodes[0], rev, 9); !errors.Is(err, rescind.ErrUnconfirmed) {
					return err
				}
			}
			return nil
		},
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			r := newDatabaseRig(t, 2)
			r.add(withoutGossip)
			rev := lastingLogoutOf("a", time.Now())
			if err := write(r, rev); err != nil {
				t.Fatal(err)
			}

			repeat := func() {
				if err := revoke(t.Context(), r.nodes[0], rev, rescind.AckDefault); err != nil {
					t.Error(err)
				}
			}
			wantWait(t, "the first repeat", sqllog.FreshFor, repeat)
			r.wantRefusedAtOnce(tokenOf("a"))
			wantWait(t, "the second repeat", 0, repeat)
		})
	}
}

// A token that has logged out may get 401 for its repeat, which clients also read as "logged out everywhere".
func TestATokensRepeatedLogoutWaitsAfterOneWithAckLocal(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		everywhere bool
		revokesKey bool // An administrator has revoked the token's key with ack=local, in place of the first logout.
		wantStatus int
	}{
		"a logout":      {wantStatus: http.StatusOK},
		"everywhere":    {everywhere: true, wantStatus: http.StatusOK},
		"a revoked key": {revokesKey: true, wantStatus: http.StatusUnauthorized},
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			r := newDatabaseRig(t, 1)
			r.add(withoutGossip)
			n, secret := r.nodes[0], bytes.Repeat([]byte("0123456789abcdef"), 2)
			issuer := token.TrustedIssuer{
				Issuer: iss, Audience: []string{"api"}, Algorithms: []string{"HS256"}, HS256Secret: secret,
			}
			verifier := must(token.NewVerifier(t.Context(), token.VerifierConfig{
				Checker: n, Issuers: []token.TrustedIssuer{issuer}, Logger: quiet,
			}))
			defer verifier.Close()
			service := logout.New(n, verifier, quiet)
			service.Repeats = new(logout.AnnouncedLogouts)

			unsigned := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
				"iss": iss, "aud": "api", "sub": "u", "sid": "s", "iat": time.Now().Unix(), "exp": time.Now().Unix() + 600,
			})
			unsigned.Header["kid"] = "k"
			raw := must(unsigned.SignedString(secret))
			held := must(verifier.Verify(raw)).Token
			logOut := func(query string) int {
				request := httptest.NewRequest(http.MethodPost, "/logout"+query, nil)
				request.Header.Set("Authorization", "Bearer "+raw)
				answer := httptest.NewRecorder()
				_, err := service.Serve(answer, request, logout.Route{Everywhere: c.everywhere}, logout.Sender{})
				if err != nil {
					return token.Status(err)
				}
				return answer.Code
			}

			if c.revokesKey {
				rev := revocationOf(rescind.ScopeKID, iss, held.Value(rescind.ScopeKID))
				rev.ExpiresAt = time.Now().Add(time.Hour)
				must(n.Revoke(t.Context(), rev, rescind.AckLocal))
			} else {
				logOut("?ack=local")
			}
			began := time.Now()
			if status := logOut(""); status != c.wantStatus || time.Since(began) < sqllog.FreshFor {
				t.Errorf("the repeat got %d after %v, want %d after the lease", status, time.Since(began), c.wantStatus)
			}
			r.wantRefusedAtOnce(held)
		})
	}
}

func TestARepeatedDecisionWaitsAfterOneWithAckLocal(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 1)
		other := r.add(withoutGossip)
		n, ctx := r.nodes[0], t.Context()
		suspension := must(n.replica.Suspension(rescind.Suspension{Issuer: iss, Subject: "u"}, 0, time.Now()))
		later := time.Now().Add(time.Millisecond)
		reinstatement := must(n.replica.Reinstatement(rescind.Reinstatement{Issuer: iss, Subject: "u"}, 0, later))

		for _, c := range []struct {
			name          string
			record        rescind.Record
			wantSuspended bool
		}{
			{name: "suspension", record: suspension.Record(), wantSuspended: true},
			{name: "reinstatement", record: reinstatement.Record()},
		} {
			forward := func(ack rescind.Ack) {
				must(n.followerRequests().Write(ctx, &follow.Write{Record: c.record, Ack: ack}).Results())
			}
			forward(rescind.AckLocal)
			wantWait(t, "the repeated "+c.name, sqllog.FreshFor, func() { forward(rescind.AckDefault) })

			other.Check(tokenOf("a")) // A check waits for an overdue read.
			if _, isSuspended := other.SuspendedUntil(iss, "u"); isSuspended != c.wantSuspended {
				t.Errorf("after the %s, the other member says that the subject is suspended: %t", c.name, isSuspended)
			}
		}
	})
}

// The first attempt stored only the logout's last record. The second stores the record before it, with ack=local.
func TestARepeatWaitsForTheOtherRecordsOfItsLogout(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 1)
		r.add(withoutGossip)
		n := r.nodes[0]
		before, main := lastingLogoutOf("before", time.Now()), lastingLogoutOf("main", time.Now())
		must(n.Revoke(t.Context(), main, rescind.AckDefault))

		logOut := func() { must(nodeapi.Store(t.Context(), n, rescind.AckDefault, main, before)) }
		wantWait(t, "the second attempt", sqllog.FreshFor, logOut)
		r.wantRefusedAtOnce(tokenOf("before"))
		wantWait(t, "the third attempt", 0, logOut)
		if written := n.Status().Counters.Revoked; written != 2 {
			t.Errorf("%d records were written, want 2", written)
		}
	})
}

func TestARepeatIsUnconfirmedWhileTheOtherRecordsOfItsLogoutAre(t *testing.T) {
	t.Parallel()
	for store, change := range map[string]func(*Config){"memory": inMemory, "disk": func(*Config) {}} {
		runInVirtualTime(t, store, func(t *testing.T) {
			r := newRigWith(t, 3, true, false, change)
			n := r.nodes[0]
			before, main := lastingLogoutOf("before", time.Now()), lastingLogoutOf("main", time.Now())
			must(n.Revoke(t.Context(), main, 1))

			cutOff(n, true)
			if _, err := nodeapi.Store(t.Context(), n, 1, main, before); !errors.Is(err, rescind.ErrUnconfirmed) {
				t.Errorf("while the peers lack a record: %v, want ErrUnconfirmed", err)
			}

			cutOff(n, false)
			must(nodeapi.Store(t.Context(), n, 1, main, before))
			r.wantRefusedAtOnce(tokenOf("before"))
		})
	}
}
