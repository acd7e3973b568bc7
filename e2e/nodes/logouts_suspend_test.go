package nodes

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"rescind"
	"rescind/internal/protocol/nodeapi"
)

// decide suspends or reinstates the user of the trial by HTTP.
func (tr *trial) decide(action string, as func(*http.Request)) answer {
	return tr.decideAt(tr.entry, tr.timed("/v1/subjects/"+tr.user+"/"+action), as).ofReceipt()
}

func (tr *trial) decideAt(n *logoutNode, path string, as func(*http.Request)) httpAnswer {
	return n.send(http.MethodPost, path, as, jsonObject{"iss": backendIssuer})
}

func (tr *trial) decideByCommand(action string, flags ...string) answer {
	args := []string{action, tr.user, "--iss", backendIssuer, "--timeout", tr.timeout.String()}
	return tr.command("", append(args, flags...)...)
}

func (tr *trial) decideInDashboard(action string) answer {
	return tr.entry.revokeInDashboard(url.Values{"scope": {action}, "iss": {backendIssuer}, "id": {tr.user}})
}

func suspendInGo(ctx context.Context, tr *trial) error {
	s := rescind.Suspension{Issuer: backendIssuer, Subject: tr.user}
	return errorOf(tr.entry.Node().(nodeapi.Suspender).Suspend(ctx, s, rescind.AckDefault))
}

func reinstateInGo(ctx context.Context, tr *trial) error {
	r := rescind.Reinstatement{Issuer: backendIssuer, Subject: tr.user, IssuedBefore: tr.issuerNow()}
	return errorOf(tr.entry.Node().(nodeapi.Suspender).Reinstate(ctx, r, rescind.AckDefault))
}

// suspendBeforehand suspends the user on all members, if the entrance is a reinstatement.
func (tr *trial) suspendBeforehand() error {
	if !tr.entrance.reinstates {
		return nil
	}
	return tr.decideAtMember("suspend?ack=all")
}

// liftSuspension checks that a suspended user cannot log in, and then reinstates the user.
func (tr *trial) liftSuspension() error {
	if !tr.entrance.suspends {
		return nil
	}
	if _, got := tr.backend.logInAt(tr.members[1], tr.user); got.status != http.StatusUnauthorized {
		return fmt.Errorf("the login of the suspended user gets %v", got)
	}
	return tr.decideAtMember("reinstate?ack=majority")
}

func (tr *trial) decideAtMember(action string) error {
	return untilSuccess(func() error {
		got := tr.decideAt(tr.members[1], "/v1/subjects/"+tr.user+"/"+action, asAdmin)
		if got.status != http.StatusCreated {
			return fmt.Errorf("%s gets %v", action, got)
		}
		return nil
	})
}
