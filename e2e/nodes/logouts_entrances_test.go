package nodes

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/protocol/nodeapi"
	"rescind/token/issuer"
)

// entrance is one way to revoke.
type entrance struct {
	// via is the route, command or method, as TestEveryEntranceHasARow names it. with tells its rows apart.
	via, with string

	ends reach

	// receipt is set if the protocol can report a record that is stored but unconfirmed.
	receipt bool

	// reserve is set if the caller may use the capacity that a full list keeps for administrators.
	reserve bool

	// endsCredential is set if the logout ends the token that authorizes it.
	endsCredential bool

	fromProvider   bool // The session is one of an external identity provider.
	needsLiveToken bool // An expired token is refused.
	membersOnly    bool // Followers do not offer the entrance.

	// prepare runs after the logins and before the fault. It may be nil.
	prepare func(*trial) error

	// suspends is set if the user must stay locked out until reinstated. reinstates is set if the user is suspended
	// before the fault, and the entrance must lift that.
	suspends, reinstates bool

	// logOut makes one attempt.
	logOut func(*trial) answer
}

func (e entrance) String() string {
	if e.with == "" {
		return e.via
	}
	return e.via + " (" + e.with + ")"
}

// reach says what a logout ends.
type reach int

const (
	endsNothing            reach = iota
	endsToken                    // The access token ends, and its session can still be refreshed.
	endsTokenOrIdleSession       // The access token ends. If it has expired, its session ends.
	endsSession                  // The session ends, and the user's other session stays.
	endsUser                     // Both sessions end.
)

