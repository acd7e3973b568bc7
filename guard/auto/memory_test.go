package auto

import (
	"fmt"
	"runtime/debug"
	"testing"
	"testing/synctest"

	"rescind/internal/testing/fixtures"
	"rescind/token"
)

// This test changes the process's memory limit, so it must not run in parallel.
func TestDefaultListFitsTheMemoryLimit(t *testing.T) {
	eachImport(t, func(t *testing.T, via entrance) {
		synctest.Test(t, func(t *testing.T) { testDefaultListFitsTheMemoryLimit(t, via) })
	})
}

func testDefaultListFitsTheMemoryLimit(t *testing.T, via entrance) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(256 << 20))
	if got := via.start(t, alone).node.Status().Max; got != 349_525 {
		t.Errorf("with 256 MiB, the limit is %d", got)
	}
	if got := via.start(t, alone, "RESCIND_REVOCATIONS_MAX=2000000").node.Status().Max; got != 2_000_000 {
		t.Errorf("a given limit has become %d", got)
	}
}

func TestReplicaJoinsAListBeyondItsLimit(t *testing.T) {
	t.Parallel()
	eachImport(t, testReplicaJoinsAListBeyondItsLimit)
}

func testReplicaJoinsAListBeyondItsLimit(t *testing.T, via entrance) {
	t.Parallel()
	nats := natsURL(t, "")
	large := via.start(t, withKey, nats)
	var ended []string
	for user := range 5 {
		ended = append(ended, mint(fmt.Sprint(user)))
		logOut := func() error { return large.LogoutToken(t.Context(), ended[user]) }
		if err := fixtures.UntilConfirmed(logOut); err != nil {
			t.Fatal(err)
		}
	}
	small := via.start(t, withKey, nats, "RESCIND_REVOCATIONS_MAX=2")
	for _, raw := range ended {
		small.expect(t, raw, token.ErrRevoked)
	}
	small.expect(t, mint("bob"), nil)
	if err := fixtures.UntilConfirmed(func() error { return small.Suspend(t.Context(), "bob") }); err != nil {
		t.Error(err)
	}
}
