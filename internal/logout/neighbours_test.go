package logout

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"rescind/internal/protocol/nodeapi"
	"rescind/rescindtest"
)

func TestOnlyAnAdministratorIsWarnedOfARival(t *testing.T) {
	for _, isRival := range []bool{true, false} {
		withNames(t, neighbour("app", true, isRival), func(r *namesRig) {
			req := about("shop", Suspend)
			warnings := r.ask(req)
			namesRival := strings.Contains(warnings, `does not apply under the issuer "app"`)
			if namesRival != isRival || strings.Contains(warnings, "--iss") { // The default name may have no row.
				r.Errorf("the warnings are %q", warnings)
			}
			if warnings := r.askAs(Sender{Protocol: Session}, req); warnings != "" {
				r.Errorf("a guard's method gets the warnings %q", warnings)
			}
		})
	}
}

func TestASecondBanUnderTheRivalsNameAsksForNoThird(t *testing.T) {
	withNames(t, neighbour("app", true, true), func(r *namesRig) {
		r.store("app")
		time.Sleep(time.Minute)
		warnings := r.ask(about("shop", Suspend))
		if !strings.Contains(warnings, "ends earlier") || strings.Contains(warnings, "repeat") {
			r.Errorf("the warnings are %q", warnings)
		}
	})
}

func TestARevocationWarnsOfARivalThatItMisses(t *testing.T) {
	withNames(t, neighbour("shop", true, true), func(r *namesRig) {
		if warnings := r.ask(about("app", Revoke)); !strings.Contains(warnings, `does not apply under the issuer "shop"`) {
			r.Errorf("the warnings are %q", warnings)
		}
		r.names.AlsoUnder = []string{"shop"}
		if warnings := r.ask(about("app", Revoke)); warnings != "" {
			r.Errorf("with a copy, the warnings are %q", warnings)
		}
	})
}

func TestAServiceWithoutAVerifierKnowsNoOtherName(t *testing.T) {
	list := rescindtest.NewNode(time.Now)
	s := &Service{Node: nodeapi.Adapt(list), Log: slog.New(slog.DiscardHandler), AckTimeout: time.Hour}
	req := about("app", Suspend)
	s.FileByToken(&req, nil)
	if out, err := s.Revoke(t.Context(), req, administrator, Wait{}); err != nil || len(out.Warnings) > 0 {
		t.Errorf("the warnings are %q, and the error is %v", out.Warnings, err)
	}
}
