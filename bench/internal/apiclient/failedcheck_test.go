package apiclient_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/apitest"
)

// openWithFailingChecks returns a client of an API that answers a check with status whenever shouldFail returns true.
func openWithFailingChecks(t *testing.T, status int, shouldFail func() bool) *apiclient.Client {
	replica := new(apitest.API).Replica(0)
	check := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if shouldFail() {
			w.WriteHeader(status)
			return
		}
		replica.ServeHTTP(w, r)
	})
	return apitest.Open(t, apitest.Serve(t, apitest.With(replica, "/me", check)))
}

// The token is live, but the API answers 503 when the final check begins.
func TestAServersErrorConfirmsNoLogout(t *testing.T) {
	for outage, want := range map[time.Duration]error{
		time.Second:   apiclient.ErrWorksAgain,
		apitest.Never: apiclient.ErrUnavailable,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			isDown := func() bool { return time.Since(began) < outage }
			client := openWithFailingChecks(t, http.StatusServiceUnavailable, isDown)
			token, _, err := client.LogIn(t.Context(), client.Replicas[0], 1)
			if err != nil {
				t.Fatal(err)
			}

			if err := client.SeeRefused(t.Context(), token); !errors.Is(err, want) {
				t.Errorf("with an outage of %v, the final check returns %v, want %v", outage, err, want)
			}
		})
	}
}

// The first check proves the token, and the second looks for new tokens in the answer.
func TestARateLimitStopsTheFirstLoginAtAnyCheck(t *testing.T) {
	for _, limited := range []int64{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			var checks atomic.Int64
			isLimited := func() bool { return checks.Add(1) == limited }
			client := openWithFailingChecks(t, http.StatusTooManyRequests, isLimited)

			_, err := client.Acquire(t.Context(), client.Replicas[0], 1)
			if !strings.Contains(fmt.Sprint(err), "a rate limit") {
				t.Errorf("with 429 for check %d, the login returns %v", limited, err)
			}
		})
	}
}
