package admin_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/server/admin"
	"rescind/internal/testing/apitest"
	"rescind/internal/tokens/issuernames"
	"rescind/token"
)

func TestALookUpCoversTheApplicationsOtherNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := apitest.NewSuspensionRig(t)
		trust(t, r)
		var names issuernames.Names
		r.Config.Verifier.SetRecorded(token.Recorded{NamesOf: func(string) issuernames.Names { return names }})
		lookUp := func(user string) admin.SubjectExplanation {
			return apitest.Decode[admin.SubjectExplanation](t, r.Post("/v1/explain", `{"sub":"`+user+`"}`).Body)
		}

		apitest.WantStatus(t, r.Post(apitest.SuspendAlice, `{"iss":"shop"}`), http.StatusCreated)
		apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"sub","id":"bob"}`), http.StatusCreated)
		time.Sleep(time.Minute)
		later := time.Now()
		apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"sub","id":"bob","iss":"shop"}`), http.StatusCreated)

		trust(t, r, token.TrustedIssuer{Issuer: apitest.Issuer, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret})
		names = issuernames.Names{Neighbours: []issuernames.Neighbour{{Name: "shop"}}}
		if got := lookUp("alice"); got.Suspended || !strings.Contains(strings.Join(got.Warnings, " "), `"shop"`) {
			t.Errorf("beside a neighbour, the answer is %+v", got)
		}

		names.AlsoUnder = []string{"shop"}
		if got := lookUp("alice"); !got.Suspended || got.Warnings != nil {
			t.Errorf("the answer about a suspended user is %+v", got)
		}
		if got := lookUp("bob"); got.IssuedBefore.Before(later) {
			t.Errorf("the answer lacks the later logout: %+v", got)
		}
	})
}
