package provider_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/provider"
	"rescind/internal/testing/apitest"
)

func TestAccountEventsSuspendBySetting(t *testing.T) {
	t.Parallel()
	now := time.Now().Unix()
	for _, setting := range []bool{false, true} {
		r, node := apitest.NewSuspensionRig(t, func(c *httpapi.Config) {
			c.Providers = map[string]provider.Settings{
				apitest.Issuer: {EventAudience: []string{apitest.EventAudience}, EventsSuspend: setting},
			}
		})
		for _, step := range []struct {
			what, kind, id string
			at             int64
			suspended      bool
		}{
			{"disabled", apitest.AccountDisabled, "1", now - 20, true},
			{"an earlier enabling arrives late", apitest.AccountEnabled, "0", now - 30, true},
			{"enabled in the same second", apitest.AccountEnabled, "2", now - 20, false},
			{"the first event again", apitest.AccountDisabled, "1", now - 20, false},
			{"an earlier disabling arrives late", apitest.AccountDisabled, "3", now - 25, false},
			{"disabled again", apitest.AccountDisabled, "4", now - 10, true},
		} {
			apitest.WantStatus(t, r.Pushed(apitest.Event(step.kind, apitest.BySub, "jti", step.id, "iat", step.at)),
				http.StatusAccepted)
			if _, suspended := node.SuspendedUntil(apitest.Issuer, "alice"); suspended != (setting && step.suspended) {
				t.Errorf("events-suspend %v, %s: suspended is %v", setting, step.what, suspended)
			}
		}
		r.WantCheck(apitest.AccessToken(t, "iat", now-11), http.StatusUnauthorized)
	}
}

// slowNode is a node whose next revocation takes long, as at a follower whose parent is frozen.
type slowNode struct {
	*cluster.Node
	meanwhile func()
}

func (n *slowNode) Revoke(ctx context.Context, r rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	if meanwhile := n.meanwhile; meanwhile != nil && r.Scope == rescind.ScopeJTI {
		n.meanwhile = nil
		meanwhile()
	}
	return n.Node.Revoke(ctx, r, ack)
}

func TestDelayedAccountEventUndoesNoNewerOne(t *testing.T) {
	t.Parallel()
	_, member := apitest.NewSuspensionRig(t)
	node, now := &slowNode{Node: member}, time.Now().Unix()
	r := apitest.New(t, func(c *httpapi.Config) {
		c.Node, c.Verifier = node, apitest.NewVerifier(t, member)
		c.Providers = map[string]provider.Settings{
			apitest.Issuer: {EventAudience: []string{apitest.EventAudience}, EventsSuspend: true},
		}
	})
	push := func(kind, id string, at int64) {
		apitest.WantStatus(t, r.Pushed(apitest.Event(kind, apitest.BySub, "jti", id, "iat", at)), http.StatusAccepted)
	}
	node.meanwhile = func() { push(apitest.AccountDisabled, "2", now-10) }
	push(apitest.AccountEnabled, "1", now-20)
	if _, suspended := member.SuspendedUntil(apitest.Issuer, "alice"); !suspended {
		t.Error("the older event has lifted the suspension")
	}
}
