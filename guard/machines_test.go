package guard_test

import (
	"bytes"
	"testing"

	"rescind/guard"
	"rescind/token"
)

func TestLogoutsWorkAfterOnlyMachinesWereChecked(t *testing.T) {
	for name, c := range map[string]struct {
		machine   claims
		userClaim string
	}{
		"a client":                {machine: claims{"client_id": "billing", "scope": "read"}},
		"a service's own claim":   {machine: claims{"service": "billing"}},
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
