package nodeapi_test

import (
	"testing"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/internal/protocol/nodeapi"
	"rescind/rescindtest"
	"rescind/token"
)

// promised has every method that an application's own node may implement.
type promised interface {
	token.LifetimeChecker
	token.PeersChecker
	token.Revoker
	token.Consumer
	token.Watcher
	nodeapi.Suspender
}

func TestAWrapperIsOwnOnlyIfItEmbedsANode(t *testing.T) {
	node := rescindtest.NewNode(time.Now)
	suspension := rescind.Suspension{Issuer: "app", Subject: "ada", Until: time.Now().Add(time.Hour)}
	if _, err := node.Suspend(t.Context(), suspension, rescind.AckDefault); err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		node    any
		isOwn   bool
		missing int
	}{
		"the node":              {node: node, isOwn: true},
		"embeds the node":       {node: struct{ *rescindtest.Node }{node}, isOwn: true},
		"embeds the interfaces": {node: struct{ promised }{node}, missing: 1},
	} {
		a := nodeapi.Adapt(c.node)
		if !a.Has(nodeapi.HasRevoke | nodeapi.HasSuspend | nodeapi.HasConsume | nodeapi.HasLifetime) {
			t.Errorf("%s: a promised ability is lost", name)
		}
		_, seesSuspension := a.SuspendedUntil("app", "ada")
		if a.Has(nodeapi.IsOwn) != c.isOwn || seesSuspension != c.isOwn {
			t.Errorf("%s: own %t, sees a suspension %t; want %t", name, a.Has(nodeapi.IsOwn), seesSuspension, c.isOwn)
		}
		if missing := a.Missing(); len(missing) != c.missing {
			t.Errorf("%s: missing %q, want %d entries", name, missing, c.missing)
		}
	}
}

func TestAPlainCheckerKnowsTheTimeWhileItIsReady(t *testing.T) {
	node := rescindtest.NewNode(time.Now)
	a := nodeapi.Adapt(struct{ token.Checker }{node})
	for _, isReady := range []bool{true, false} {
		node.SetTrouble(rescindtest.Trouble{NotReady: !isReady})
		if got := a.KnowsTime(); got != isReady {
			t.Errorf("KnowsTime is %t at a node whose readiness is %t", got, isReady)
		}
	}
}

// suspendsEverybody is a wrapper whose SuspendedUntil would also answer for a token without a user.
type suspendsEverybody struct{ *rescindtest.Node }

func (suspendsEverybody) SuspendedUntil(_, _ string) (time.Time, bool) { return time.Now(), true }

func TestATokenWithoutAUserIsNotSuspended(t *testing.T) {
	a := nodeapi.Adapt(suspendsEverybody{rescindtest.NewNode(time.Now)})
	for subject, want := range map[string]bool{"ada": true, "": false} {
		if _, isSuspended := a.SuspendedUntil("app", subject); isSuspended != want {
			t.Errorf("the subject %q is suspended: %t, want %t", subject, isSuspended, want)
		}
	}
}

// A filter.Set has some of the methods of Own, and an application's own checker may embed one.
func TestACheckerOnASetIsNoWrapper(t *testing.T) {
	if err := nodeapi.CheckWrapper(struct{ *filter.Set }{}); err != nil {
		t.Error(err)
	}
}