var entrances = []entrance{
	// A user's app.
	{
		via: "DELETE /v1/session", ends: endsSession, receipt: true, endsCredential: true,
		logOut: func(tr *trial) answer {
			return tr.entry.send(http.MethodDelete, tr.timed("/v1/session"), asBearer(tr.target.Access), nil).ofReceipt()
		},
	},
	{
		via: "DELETE /v1/sessions", ends: endsUser, receipt: true, endsCredential: true, needsLiveToken: true,
		logOut: func(tr *trial) answer {
			return tr.entry.send(http.MethodDelete, tr.timed("/v1/sessions"), asBearer(tr.target.Access), nil).ofReceipt()
		},
	},
	{
		via: "POST /v1/session/end-others", ends: endsSession, receipt: true, endsCredential: true,
		logOut: func(tr *trial) answer {
			form := url.Values{"refresh_token": {tr.other.Refresh}, "client_id": {tr.other.client}}
			return tr.keepOther(tr.entry.send(http.MethodPost, tr.timed("/v1/session/end-others"), nil, form))
		},
	},
	{
		via: "POST /oauth2/revoke", with: "an access token", ends: endsTokenOrIdleSession,
		logOut: func(tr *trial) answer { return tr.oauthRevoke(tr.target.Access) },
	},
	{
		via: "POST /oauth2/revoke", with: "a refresh token", ends: endsSession,
		logOut: func(tr *trial) answer { return tr.oauthRevoke(tr.target.Refresh) },
	},
	{
		via: "POST /oauth2/revoke", with: "a used refresh token", ends: endsSession, prepare: (*trial).refreshTwice,
		logOut: func(tr *trial) answer { return tr.oauthRevoke(tr.usedRefresh) },
	},
	{
		via: "POST /oauth2/token", with: "a reused refresh token", ends: endsSession, prepare: (*trial).refreshTwice,
		logOut: func(tr *trial) answer { return tr.entry.refresh(tr.usedRefresh, tr.target.client).ofReuse() },
	},

	// The application's backend, which is an OAuth client.
	{
		via: "POST /v1/sessions", with: "single-session", ends: endsUser, receipt: true,
		logOut: func(tr *trial) answer {
			s, r := tr.backend.logInAt(tr.entry, tr.user)
			return tr.grant(s, r.ofStatus())
		},
	},
	{
		via: "DELETE /v1/sessions/{session}", ends: endsSession, receipt: true,
		logOut: func(tr *trial) answer {
			return tr.entry.send(http.MethodDelete, tr.timed("/v1/sessions/"+tr.target.ID), asBackend, nil).ofReceipt()
		},
	},
	{
		via: "POST /v1/subjects/{sub}/password-changed", ends: endsUser, receipt: true,
		logOut: func(tr *trial) answer { return tr.passwordChanged(jsonObject{}).ofReceipt() },
	},
	{
		via: "POST /v1/subjects/{sub}/password-changed", with: "at", ends: endsUser, receipt: true,
		logOut: func(tr *trial) answer {
			at := tr.once(func() string { return tr.issuerNow().Format(time.RFC3339Nano) })
			return tr.passwordChanged(jsonObject{"at": at}).ofReceipt()
		},
	},
	{
		via: "POST /v1/subjects/{sub}/password-changed", with: "except a session", ends: endsSession, receipt: true,
		logOut: func(tr *trial) answer { return tr.passwordChanged(jsonObject{"except": tr.other.ID}).ofReceipt() },
	},
	{
		via: "POST /v1/subjects/{sub}/password-changed", with: "except a refresh token",
		ends: endsSession, receipt: true, endsCredential: true,
		logOut: func(tr *trial) answer {
			return tr.keepOther(tr.passwordChanged(jsonObject{"except": tr.other.Refresh}))
		},
	},
	{
		via: "POST /oauth2/global-token-revocation", with: "a client", ends: endsUser,
		logOut: func(tr *trial) answer { return tr.revokeGlobally(asBackend) },
	},

	// An identity provider.
	{
		via: "POST /oauth2/global-token-revocation", with: "a provider", ends: endsUser, fromProvider: true,
		logOut: func(tr *trial) answer { return tr.revokeGlobally(asBearer(tr.once(tr.globalRevocationToken))) },
	},
	{
		via: "POST /v1/backchannel-logout", with: "sid", ends: endsSession, fromProvider: true,
		logOut: func(tr *trial) answer { return tr.backChannelLogout("sid", tr.target.ID) },
	},
	{
		via: "POST /v1/backchannel-logout", with: "sub", ends: endsUser, fromProvider: true,
		logOut: func(tr *trial) answer { return tr.backChannelLogout("sub", tr.user) },
	},
	{
		via: "POST /v1/security-events", with: "a session", ends: endsSession, fromProvider: true,
		logOut: func(tr *trial) answer { return tr.pushEvent(tr.sessionID()) },
	},
	{
		via: "POST /v1/security-events", with: "a subject", ends: endsUser, fromProvider: true,
		logOut: func(tr *trial) answer { return tr.pushEvent(tr.subjectID()) },
	},
	{
		via: "API.TakeEvent", with: "a polled event", ends: endsUser, fromProvider: true,
		logOut: func(tr *trial) answer { return tr.provider.offer(tr.event(tr.subjectID())) },
	},

	// An administrator, by HTTP.
	{
		via: "POST /v1/revocations", with: "jti", ends: endsToken, receipt: true, reserve: true,
		logOut: func(tr *trial) answer { return tr.revokeAsAdmin(named("jti", tr.target.tokenID())) },
	},
	{
		via: "POST /v1/revocations", with: "sid", ends: endsSession, receipt: true, reserve: true,
		logOut: func(tr *trial) answer { return tr.revokeAsAdmin(named("sid", tr.target.ID)) },
	},
	{
		via: "POST /v1/revocations", with: "sub", ends: endsUser, receipt: true, reserve: true,
		logOut: func(tr *trial) answer { return tr.revokeAsAdmin(named("sub", tr.user)) },
	},
	{
		via: "POST /v1/revocations", with: "an access token", ends: endsToken, receipt: true, reserve: true,
		needsLiveToken: true,
		logOut:         func(tr *trial) answer { return tr.revokeAsAdmin(jsonObject{"token": tr.target.Access}) },
	},
	{
		via: "POST /v1/revocations", with: "a refresh token", ends: endsSession, receipt: true, reserve: true,
		logOut: func(tr *trial) answer { return tr.revokeAsAdmin(jsonObject{"token": tr.target.Refresh}) },
	},
	{
		via: "POST /v1/revocations", with: "a used refresh token", ends: endsSession, receipt: true, reserve: true,
		prepare: (*trial).refreshTwice,
		logOut:  func(tr *trial) answer { return tr.revokeAsAdmin(jsonObject{"token": tr.usedRefresh}) },
	},
	{
		via: "POST /v1/revocations/bulk", with: "sub", ends: endsUser, receipt: true, reserve: true,
		logOut: func(tr *trial) answer { return tr.revokeInBulk(named("sub", tr.user)) },
	},
	{
		via: "POST /v1/revocations/bulk", with: "sid", ends: endsSession, receipt: true, reserve: true,
		logOut: func(tr *trial) answer { return tr.revokeInBulk(named("sid", tr.target.ID)) },
	},
	{
		via: "POST /oauth2/global-token-revocation", with: "an administrator", ends: endsUser, reserve: true,
		logOut: func(tr *trial) answer { return tr.revokeGlobally(asAdmin) },
	},
	{
		via: "POST /v1/restore", ends: endsSession, membersOnly: true, prepare: (*trial).makeBackup,
		logOut: func(tr *trial) answer {
			file := typedBody{"application/octet-stream", tr.payload}
			return tr.entry.send(http.MethodPost, "/v1/restore", asAdmin, file).ofSuccess(http.StatusOK)
		},
	},

	// An administrator, in the dashboard.
	{
		via: "POST /dashboard/revoke/confirm", with: "a token", ends: endsSession, receipt: true, reserve: true,
		logOut: func(tr *trial) answer {
			return tr.entry.revokeInDashboard(url.Values{"scope": {"sid"}, "token": {tr.target.Access}})
		},
	},
	{
		via: "POST /dashboard/revoke/confirm", with: "a name", ends: endsUser, receipt: true, reserve: true,
		logOut: func(tr *trial) answer {
			return tr.entry.revokeInDashboard(url.Values{"scope": {"sub"}, "iss": {backendIssuer}, "id": {tr.user}})
		},
	},

	// An administrator, on the command line.
	{
		via: "rescind revoke", with: "--scope", ends: endsUser, receipt: true, reserve: true,
		logOut: func(tr *trial) answer {
			return tr.revokeByCommand("", "--scope", "sub", "--iss", backendIssuer, "--id", tr.user)
		},
	},
	{
		via: "rescind revoke", with: "--token", ends: endsToken, receipt: true, reserve: true,
		needsLiveToken: true,
		logOut:         func(tr *trial) answer { return tr.revokeByCommand(tr.target.Access, "--token", "-") },
	},
	{
		via: "rescind revoke", with: "--file", ends: endsSession, receipt: true, reserve: true,
		logOut: func(tr *trial) answer { return tr.revokeByCommand(named("sid", tr.target.ID).String(), "--file", "-") },
	},
	{
		via: "rescind restore", ends: endsSession, receipt: true, membersOnly: true,
		prepare: (*trial).makeBackup,
		logOut:  func(tr *trial) answer { return tr.command(tr.payload, "restore", "-") },
	},

	// A program that embeds a node.
	{
		via: "Node.Revoke", ends: endsSession, receipt: true,
		logOut: inGo(func(ctx context.Context, tr *trial) error {
			return errorOf(tr.entry.Node().Revoke(ctx, tr.target.revocation(), rescind.AckDefault))
		}),
	},
	{
		via: "Node.Revoke", with: "AsAdministrator", ends: endsSession, receipt: true, reserve: true,
		logOut: inGo(func(ctx context.Context, tr *trial) error {
			return errorOf(tr.entry.Node().Revoke(rescind.AsAdministrator(ctx), tr.target.revocation(), rescind.AckDefault))
		}),
	},
	{
		via: "Node.Restore", ends: endsSession, receipt: true, membersOnly: true,
		prepare: (*trial).makeBackup, logOut: restoreInGo((*cluster.Node).Restore),
	},
	{
		via: "Node.RestoreRetired", ends: endsSession, receipt: true, membersOnly: true,
		prepare: (*trial).makeBackup, logOut: restoreInGo((*cluster.Node).RestoreRetired),
	},

	// Suspensions.
	{
		via: "POST /v1/subjects/{sub}/suspend", with: "a client", ends: endsUser, receipt: true, suspends: true,
		logOut: func(tr *trial) answer { return tr.decide("suspend", asBackend) },
	},
	{
		via: "POST /v1/subjects/{sub}/suspend", with: "an administrator", ends: endsUser, receipt: true, suspends: true,
		reserve: true,
		logOut:  func(tr *trial) answer { return tr.decide("suspend", asAdmin) },
	},
	{
		via: "POST /v1/subjects/{sub}/reinstate", ends: endsUser, receipt: true, reinstates: true, reserve: true,
		logOut: func(tr *trial) answer { return tr.decide("reinstate", asAdmin) },
	},
	{
		via: "POST /dashboard/revoke/confirm", with: "suspend", ends: endsUser, receipt: true, suspends: true,
		reserve: true, logOut: func(tr *trial) answer { return tr.decideInDashboard("suspend") },
	},
	{
		via: "rescind suspend", ends: endsUser, receipt: true, suspends: true, reserve: true,
		logOut: func(tr *trial) answer { return tr.decideByCommand("suspend", "--until", "24h") },
	},
	{
		via: "rescind reinstate", ends: endsUser, receipt: true, reinstates: true, reserve: true,
		logOut: func(tr *trial) answer { return tr.decideByCommand("reinstate") },
	},
	{
		via: "Node.Suspend", ends: endsUser, receipt: true, suspends: true, logOut: inGo(suspendInGo),
	},
	{
		via: "Node.Reinstate", ends: endsUser, receipt: true, reinstates: true, reserve: true,
		logOut: inGo(reinstateInGo),
	},

	// A program with a guard. The guard's handlers run the code of DELETE /v1/session and /v1/sessions.
	{
		via: "Guard.LogoutToken", ends: endsSession, receipt: true, endsCredential: true,
		logOut: inGuard(func(ctx context.Context, g *guard.Guard, tr *trial) error {
			return g.LogoutToken(ctx, tr.target.Access)
		}),
	},
	{
		via: "Guard.LogoutClaims", ends: endsSession, receipt: true, endsCredential: true,
		logOut: inGuard(func(ctx context.Context, g *guard.Guard, tr *trial) error {
			now := time.Now()
			return g.LogoutClaims(ctx, guard.Claims{Raw: tr.target.Access, IssuedAt: now, ExpiresAt: now.Add(time.Minute)})
		}),
	},
	{
		via: "Guard.LogoutSession", ends: endsSession, receipt: true,
		logOut: inGuard(func(ctx context.Context, g *guard.Guard, tr *trial) error {
			return g.LogoutSession(ctx, tr.target.ID)
		}),
	},
	{
		via: "Guard.LogoutUser", ends: endsUser, receipt: true, reserve: true,
		logOut: inGuard(func(ctx context.Context, g *guard.Guard, tr *trial) error { return g.LogoutUser(ctx, tr.user) }),
	},
	{
		via: "Guard.Suspend", ends: endsUser, receipt: true, suspends: true, reserve: true,
		logOut: inGuard(func(ctx context.Context, g *guard.Guard, tr *trial) error { return g.Suspend(ctx, tr.user) }),
	},
	{
		via: "Guard.SuspendUntil", ends: endsUser, receipt: true, suspends: true, reserve: true,
		logOut: inGuard(func(ctx context.Context, g *guard.Guard, tr *trial) error {
			return g.SuspendUntil(ctx, tr.user, time.Now().AddDate(1, 0, 0))
		}),
	},
	{
		via: "Guard.Reinstate", ends: endsUser, receipt: true, reinstates: true, reserve: true,
		logOut: inGuard(func(ctx context.Context, g *guard.Guard, tr *trial) error {
			return g.Reinstate(ctx, tr.user)
		}),
	},

	// A program that embeds an issuer.
	{
		via: "Issuer.Logout", ends: endsSession, receipt: true, endsCredential: true,
		logOut: inGo(func(ctx context.Context, tr *trial) error {
			verified, err := tr.entry.Verifier().VerifyToEndSession(tr.target.Access)
			if err != nil {
				return err
			}
			return errorOf(tr.entry.Issuer().Logout(ctx, verified, rescind.AckDefault))
		}),
	},
	{
		via: "Issuer.LogoutAll", ends: endsUser, receipt: true,
		logOut: inGo(func(ctx context.Context, tr *trial) error {
			return errorOf(tr.entry.Issuer().LogoutAll(ctx, tr.user, rescind.AckDefault))
		}),
	},
	{
		via: "Issuer.LogoutOthers", ends: endsSession, receipt: true, endsCredential: true,
		logOut: func(tr *trial) answer {
			var next issuer.Pair
			got := inGo(func(ctx context.Context, tr *trial) (err error) {
				next, _, err = tr.entry.Issuer().LogoutOthers(ctx, tr.other.Refresh, issuer.RefreshOptions{}, rescind.AckDefault)
				return err
			})(tr)
			return tr.replaceOther(tokens{next.AccessToken, next.RefreshToken}, got)
		},
	},
	{
		via: "Issuer.PasswordChanged", ends: endsUser, receipt: true,
		logOut: inGo(func(ctx context.Context, tr *trial) error {
			return errorOf(tr.entry.Issuer().PasswordChanged(ctx, tr.user, time.Time{}, rescind.AckDefault))
		}),
	},
	{
		via: "Issuer.PasswordChangedExcept", ends: endsSession, receipt: true,
		logOut: inGo(func(ctx context.Context, tr *trial) error {
			return errorOf(tr.entry.Issuer().PasswordChangedExcept(ctx, tr.user, tr.other.ID, time.Time{}, rescind.AckDefault))
		}),
	},
	{
		via: "Issuer.RevokeKey", ends: endsSession, receipt: true, reserve: true, prepare: (*trial).logInWithLeakedKey,
		logOut: inGo(func(ctx context.Context, tr *trial) error {
			return errorOf(tr.entry.Issuer().RevokeKey(ctx, tr.backend.leakedKeyID, rescind.AckDefault))
		}),
	},
	{
		via: "Issuer.Login", with: "OnePerSubject", ends: endsUser, receipt: true,
		logOut: loginInGo(issuer.OnePerSubject),
	},
	{
		via: "Issuer.Login", with: "OnePerClient", ends: endsSession, receipt: true, prepare: (*trial).logInOnePerClient,
		reserve: true, // The login updates the record of the earlier login, which takes no capacity.
		logOut:  loginInGo(issuer.OnePerClient),
	},
	{
		via: "Issuer.Refresh", with: "a reused token", ends: endsSession, receipt: true, endsCredential: true,
		prepare: (*trial).refreshTwice,
		logOut: inGo(func(ctx context.Context, tr *trial) error {
			return reuseError(errorOf(tr.entry.Issuer().Refresh(ctx, tr.usedRefresh)))
		}),
	},
	{
		via: "Issuer.RefreshWith", with: "a reused token", ends: endsSession, receipt: true, endsCredential: true,
		prepare: (*trial).refreshTwice,
		logOut: inGo(func(ctx context.Context, tr *trial) error {
			return reuseError(errorOf(tr.entry.Issuer().RefreshWith(ctx, tr.usedRefresh, issuer.RefreshOptions{})))
		}),
	},
}

