package guard_test

import (
	"bytes"
	"encoding/json"
	"testing"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/token"
)

func TestLogoutsWorkAfterOnlyMachinesWereChecked(t *testing.T) {
	for name, c := range map[string]struct {
		machine   claims
		userClaim string
	}{
		"a client":                {machine: claims{"client_id": "billing", "scope": "read"}},
		"an authorized party":     {machine: claims{"azp": "billing", "tenant": "acme"}},
		"Auth0":                   {machine: claims{"sub": "abc@clients", "azp": "abc"}, userClaim: "uid"},
		"a tenant and a type":     {machine: claims{"client_id": "billing", "tenant_id": 7, "user_type": "machine"}},
		"beside a user claim":     {machine: claims{"client_id": "billing"}, userClaim: "uid"},
		"the client as a subject": {machine: claims{"client_id": "billing", "sub": "billing"}, userClaim: "uid"},
	} {
		t.Run(name, func(t *testing.T) {
			withGuard(t, guard.Config{UserClaim: c.userClaim}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
				ctx, machine := t.Context(), mint(c.machine)
				wantErr(t, errOf(g.Check(ctx, machine)), nil)

				wantErr(t, g.LogoutUser(ctx, "bob"), nil)
				wantErr(t, g.Reinstate(ctx, "bob"), nil)
				wantErr(t, g.LogoutSession(ctx, "phone"), nil)
				wantErr(t, g.Suspend(ctx, "ada"), nil)
				wantErr(t, errOf(g.Check(ctx, mint(claims{"sub": "ada", "uid": "ada"}))), token.ErrSuspended)
				wantErr(t, errOf(g.Check(ctx, machine)), nil)
			})
		})
	}
}

func TestAnExplicitStandardClaimIsBelieved(t *testing.T) {
	cfg := guard.Config{UserClaim: "sub", Issuer: token.TrustedIssuer{SessionClaim: "sid"}}
	for _, machine := range []claims{{"role": "service"}, {"client_id": "billing", "workspace_id": 7}} {
		withGuard(t, cfg, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
			ctx := t.Context()
			wantErr(t, errOf(g.Check(ctx, mint(machine))), nil)

			wantErr(t, g.Suspend(ctx, "ada"), nil)
			wantErr(t, g.LogoutSession(ctx, "phone"), nil)
			wantErr(t, errOf(g.Check(ctx, mint(claims{"sub": "ada"}))), token.ErrSuspended)
		})
	}
}

func TestLogoutsFailIfTokensNameTheirUserInAnUnknownClaim(t *testing.T) {
	for name, user := range map[string]claims{
		"jwtUserId":              {"jwtUserId": 7},
		"account_id":             {"account_id": 7},
		"data.id":                {"data": claims{"id": 7}},
		"any other name":         {"kunde": 7},
		"beside azp":             {"account_id": 7, "azp": "web"},
		"nested beside a client": {"data": claims{"id": 7}, "client_id": "web"},
	} {
		for _, userClaim := range []string{"", "misspelt"} {
			t.Run(name+"/"+userClaim, func(t *testing.T) {
				withGuard(t, guard.Config{UserClaim: userClaim}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
					ctx := t.Context()
					wantErr(t, errOf(g.Check(ctx, mint(claims{"client_id": "billing", "sub": "billing"}))), nil)
					wantErr(t, errOf(g.Check(ctx, mint(user))), nil)

					wantText(t, g.LogoutUser(ctx, "7"), "guard.Config.UserClaim")
					wantText(t, g.Suspend(ctx, "7"), "guard.Config.UserClaim")
					wantText(t, g.Reinstate(ctx, "7"), "guard.Config.UserClaim")
					wantText(t, g.LogoutSession(ctx, "phone"), "guard.Config.Issuer.SessionClaim")
				})
			})
		}
	}
}

func TestAClientBesideAUserMakesNoMachine(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		ctx := t.Context()
		wantErr(t, errOf(g.Check(ctx, mint(claims{"sub": "ada", "azp": "web"}))), nil)

		wantText(t, g.LogoutSession(ctx, "phone"), "is stored, but matches no token")
		wantErr(t, errOf(g.Check(ctx, mint(claims{"sub": "ada", "sid": "phone"}))), token.ErrRevoked)
	})
}

func TestTheRefusedTokenOfABannedUserShowsThatAnOddIDIsReal(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		ctx := t.Context()
		wantText(t, g.Suspend(ctx, "bob "), "is stored, but matches no token")
		wantErr(t, errOf(g.Check(ctx, mint(claims{"sub": "bob "}))), token.ErrRevoked)

		wantErr(t, g.Reinstate(ctx, "bob "), nil)
	})
}

func TestABanThatMatchesBySubIsNotCalledUseless(t *testing.T) {
	withGuard(t, guard.Config{UserClaim: "uid"}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		ctx, raw := t.Context(), mint(claims{"sub": "ada"})
		wantErr(t, errOf(g.Check(ctx, raw)), nil)

		wantText(t, g.Suspend(ctx, "ada"), "is stored, but may match no token")
		wantErr(t, errOf(g.Check(ctx, raw)), token.ErrRevoked)
	})
}

// docs/library/followers.md gives this advice for a job that runs after its token has expired.
func TestAQueuedJobChecksItsStoredToken(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		ctx := t.Context()
		queue := map[string][]byte{}
		for _, user := range []string{"ada", "bob", "eve", "joe"} {
			caller := must(g.Check(ctx, mint(claims{"sub": user, "sid": "phone of " + user})))
			queue[user] = must(json.Marshal(caller.Token))
		}
		wantErr(t, g.LogoutSession(ctx, "phone of bob"), nil)
		wantErr(t, g.LogoutUser(ctx, "joe"), nil)
		time.Sleep(61*time.Minute + rescind.MaxLeeway)
		wantErr(t, g.Suspend(ctx, "eve"), nil)

		for user, job := range queue {
			var stored rescind.Token
			wantErr(t, json.Unmarshal(job, &stored), nil)
			if got := g.Node().Check(stored); (got == rescind.Valid) != (user == "ada") {
				t.Errorf("the job of %s is %v", user, got)
			}
		}
	})
}
