package sessions_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"rescind/guard/sessions"
	"rescind/token"
)

func TestBurstIsOneRotation(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		first := a.login("ada")
		second := a.refresh(first)

		time.Sleep(burstWindow - time.Second)
		again := a.refresh(second)
		if again.RefreshToken != second.RefreshToken || again.AccessToken == second.AccessToken {
			t.Error("the burst has rotated twice, or has got no new access token")
		}
		expiry := int64(claimsIn(again.AccessToken)["exp"].(float64))
		if until := a.rows()[0].AccessUntil.Time().Unix(); until != expiry {
			t.Errorf("the row knows of tokens until %d, but one lives until %d", until, expiry)
		}
		a.wantLive(first)

		time.Sleep(time.Second)
		third := a.refresh(second)
		wantIs(t, a.tryRefresh(first), token.ErrReused)
		a.wantEnded(third)
	})
}

func TestBurstAfterALostAnswer(t *testing.T) {
	for _, pause := range []time.Duration{burstWindow - 50*time.Millisecond, time.Hour} {
		inVirtualTime(t, func(t *testing.T) {
			a := newApp(t, sessions.Config{})
			held := a.login("ada")
			a.refresh(held)

			time.Sleep(pause)
			retried := a.refresh(held)
			time.Sleep(100 * time.Millisecond)
			newest := a.refresh(retried)
			wantStatus(t, a.tryRefresh(held), http.StatusServiceUnavailable)
			a.wantLive(newest)

			time.Sleep(burstWindow)
			wantIs(t, a.tryRefresh(held), token.ErrReused)
		})
	}
}

func TestBusyThiefIsNoticed(t *testing.T) {
	for name, retries := range map[string]bool{"with the newest token": false, "with late retries": true} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				var log strings.Builder
				a := newApp(t, sessions.Config{}, loggingTo(&log))
				owner := a.login("ada")

				previous := owner
				thief := a.refresh(owner)
				for range 40 {
					time.Sleep(time.Second)
					if retries {
						a.refresh(previous)
					}
					if next := a.refresh(thief); next.RefreshToken != thief.RefreshToken {
						previous = thief
						thief = next
					}
				}

				wantIs(t, a.tryRefresh(owner), token.ErrReused)
				a.wantEnded(thief)
				if !strings.Contains(log.String(), "user=ada session="+owner.SessionID) {
					t.Errorf("no warning names the user: %s", &log)
				}
			})
		})
	}
}