// inGo returns a logOut that calls a method within the timeout of the trial.
func inGo(call func(context.Context, *trial) error) func(*trial) answer {
	return func(tr *trial) answer {
		ctx, cancel := context.WithTimeout(tr.t.Context(), tr.timeout)
		defer cancel()
		return answerOfError(call(ctx, tr))
	}
}

// inGuard returns a logOut that calls a method of a guard on the entry node. The context of the call is cancelled, so
// the guard completes the logout but does not wait for the next login. That wait would last as long as the issuer's
// clock is ahead, and would end that condition for the other rows.
func inGuard(call func(context.Context, *guard.Guard, *trial) error) func(*trial) answer {
	return func(tr *trial) answer {
		ctx, cancel := context.WithCancel(tr.t.Context())
		node := tr.entry.Node().(guard.Node)
		g, err := guard.New(ctx, node, guard.Config{
			Issuer: tr.entry.Issuer().Trust(), Lifetime: nodeapi.Adapt(node).MaxLifetime(),
			Logger: slog.New(slog.DiscardHandler),
		})
		cancel()
		if err != nil {
			return answerOfError(err)
		}
		defer g.Close()
		return answerOfError(call(ctx, g, tr))
	}
}

func (tr *trial) revokeInBulk(line jsonObject) answer {
	body := typedBody{"application/x-ndjson", line.String()}
	return tr.entry.send(http.MethodPost, tr.timed("/v1/revocations/bulk"), asAdmin, body).ofFirstLine()
}

func errorOf[T any](_ T, err error) error { return err }

func restoreInGo(
	restore func(*cluster.Node, context.Context, io.Reader) (cluster.Restored, error),
) func(*trial) answer {
	return func(tr *trial) answer {
		member, ok := tr.entry.Node().(*cluster.Node)
		if !ok {
			return answer{replyUnsupported, "a follower has no such method"}
		}
		return inGo(func(ctx context.Context, tr *trial) error {
			return errorOf(restore(member, ctx, strings.NewReader(tr.payload)))
		})(tr)
	}
}

func loginInGo(only issuer.Only) func(*trial) answer {
	return func(tr *trial) answer {
		var p issuer.Pair
		got := inGo(func(ctx context.Context, tr *trial) (err error) {
			p, err = tr.entry.Issuer().Login(ctx, tr.user, issuer.LoginOptions{ClientID: tr.target.client, Only: only})
			if p.Unconfirmed {
				return rescind.ErrUnconfirmed
			}
			return err
		})(tr)
		return tr.grant(tr.backend.sessionOf(p, tr.target.client), got)
	}
}
