package logout

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/rescindtest"
)

func TestALiftAlsoLiftsTheCopyOfAnEarlierRelease(t *testing.T) {
	for apart, isCopy := range map[time.Duration]bool{DefaultAckTimeout: true, DefaultAckTimeout + time.Minute: false} {
		for _, order := range [][]string{{"app", "shop"}, {"shop", "app"}} {
			synctest.Test(t, func(t *testing.T) {
				list := rescindtest.NewNode(time.Now)
				for _, issuer := range order {
					ban := rescind.Suspension{Issuer: issuer, Subject: "ada"}
					if _, err := list.Suspend(t.Context(), ban, rescind.AckLocal); err != nil {
						t.Fatal(err)
					}
					time.Sleep(apart)
				}

				s := &Service{Node: nodeapi.Adapt(list), Log: slog.New(slog.DiscardHandler), AckTimeout: time.Minute}
				_, err := s.Revoke(t.Context(), about("shop", Reinstate), administrator, Wait{})
				if _, isLeft := list.SuspendedUntil("app", "ada"); err != nil || isLeft == isCopy {
					t.Errorf("with bans %v apart, the other one is left: %v; the error is %v", apart, isLeft, err)
				}
			})
		}
	}
}
